package import Model

/// One `[[alarm]]`. Each series that matches has an alarm of its own.
package struct AlarmRule: Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Aggregate: String, Hashable, Sendable, CaseIterable {
        case mean, min, max
        /// The rate of change, per window.
        case change
    }

    package var name: String
    package var series: Glob
    package var above: Double?
    package var below: Double?
    /// How far the value must return before the alarm ends.
    package var hysteresis = 0.0
    /// How long the value must be beyond a limit.
    package var hold = Duration.zero
    package var silence: Duration?
    /// `nil` compares each value.
    package var window: Duration?
    package var aggregate = Aggregate.mean
    /// Names of `[[notify]]` elements.
    package var notify: [String] = []
    /// Device, verb and argument; empty for none.
    package var command: [String] = []
    package var clearCommand: [String] = []

    package init(name: String, series: String) {
        self.name = name
        self.series = Glob(series)
    }
}

/// One `[[derived]]`.
package struct DerivedSeries: Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Function: String, Hashable, Sendable, CaseIterable {
        case sum
        /// The first input minus all others.
        case difference
        /// The integral of the sum of powers in W or kW, in kWh.
        case energy
    }

    package var name: String
    package var function: Function
    /// `DEVICE/METRIC` of each input.
    package var inputs: [String]
    package var interval = Duration.seconds(10)
    /// An input that is older counts as unknown.
    package var maximumAge = Duration.seconds(600)

    package init(name: String, function: Function, inputs: [String]) {
        self.name = name
        self.function = function
        self.inputs = inputs
    }
}

/// A reading as the rules see it.
package struct Observation: Sendable {
    package enum Origin: Sendable {
        case own
        /// The last one before this process started.
        case recalled
        /// Another gateway has stored it, and evaluates the rules for it.
        case peer
    }

    let series: Series
    let value: Value
    /// On the clock of the machines' `now`.
    let time: Duration
    let origin: Origin

    package init(_ series: Series, _ value: Value, at time: Duration, origin: Origin = .own) {
        self.series = series
        self.value = value
        self.time = time
        self.origin = origin
    }
}
