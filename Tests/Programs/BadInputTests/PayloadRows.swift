/// How a device's messages are read in the gateway that these rows share. Its raw value begins the device's id.
enum Form: String, CaseIterable, Sendable {
    case number
    case json
    /// `json` with a path that must hold a number.
    case path
    case tasmota
    case zigbee2mqtt

    func topic(_ device: String) -> String {
        switch self {
        case .number, .json, .path: "\(rawValue)/\(device)"
        case .tasmota: "tele/\(device)/SENSOR"
        case .zigbee2mqtt: "zigbee2mqtt/\(device)"
        }
    }

    /// A device for each name that comes, as TOML.
    var configuration: String {
        """
        [[device]]
        id      = "\(rawValue)-{device}"
        driver  = "mqtt"
        topic   = "\(topic("{device}"))"
        decoder = "\(self == .path ? "json" : rawValue)"
        \(self == .path ? #"paths = { t = { path = "t", kind = "number" } }"# : "")

        """
    }
}

/// A payload that a device sends, and what becomes of it.
struct PayloadRow: Sendable {
    let form: Form
    let input: BadInput
    let payload: [UInt8]
    /// Of the ledger, and of the line.
    let reason: String
    /// Readings that the payload gives all the same.
    let stored: Int

    init(
        _ form: Form, _ thing: String, _ payload: [UInt8], _ reason: String, says detail: String, stored: Int = 0
    ) {
        self.form = form
        self.reason = reason
        self.payload = payload
        self.stored = stored
        input = BadInput(
            thing: thing, message: detail,
            counters: [Counter("ledger.streams.DEVICE.rejected.\(reason)", .by(1))])
    }

    init(
        _ form: Form, _ thing: String, _ payload: String, _ reason: String, says detail: String, stored: Int = 0
    ) {
        self.init(form, thing, Array(payload.utf8), reason, says: detail, stored: stored)
    }
}

extension PayloadRow {
    static let rows = numbers + documents + members + forms

    private static let huge = [UInt8](repeating: UInt8(ascii: "7"), count: 5 << 20)
    private static let hugeDocument: [UInt8] = Array("{".utf8) + huge.dropFirst()
    private static let deep = String(repeating: "[", count: 10_000) + String(repeating: "]", count: 10_000)
    private static let latin = Array("{\"t\":\"21 ".utf8) + [0xB0] + Array("C\"}".utf8)

    static let numbers = [
        PayloadRow(
            .number, "empty", "", "empty", says: "empty payload"),
        PayloadRow(
            .number, "white space", " \n", "empty", says: "payload of 2 bytes of white space"),
        PayloadRow(
            .number, "`nan`", "nan", "not-a-number", says: #""nan" is neither a finite number nor a state"#),
        PayloadRow(
            .number, "`-inf`", "-inf", "not-a-number", says: #""-inf" is neither a finite number nor a state"#),
        PayloadRow(
            .number, "`1e400`", "1e400", "not-a-number", says: #""1e400" is beyond a double's range"#),
        PayloadRow(
            .number, "a comma that may stand for thousands", "1,234", "not-a-number",
            says: #""1,234" is ambiguous: the comma may separate decimals or thousands"#),
        PayloadRow(
            .number, "a JSON document", #"{"t":21.5}"#, "not-a-number", says: "is neither a finite number nor a state"),
        PayloadRow(
            .number, "NUL bytes", [0x32, 0x31, 0, 0], "not-a-number",
            says: #""21\u{0}\u{0}" is neither a finite number nor a state"#),
        PayloadRow(
            .number, "not UTF-8", [0x32, 0xB0, 0x43], "invalid-utf8", says: "byte 1: not UTF-8"),
        PayloadRow(
            .number, "5 MiB", huge, "too-large", says: "5242880 bytes, at most 262144 are taken"),
    ]

    /// What every form on top of JSON answers alike.
    static let documents = [Form.json, .path, .tasmota, .zigbee2mqtt].flatMap { form -> [PayloadRow] in
        // With an empty payload, zigbee2mqtt withdraws a device.
        let empty = form == .zigbee2mqtt ? [] : [PayloadRow(form, "empty", "", "empty", says: "empty payload")]
        return empty + [
            PayloadRow(
                form, "`NaN` in a document", #"{"t":NaN}"#, "not-a-number", says: #"$.t: "NaN" is not a value"#),
            PayloadRow(
                form, "truncated", #"{"t":21.5,"h":"#, "malformed",
                says: "byte 14: expected a value, the document ends"),
            PayloadRow(
                form, "10,000 levels deep", "{\"t\":\(deep)}", "too-deep", says: "nested deeper than 32 levels"),
            PayloadRow(
                form, "not UTF-8", latin, "invalid-utf8", says: "byte 9: not UTF-8"),
            PayloadRow(
                form, "5 MiB", hugeDocument, "too-large",
                says: "5242880 bytes, at most 262144 are taken"),
            PayloadRow(
                form, "a name that stands twice", #"{"t":1,"t":2}"#, "malformed", says: #"has the key "t" twice"#),
            PayloadRow(
                form, "a second document behind the first", #"{"t":1}{"t":2}"#, "malformed",
                says: "byte 7: expected the end of the document"),
            PayloadRow(
                form, "100,000 metrics", metrics(100_000), "too-large", says: "bytes, at most 262144 are taken"),
        ]
    }

    /// One bad member costs no other.
    static let members = [
        PayloadRow(
            .json, "`1e400` beside a good value", #"{"t":1e400,"h":40}"#, "not-a-number",
            says: #"$.t: "1e400" is beyond a double's range"#, stored: 1),
        PayloadRow(
            .json, "a document without values", "{}", "empty", says: "no value in the document"),
        PayloadRow(
            .json, "5000 metrics", metrics(5000), "too-many-readings", says: "more than 4096 values in one message"),
        PayloadRow(
            .json, "a path of 200 bytes", "{\"\(String(repeating: "x", count: 200))\":1,\"h\":40}", "bad-name",
            says: "a path over 128 bytes", stored: 1),
        PayloadRow(
            .path, "a text", #"{"t":"warm"}"#, "wrong-type", says: #"$.t: "warm" is not a number"#),
        PayloadRow(
            .path, "an array", #"{"t":[21.5]}"#, "wrong-type", says: "$.t: an array is not a value"),
        PayloadRow(
            .path, "an object", #"{"t":{"v":21.5}}"#, "wrong-type", says: "$.t: an object is not a value"),
        PayloadRow(
            .path, "a flag", #"{"t":true}"#, "wrong-type", says: "$.t: true is not a number"),
        PayloadRow(
            .path, "not there", #"{"h":40}"#, "missing-path", says: "$.t: not in the document"),
    ]

    static let forms = [
        PayloadRow(
            .tasmota, "plain text that is no state", "warm", "not-a-number",
            says: #""warm" is neither a finite number nor a state"#),
        PayloadRow(
            .tasmota, "a time that is a flag", #"{"Time":true,"t":1}"#, "wrong-type", says: "neither a time nor a unit",
            stored: 1),
        PayloadRow(
            .zigbee2mqtt, "a time that is a text", #"{"last_seen":"soon","t":1}"#, "wrong-type",
            says: "$.last_seen: not a time", stored: 1),
    ]

    /// A document of `count` numbers.
    private static func metrics(_ count: Int) -> String {
        "{" + (0..<count).map { "\"m\($0)\":1" }.joined(separator: ",") + "}"
    }
}
