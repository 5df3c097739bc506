import Environment
import Model
import Replication
import RingLog

extension GatewayCore {
    /// Passes the result of a read on to the part that asked for it.
    mutating func readCompleted(_ result: ReaderResult, now: MonotonicInstant) {
        let damagedBefore = ring.damagedReadings
        handle(ring.markDamaged(result.damage), now: now)
        handle(ring.markUnreadable(result.unread, now: now), now: now)
        // For copies, nothing else would bring about the commit that records the damage.
        if ring.hasUnplannedRecords { commits.scheduleState(now: now) }
        switch result.answer {
        case .chunk(let id, let outcome): stepReplication(.chunkRead(id, outcome), now: now)
        case .digest(let log, let range, let devices): digestCompleted(log, range, devices, now: now)
        case .page(let asked, let outcome): pageCompleted(asked, outcome)
        case .scrub(let result): scrubbed(result, damaged: ring.damagedReadings - damagedBefore, now: now)
        case .downsample(let downsampler, let progress): downsampled(downsampler, progress, now: now)
        }
    }
}
