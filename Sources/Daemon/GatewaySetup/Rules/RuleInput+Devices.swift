// Pure.
package import Devices
import GatewayCore
package import Model
package import Rules
package import TOMLConfiguration

extension RuleInput {
    /// Rules count time from the boot. They get no reading of another, such as the end of a run in a power cut.
    package static func inputs(of readings: some Sequence<Reading>, boot: BootID) -> [RuleInput] {
        readings.filter { !$0.series.isDownsampled && $0.timestamp.boot == boot }.map(RuleInput.stored)
    }

    package init(_ report: SourceReport) {
        self =
            switch report {
            case .notStored(let reading): .stored(reading)
            case .unchanged(let reading, let actual): .unchanged(reading, actual: actual)
            case .stillHolds(let reading, let actual): .lineRead(reading, actual: actual)
            case .heard(let device, let timestamp, let declarations):
                .heard(device, timestamp, holds: declarations.includes)
            case .active(let device, let age): .active(device, age: age)
            case .missedChange(let device, let metric, let timestamp): .missedChange(device, metric: metric, timestamp)
            case .retained(let reading): .retained(reading)
            case .retainedChange(let reading): .retainedChange(reading)
            case .ended(let end): .ended(end)
            case .rejected(let device, let metric, let timestamp): .rejected(device, metric: metric, timestamp)
            case .mayBeAsleep(let device, let timestamp): .mayBeAsleep(device, timestamp)
            case .unreachable(let device, let timestamp): .unreachable(device, timestamp)
            case .online(let device, let timestamp): .online(device, timestamp)
            case .withdrawn(let device, let timestamp): .withdrawn(device, timestamp)
            case .bridge(let device, let isOnline, let timestamp): .bridge(device, isOnline: isOnline, timestamp)
            }
    }
}

extension GatewayConfiguration {
    /// `true` if the rules need the inputs of the devices. Those of any peer may read this gateway's series.
    package var needsRuleInputs: Bool {
        monitoring.hasRules || site != nil || cluster != nil
            || devices.contains { !$0.protections.comparisons.isEmpty || $0.policy.expectedInterval != nil }
    }
}
