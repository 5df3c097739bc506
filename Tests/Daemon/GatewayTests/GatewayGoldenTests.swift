import Catalogue
import Duties
import Environment
import GatewaySetup
import Model
import Rules
import Settings
import TLS
import Testing
import Uploads

@testable import Gateway
@testable import GatewayCore

/// Newest values, the owners of devices, the join exchange, relayed batches, and the values of built-in buckets.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct GatewayGoldenTests {
    private let node = NodeID(high: 1, low: 2)
    private let secret = [UInt8](0..<16)

    private func stored(_ value: Value) -> StoredReading {
        let reading = Reading(
            series: Series(device: DeviceID("d"), metric: "m", unit: "u"),
            timestamp: Timestamp(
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
            interval: .milliseconds(11))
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
        #expect(try DeviceOwnership(encoded: bytes("01010161010162010163010164010165")) == ownership)
        ownership.siteNames = ["f"]
        (ownership.notifiers, ownership.defaultNotifiers) = (["g"], ["h"])
        golden(ownership.encoded, "01010161010162010163010164010165010166010167010168")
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

    @Test func `a relayed batch, and each kind of answer`() {
        let item = NativeBatch.Item(
            offset: Offset(300), series: Series(device: DeviceID("d"), metric: "m", unit: "u"), time: UnixTime(1000),
            value: .number(1.5), quality: .stale)
        golden(
            BatchRelay.message([item], of: DutyID(7), ticket: 6),
            "000600000000000000070000000000000001ac020164016d0175d00f00000000000000f83f03")
        let answers: [(SendOutcome?, String)] = [
            (.accepted, "0000"), (.omitted, "0100"), (.refused(reason: "r"), "020172"),
            (.tooLarge(reason: "r"), "020172"), (.unavailable(reason: "r", retryAfter: nil), "030172"), (nil, "0400"),
        ]
        for (outcome, hex) in answers { golden(BatchRelay.message(outcome, ticket: 6), "010600000000000000" + hex) }
    }

    @Test func `the rules that depend on a device`() throws {
        let dependents = [Dependent("a", switchesRelay: true), Dependent("b", switchesRelay: false)]
        let answer = golden(CatalogueRoutes.encode((dependents, [])), "02016101016200")
        #expect(try CatalogueRoutes.decodeReaders(answer).dependents == dependents)
        let withAlarms = golden(CatalogueRoutes.encode((dependents, ["c"])), "02016101016200010163")
        #expect(try CatalogueRoutes.decodeReaders(withAlarms).alarms == ["c"])
    }

    @Test func `the credentials of the web UI, a phone, and a revocation`() {
        let key = String(repeating: "01", count: 32)
        let certificate = """
            308201073081ae020101300a06082a8648ce3d0403023010310e300c06035504030c05436f766579301e170d32363132\
            33313132303730345a170d3237303133303132303730345a3010310e300c06035504030c05436f766579305930130607\
            2a8648ce3d020106082a8648ce3d030107034200046ff03b949241ce1dadd43519e6960e0a85b41a69a05c328103aa2b\
            ce1594ca163c4f753a55bf01dc53f6c0b0c7eee78b40c6ff7d25a96e2282b989cef71c144a300a06082a8648ce3d0403\
            02034800304502202500d41755c5aace3dd1cd9a31d98df67d26c96e62845328fc8921f952a8c771022100a37e1526c6\
            cafcb427aa6c5abddeb1dd96b1502a1a36a9bc6886003837150fbf
            """
        let credentials = #"{"read":"aa","control":"bb","key":"\#(key)","certificate":"\#(certificate)"}"#
        let phones = [#"{"phone":"a","role":"read","token":"cc"}"#, #"{"phone":"b","role":"control","token":"dd"}"#]
        let grants = WebListener.grants(in: [
            ("999 6", credentials), ("1000 revoked", ""), ("1000 7", credentials), ("2000 8", phones[0]),
            ("3000 9", phones[1]),
        ])
        #expect(grants.credentials.map(\.text) == [credentials])
        #expect(grants.credentials.map(\.controlToken) == ["bb"])
        #expect(grants.phones.map(\.text) == phones)
        #expect(grants.phones.map(\.mayControl) == [false, true])
    }

    @Test func `the names that the web UI gives to a device`() {
        let marked = DeviceID("\u{301}a+\u{301}")
        #expect(marked.bucketKey == "device/\u{301}a%2B\u{301}")
        #expect(CatalogueTask.names(in: [(marked.bucketKey, "{}")]).keys.first == marked)
        let names = CatalogueTask.names(in: [("device/d%25", #"{"name":"n","group":"g","labels":{"m":"l"}}"#)])
        #expect(names == [DeviceID("d%"): Catalogue.Names(device: "n", metrics: ["m": "l"])])
    }

    @Test func `an acknowledged alarm`() {
        let entry = Acknowledgement.entry(of: Acknowledgement(metric: "a", author: "Anna", time: UnixTime(1234)))
        #expect(entry.key == "1970-01-01T00:00:01.234Z 2o0ongoiv4rrg")
        #expect(entry.text == #"{"alarm":"a","by":"Anna","t":1234}"#)
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}

private func bytes(_ hex: String) throws -> [UInt8] { try #require([UInt8](hexText: hex)) }
