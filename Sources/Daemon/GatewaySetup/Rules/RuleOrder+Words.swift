import Model
package import Outputs
package import Rules

// Pure.

extension RuleOrder {
    /// Reads an order as MQTT has it: `ack PATTERN` or `silence DURATION PATTERN` for the device `(alarms)`, and
    /// `override on DURATION`, `override off DURATION`, `override end` or `override reset` for a relay.
    package init(_ words: [String], for device: String) throws(CommandRefusal) {
        let isAlarms = device == DeviceID.alarms.rawValue
        switch (words.first, words.count) {
        case ("ack", 2...) where isAlarms: self = .acknowledge(try Self.pattern(words[1...]))
        case ("silence", 3...) where isAlarms:
            self = try .silence(Self.pattern(words[2...]), length: Self.length(words[1], least: .zero))
        case ("override", 2) where !isAlarms && words[1] == "end": self = .endOverride(device: device)
        case ("override", 2) where !isAlarms && words[1] == "reset": self = .reset(device: device)
        case ("override", 3) where !isAlarms && SwitchState(rawValue: words[1]) != nil:
            self = .override(
                device: device, isOn: words[1] == "on", length: try Self.length(words[2], least: .seconds(1)))
        default:
            throw CommandRefusal(
                isAlarms
                    ? "write ack ALARM, or silence DURATION ALARM"
                    : "an override is on or off with a duration such as 2h; end and reset have none")
        }
    }

    private static func pattern(_ words: ArraySlice<String>) throws(CommandRefusal) -> String {
        let pattern = words.joined(separator: " ")
        guard (1...256).contains(pattern.utf8.count) else {
            throw CommandRefusal("the name of an alarm has 1 to 256 bytes")
        }
        return pattern
    }

    private static func length(_ text: String, least: Duration) throws(CommandRefusal) -> Duration {
        guard let length = Duration(text: text), (least...RuleOrder.longestTime).contains(length) else {
            throw CommandRefusal("the duration must be \(least.text) to \(RuleOrder.longestTime.text), such as 2h")
        }
        return length
    }
}
