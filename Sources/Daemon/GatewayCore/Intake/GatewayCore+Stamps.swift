import Environment
package import LogFormat
import Model
import RingLog

extension GatewayCore {
    /// The stamps of a broker that this ring has, and the last ``StampUpdate/subscription``.
    package func savedStamps(of broker: String) -> StampUpdate {
        var saved = StampUpdate()
        saved.merged = ring.stamps(of: broker)
        saved.subscription = ring.state(StateKey(StateKind.subscription, broker))
        return saved
    }

    /// An older version stores messages without their stamps. After it, their numbers must not count as missing.
    mutating func restoreSubscriptions() {
        let keys = ring.states.map(\.key).filter { $0.kind == StateKind.subscription }
        intake.hasSubscriptions = !keys.isEmpty
        guard ring.state(Self.stampedLog) != ring.logIDs.last.map(Self.record) else { return }
        for key in keys { putState(key, []) }
    }

    mutating func putStampedLog() {
        guard intake.hasSubscriptions, let record = ring.currentLog.map(Self.record),
            ring.state(Self.stampedLog) != record
        else { return }
        putState(Self.stampedLog, record)
    }

    private static let stampedLog = StateKey(StateKind.stampedLog, "")

    private static func record(_ log: LogID) -> [UInt8] {
        var record: [UInt8] = []
        record.append(fixed: log.rawValue)
        return record
    }

    mutating func save(_ update: StampUpdate, of broker: String, now: MonotonicInstant) {
        ring.merge(update.merged, of: broker)
        ring.forgetStamps(update.forgotten, of: broker)
        if let record = update.subscription {
            putState(StateKey(StateKind.subscription, broker), record)
            intake.hasSubscriptions = true
            putStampedLog()
        }
        // The copies of the readings usually bring a block before that.
        if ring.hasUnplannedRecords { commits.scheduleState(now: now) }
    }
}
