import TLS
import Testing

@Suite("Ciphers and hashes")
struct CipherVectorTests {
    private static func bytes(_ digits: String) -> [UInt8] {
        let digits = digits.compactMap(\.hexDigitValue)
        return stride(from: 0, to: digits.count - 1, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }

    @Test("give SHA-256 of \"abc\" as in FIPS 180-4")
    func hash() {
        let expected = Self.bytes("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
        #expect(sha256(Array("abc".utf8)) == expected)
    }

    @Test("derive the first key of RFC 5869")
    func derivation() {
        let derived = hkdf(
            secret: [UInt8](repeating: 0x0B, count: 22), salt: Self.bytes("000102030405060708090a0b0c"),
            info: Self.bytes("f0f1f2f3f4f5f6f7f8f9"), count: 42)
        let expected =
            "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865"
        #expect(derived == Self.bytes(expected))
    }

    private static let key = [UInt8](0x80...0x9F)
    private static let nonce = bytes("070000004041424344454647")
    private static let header = bytes("50515253c0c1c2c3c4c5c6c7")
    private static let plaintext = Array(
        ("Ladies and Gentlemen of the class of '99: If I could offer you only one tip for the future, sunscreen "
            + "would be it.").utf8)

    @Test("seal the message of RFC 8439, section 2.8.2, and open it")
    func seal() {
        var message = Self.header
        ChaCha20Poly1305.seal(Self.plaintext, key: Self.key, nonce: Self.nonce, into: &message)
        #expect(Array(message.prefix(20)) == Self.header + Self.bytes("d31a8d34648e60db"))
        #expect(message.suffix(16) == Self.bytes("1ae10b594f09e26a7e902ecbd0600691"))
        let opened = ChaCha20Poly1305.open(
            message, headerBytes: Self.header.count, key: Self.key, nonce: Self.nonce)
        #expect(opened == Self.plaintext)
    }

    @Test("refuse a message with one changed bit or a missing end", arguments: [0, 1, 114])
    func forgery(count: Int) {
        var message = Self.header
        ChaCha20Poly1305.seal(
            Array(Self.plaintext.prefix(count)), key: Self.key, nonce: Self.nonce, into: &message)
        func open(_ message: [UInt8]) -> [UInt8]? {
            ChaCha20Poly1305.open(message, headerBytes: Self.header.count, key: Self.key, nonce: Self.nonce)
        }
        #expect(open(message)?.count == count)
        for bit in 0..<message.count * 8 {
            var forged = message
            forged[bit / 8] ^= 1 << (bit % 8)
            #expect(open(forged) == nil)
        }
        for length in Self.header.count..<message.count { #expect(open(Array(message[..<length])) == nil) }
    }
}
