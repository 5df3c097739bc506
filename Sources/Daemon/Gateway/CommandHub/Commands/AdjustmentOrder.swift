// Pure.
import Outputs
import Rules

/// A new limit as MQTT has it: `adjust control/heating on_below 17` for the device `(rules)`.
struct AdjustmentOrder: Sendable {
    static let device: String = "(rules)"

    let rule: String
    let key: String
    let value: Double

    init(_ words: [String]) throws(CommandRefusal) {
        guard words.count == 4, words[0] == "adjust", let value = Double(words[3]), value.isFinite else {
            throw CommandRefusal("write adjust RULE KEY NUMBER, such as adjust control/heating on_below 17")
        }
        rule = words[1]
        key = words[2]
        self.value = value
    }
}
