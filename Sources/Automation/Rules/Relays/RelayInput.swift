import Catalogue
package import Model

/// A value on which a control, a protection or an active alarm of a relay rests.
package struct RelayInput: Hashable, Sendable {
    /// `control heating`, `alarm frost`, `requires` or `proof`.
    package let rule: String
    package let series: Series
    /// The number that the rule compares; `nil` if the series has no usable value.
    package let value: Double?
    /// The name of the value's state; `nil` for a number.
    package let state: String?
    /// When the value was last known to hold, by this board's clock.
    package let time: UnixTime

    /// The most inputs that are shown for a relay. One alarm may be active for thousands of series.
    static let limit = 16

    init(_ rule: String, _ observation: Observation, states: StateNames, at timestamp: Timestamp) {
        self.rule = rule
        series = observation.series
        value = observation.comparedValue?.asNumber
        state = if case .number = observation.value { nil } else { observation.comparedValue.flatMap(states.word) }
        time = timestamp.wall.earlier(by: max(.zero, timestamp.sinceBoot - observation.time))
    }
}
