/// What a person asks of the alarms or of a relay.
package enum RuleOrder: Hashable, Sendable {
    /// The pattern matches the name of a rule, or `NAME: DEVICE/METRIC`.
    case acknowledge(String)
    /// The pattern may also match the code of a fault. A length of zero ends its silence.
    case silence(String, length: Duration)
    case override(device: String, isOn: Bool, length: Duration)
    case endOverride(device: String)

    /// Of a silence and of an override. Nobody remembers a longer one.
    package static let longestTime = Duration.seconds(31 * 86_400)
}
