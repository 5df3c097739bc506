package import Model

/// A relay or a limit that the receiver of a session may change, by publishing to a topic of commands.
package struct RemoteControl: Sendable {
    package enum Kind: Sendable {
        /// A relay without rules, which takes `on` and `off`. The state is `nil` while it has reported none.
        case relay(isOn: Bool?)
        /// A relay that rules or an override switch. It takes overrides. The state is `nil` without one.
        case controlledRelay(override: Bool?)
        case limit(Limit)
    }

    package struct Limit: Sendable {
        /// Such as `control/heating`.
        package let rule: String
        /// Such as `on_below`.
        package let key: String
        package let value: Double
        package let range: ClosedRange<Double>
        /// `DEVICE/METRIC` of the series that has its unit, if there is one.
        package let series: String?

        package init(rule: String, key: String, value: Double, range: ClosedRange<Double>, series: String?) {
            self.rule = rule
            self.key = key
            self.value = value
            self.range = range
            self.series = series
        }
    }

    /// The device under which it is listed.
    package let device: DeviceID
    package let commandTopic: String
    package let kind: Kind
    /// `true` if the broker gives no commands, so that an earlier offer must be deleted.
    package var isWithdrawn: Bool = false

    package init(_ kind: Kind, of device: DeviceID, commandTopic: String) {
        self.device = device
        self.commandTopic = commandTopic
        self.kind = kind
    }
}
