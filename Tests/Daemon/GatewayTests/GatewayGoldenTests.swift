import Environment
import Model
import Settings
import TLS
import Testing

@testable import GatewayCore
@testable import GatewayRuntime
@testable import GatewaySite

/// Newest values, the owners of devices, and the join exchange.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct GatewayGoldenTests {
    private let node = NodeID(high: 1, low: 2)
    private let secret = [UInt8](0..<16)

    private func stored(_ value: Value) -> StoredReading {
        let reading = Reading(
            series: Series(device: DeviceID("d"), metric: "m", unit: "u"),
            stamp: Stamp(
                boot: BootID(high: 3, low: 4), uptime: Microseconds(5000), wallOffset: Microseconds(6000),
                isTrusted: true), value: value, quality: .stale, deviceTime: UnixTime(2000))
        return StoredReading(log: LogID(7), offset: Offset(8), reading: reading)
    }

    @Test func `the record of a newest value`() {
        let number = StoredReadingRecord(stored: stored(.number(1.5)), owner: nil)
        golden(
            number.encoded,
            """
            010700000000000000080000000000000001006401006d01007503000000000000000400000000000000881300000000\
            00007017000000000000010301d00700000000000000000000000000f83f
            """)
        #expect(StoredReadingRecord(encoded: number.encoded)?.encoded == number.encoded)
        #expect(number.key == "d/m\u{1F}u")
        let text = StoredReadingRecord(stored: stored(.text("t")), owner: node)
        golden(
            text.encoded,
            """
            02010000000000000002000000000000000700000000000000080000000000000001006401006d010075030000000000\
            0000040000000000000088130000000000007017000000000000010301d00700000000000002010074
            """)
        #expect(StoredReadingRecord(encoded: text.encoded)?.encoded == text.encoded)
        #expect(text.key == "\u{10FFFF}00000000000000010000000000000002 d/m\u{1F}u")
    }

    @Test func `a question for newest values, and its answer`() throws {
        let cursor = ValueCursor(process: 9, time: MonotonicInstant(nanoseconds: 5_000_000))
        let question = ValueQuestion(since: cursor, place: 10, answering: ["n"])
        golden(question.encoded, "01090000000000000080ade2040a01016e")
        #expect(try ValueQuestion(encoded: question.encoded).encoded == question.encoded)
        let entry = LatestTable.Entry(
            stored: stored(.flag(true)), owner: node, arrival: MonotonicInstant(nanoseconds: 2_000_000), history: [1.5],
            interval: 11)
        let answer = ValueAnswer(cursor: cursor, next: 12, entries: [entry])
        golden(
            answer.encoded,
            """
            090000000000000080ade204010c01570201000000000000000200000000000000070000000000000008000000000000\
            0001006401006d0100750300000000000000040000000000000088130000000000007017000000000000010301d00700\
            0000000000010101060b010000c03f
            """)
        #expect(try ValueAnswer(encoded: answer.encoded, now: cursor.time).encoded == answer.encoded)
    }

    @Test func `the devices of a gateway, and those of 53a518a9 without former devices of the site`() throws {
        var ownership = DeviceOwnership()
        ownership.shared = ["a"]
        ownership.local = ["b"]
        ownership.board = ["c"]
        ownership.formerBoard = ["d"]
        #expect(try DeviceOwnership(encoded: bytes("01010161010162010163010164")) == ownership)
        ownership.formerSite = ["e"]
        golden(ownership.encoded, "01010161010162010163010164010165")
        #expect(try DeviceOwnership(encoded: ownership.encoded) == ownership)
    }

    @Test func `the names of channels`() {
        let channels: [SiteChannel] = [.duties, .rules, .versions, .version, .ownership, .batches]
        #expect(channels.map(\.rawValue) == ["duties", "rules", "versions", "version", "ownership", "batches"])
    }

    @Test func `a join code and a request`() throws {
        let code = try #require(JoinCode(issuer: HostPort(host: "192.0.2.1", port: 300), secret: secret))
        let text = "R0004-09C04-0020G-30G2G-C1R81-450P3-0D1R7-SQB82"
        #expect(code.description == text)
        #expect(JoinCode(text) == code)
        let key = "202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f"
        let sealed = "2f4f0e9907efc20616baabcffa8aaefe478a8dc914"
        let request = #"{"key":"\#(key)","sealed":"\#(sealed)"}"#
        #expect(JoinAttempt(Array(request.utf8), secret: secret)?.gateway == "south")
    }

    @Test func `the answer to a join request`() throws {
        // Each answer has a random key, so only its plaintext is constant.
        let own = KeyAgreement()
        let nonce = [UInt8](repeating: 0, count: 12)
        let requestKey = hkdf(secret: secret, salt: Array("covey join 1 request".utf8), info: own.publicKey, count: 32)
        var sealed: [UInt8] = []
        ChaCha20Poly1305.seal(Array("south".utf8), key: requestKey, nonce: nonce, into: &sealed)
        let request = #"{"key":"\#(own.publicKey.hexText)","sealed":"\#(sealed.hexText)"}"#
        let attempt = try #require(JoinAttempt(Array(request.utf8), secret: secret))
        let answer =
            JSONValue(attempt.answer(with: Welcome(keys: "k", seeds: ["a", "b"], hasSiteFile: true)) ?? []) ?? .null
        let theirs = try bytes(answer.text("key"))
        let agreed = try #require(own.secret(with: theirs))
        let key = hkdf(
            secret: secret + agreed, salt: Array("covey join 1 answer".utf8), info: own.publicKey + theirs, count: 32)
        let plaintext = ChaCha20Poly1305.open(try bytes(answer.text("sealed")), headerBytes: 0, key: key, nonce: nonce)
        #expect(plaintext?.hexText == "016b020161016201")
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}

private func bytes(_ hex: String) throws -> [UInt8] { try #require([UInt8](hexText: hex)) }
