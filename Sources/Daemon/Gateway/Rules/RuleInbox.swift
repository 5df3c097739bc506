import Devices
import Model
import GatewayCore
import Rules
import Supervision
import Synchronization

/// What waits for the rules. It drops the oldest, so that rules cannot delay ingest, and costs nothing on a gateway
/// without rules.
final class RuleInbox: Sendable {
    let inputs = Mailbox<RuleInput>(capacity: 8192, overflow: .dropOldest)
    let isOpen = Atomic(false)

    /// Rules count time from the boot. They get no reading of another, such as the end of a run in a power cut.
    func offer(_ readings: some Sequence<Reading>, boot: BootID) {
        guard isOpen.load(ordering: .relaxed) else { return }
        let live = readings.filter { !$0.series.isDownsampled && $0.timestamp.boot == boot }
        inputs.offer(contentsOf: live.map(RuleInput.stored))
    }

    func offer(_ reports: [SourceReport]) {
        if isOpen.load(ordering: .relaxed) { inputs.offer(contentsOf: reports.map(RuleInput.init)) }
    }
}

extension RuleInput {
    fileprivate init(_ report: SourceReport) {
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
