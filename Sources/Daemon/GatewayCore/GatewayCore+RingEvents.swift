import Environment
import LogFormat
import Model
import Replication
import RingLog
import Uploads

// Passes the ring's events on to the other parts: readings that have become durable, and readings that are lost.
extension GatewayCore {
    mutating func handle(_ events: [RingEvent], now: MonotonicInstant) {
        if !events.isEmpty { cluster?.scheduleHealth(now: now) }
        var restored = RestoredReadings()
        for event in events {
            switch event {
            case .copied(let log, let range): recordCopy(log, range, now: now)
            case .restored(let log, let range, let devices): restored.add(log, range, devices)
            case .durable(let log, let end, let version): committed(log, upTo: end, version: version, now: now)
            case .failed(let error):
                commits.retry(now: now)
                report(.error, "commit failed, kept in memory and written elsewhere: \(error)")
            case .retired(let segment, let reason):
                maintenance.retire(segment, reason)
                report(.error, "segment \(segment) is not used any more: \(reason)")
            case .reused(let segment): maintenance.reuse(segment)
            case .memoryOnly(let reason):
                isMemoryOnly = true
                sendBrokerView()
                report(.error, "disk not writable, buffering in memory; uploads continue from there: \(reason)")
            case .durableAgain:
                isMemoryOnly = false
                sendBrokerView()
                report(.notice, "disk writable again: readings are stored")
            case .evicted(let log, let range, let isPending):
                reportLoss(Gap(log: log, range: range, reason: isPending ? .evicted : .uploaded), now: now)
                recordLoss(log, range, isPending ? .evicted : .released, now: now)
            case .damaged(let log, let range, let reason):
                report(.error, "readings \(range) of log \(log) are damaged: \(reason)")
                reportLoss(Gap(log: log, range: range, reason: .damaged), now: now)
                recordLoss(log, range, .damaged, now: now)
            }
        }
        restore(restored, now: now)
    }

    /// - Parameter log: `nil` if the block had small records only.
    private mutating func committed(_ log: LogID?, upTo end: Offset, version: UInt64, now: MonotonicInstant) {
        if let log { markDurable(log, upTo: end, now: now) }
        for update in commits.removeDurable(upTo: version) {
            for release in update.releases { ring.setReleased(release.log, upTo: release.upTo) }
            if let position = update.counted { ledger.recorded(upTo: position) }
            if let wear = update.wear { maintenance.wear.kept = wear }
        }
        holdsDurable(version, now: now)
        announceCurrentLog(now: now)
        answerTickets(upTo: end, version: version)
    }
}
