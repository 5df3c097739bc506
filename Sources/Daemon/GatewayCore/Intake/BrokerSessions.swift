import Model

/// Numbers the sessions of brokers. Message ids are valid within one session, so a new number begins when a broker
/// loses it.
struct BrokerSessions: Sendable {
    private var numbers: [String: UInt64] = [:]

    /// The name of a broker's session in the marks of its messages.
    func name(_ broker: String) -> String { "\(broker)/\(numbers[broker] ?? 0)" }

    mutating func restore(_ broker: String, _ record: [UInt8]) {
        var rest = record[...]
        numbers[broker] = readVarint(&rest) ?? 0
    }

    /// The broker has lost the session. Returns the record of the new number.
    mutating func startNew(_ broker: String) -> [UInt8] {
        let number = (numbers[broker] ?? 0) + 1
        numbers[broker] = number
        var record: [UInt8] = []
        record.append(varint: number)
        return record
    }

    /// `true` if the session with that name is lost.
    func isOver(_ name: String) -> Bool {
        guard let slash = name.lastIndex(of: "/"), let number = UInt64(name[slash...].dropFirst()) else { return false }
        return number < numbers[String(name[..<slash])] ?? 0
    }
}
