import Duties
import Model

/// One `[[control]]`.
package struct ControlRule: AgeLimited, Hashable, Sendable {
    package struct Limits: Hashable, Sendable {
        package let on: Threshold
        package let off: Threshold
        /// `true` for heating and filling: on below one limit, and off above the other.
        package let raisesValue: Bool
        /// The name of the state in which the relay is on; `nil` if the control has limits of its own.
        package let state: String?

        package init(on: Threshold, off: Threshold, raisesValue: Bool) {
            self.on = on
            self.off = off
            self.raisesValue = raisesValue
            state = nil
        }

        package init(onWhen state: String) {
            on = .number(Scale.betweenStates)
            off = on
            raisesValue = false
            self.state = state
        }

        /// The keys of the two limits in the configuration.
        package var onKey: String { raisesValue ? "on_below" : "on_above" }
        package var offKey: String { raisesValue ? "off_above" : "off_below" }
    }

    package let name: String
    /// The relays of the control, at least one. Several relays take turns, and replace each other.
    package let devices: [String]
    /// `DEVICE/METRIC`; `nil` if it has only a schedule.
    package var series: String?
    package var limits: Limits?
    package var schedule: Schedule?
    /// An older reading counts as silence.
    package var declaredAge: Duration?
    package var longestRun: Duration?
    /// The pause after the longest run.
    package var rest = Duration.zero
    /// The state that the control wants while it cannot decide; `nil` for the safe state of the relay.
    package var safeLevel: Bool?
    package var leeway = Leeway()

    package init(name: String, devices: [String]) {
        self.name = name
        self.devices = devices
    }

    /// The keys of shared state that it reads, each as `BUCKET/KEY`.
    package var stateKeys: [String] { [limits?.on.key, limits?.off.key].compactMap(\.self) }

    /// Returns `true` if the control may want no run while the alarm is active. That is not so if each value that
    /// raises the alarm also starts a run. A limit in a bucket is assumed to fit.
    package func mayBeSatisfied(during alarm: AlarmRule) -> Bool {
        guard let limits else { return false }
        if limits.state != nil || alarm.state != nil {
            return alarm.series.pattern != series || alarm.state != limits.state
        }
        guard alarm.series.pattern == series, (limits.raisesValue ? alarm.above : alarm.below) == nil else {
            return true
        }
        guard let start = limits.on.number, let limit = limits.raisesValue ? alarm.below : alarm.above else {
            return false
        }
        return limits.raisesValue ? limit > start : limit < start
    }
}
