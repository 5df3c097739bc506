import Environment
import Model
import TLS
import Testing

@testable import ClusterLink

/// The bytes of the first version, which later versions must still read. The datagrams were also made by an independent
/// program, from the table in `DatagramCipher` and with Python's `cryptography`.
@Suite("Bytes of the first version")
struct GoldenTests {
    private static let head = "c119899498efcdab89674523011032547698badcfe8877665544332211"
    static let datagrams = [
        head + "00000000000000008f517d52028cd2c57f996ee5b78037c1",
        head + "01000000000000001f3dc8632f3c89dd16c3bdbc233b44ac583de68c8e8d6dff2ace8376",
        head + "0200000000000000732c4f2081344ea557aaa954a66e26d94c73303879fda600703c1ea5",
    ]
    static let payloads = ["", "hello, covey", "hello, covey"].map(Known.text)
    static let hello =
        "01efcdab89674523011032547698badcfe88776655443322110e5b666538303a3a315d3a38343732"

    @Test("Datagrams with the same key, sender and number have the same bytes")
    func datagramsAreWritten() {
        let cipher = DatagramCipher(Known.ring, node: Known.node, start: Known.start)
        for (payload, golden) in zip(Self.payloads, Self.datagrams) {
            #expect(hexadecimal(cipher.seal(payload)) == golden)
        }
    }

    @Test("Datagrams of the first version are opened")
    func datagramsAreRead() throws {
        let cipher = DatagramCipher(Known.ring, node: Known.peer, start: Known.peerStart)
        for (payload, golden) in zip(Self.payloads, Self.datagrams) {
            #expect(try cipher.open(bytes(of: golden)) == payload)
        }
    }

    /// Uses the key that ends in 6: its id begins with a 0, which certificates leave out. The expected bytes were also
    /// made with Python's `cryptography`.
    @Test("Every version derives the same authority")
    func authority() throws {
        let key = GroupKey(hex: String(repeating: "0", count: 63) + "6")!
        #expect(key.name == "0296f18b")
        let authority = try Authority(key)
        let publicKey =
            "04ae9641f66f9dcf2493775ece4af152e7a32677829ae7e252e0d0c231e5069bfe1d6ce7e8307b4541f7b6ef6b68502397c7e1a400"
            + "69ee8153d471d169931bd56c"
        #expect(hexadecimal(authority.key.publicKey) == publicKey)
        let name = "30183116301406035504030c0d636f7665792032393666313862"
        let signed = hexadecimal(try authority.sign(.generateP256()).bytes)
        #expect(signed.contains(name) && hexadecimal(authority.certificate.bytes).contains(name + "30"))
        let certificates = try PeerCertificates(KeyRing([key, Known.key])!)
        #expect(certificates.client(key.id).serverName == "k296f18b.covey")
    }

    @Test("A hello has the same bytes, is decoded unchanged, and fields of later versions are ignored")
    func hello() throws {
        let hello = StreamHello(node: Known.node, start: Known.start, address: PeerAddress("[fe80::1]:8472")!)
        #expect(hexadecimal(hello.bytes) == Self.hello)
        #expect(try StreamHello(bytes(of: Self.hello)) == hello)
        #expect(try StreamHello(bytes(of: Self.hello) + [1, 2, 3]) == hello)
    }

    @Test("A hello that is truncated, of another version, or without an address is refused")
    func badHellos() {
        let golden = bytes(of: Self.hello)
        for length in 0..<golden.count {
            #expect(throws: FormatError.truncated) { try StreamHello(Array(golden[..<length])) }
        }
        #expect(throws: FormatError.invalid("version of a stream")) { try StreamHello([2] + golden.dropFirst()) }
        #expect(throws: FormatError.invalid("address")) { try StreamHello(golden[..<25] + [0]) }
        #expect(throws: FormatError.invalid("address")) {
            try StreamHello(golden[..<25] + [65] + Array(repeating: 0x41, count: 65))
        }
        #expect(throws: FormatError.invalid("address")) { try StreamHello(golden[..<25] + [2, 0xC3, 0x28]) }
    }

    @Test("Random and changed bytes decode to a hello or throw")
    func helloIsTotal() {
        var random = SeededRandom(seed: 8)
        var (read, refused) = (0, 0)
        for round in 0..<20_000 {
            let mutant =
                round % 2 == 0 ? random.mutant(of: bytes(of: Self.hello)) : [1] + random.bytes(Int(random.next() % 90))
            guard let hello = try? StreamHello(mutant) else {
                refused += 1
                continue
            }
            read += 1
            #expect((1...PeerAddress.maxBytes).contains(hello.address.text.utf8.count))
        }
        #expect(read > 100)
        #expect(refused > 100)
    }
}
