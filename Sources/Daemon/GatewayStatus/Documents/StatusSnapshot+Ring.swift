import APIDocuments
import Environment
import GatewayCore
import GatewaySetup
import Model
import RingLog
import TOMLConfiguration

extension StatusSnapshot {
    var ringDocument: StatusDocument.Ring {
        let statistics = core.ring.statistics
        let used = statistics.hotSegments + statistics.coldSegments
        let unusable = statistics.retiredSegments + statistics.setAsideSegments
        var ring = StatusDocument.Ring()
        ring.segments = statistics.freeSegments + used + unusable
        ring.free = statistics.freeSegments
        ring.hot = statistics.hotSegments
        ring.cold = statistics.coldSegments
        ring.bytesWritten = statistics.bytesWritten
        ring.commits = statistics.commits
        ring.readingsStored = statistics.readingsStored
        ring.readings = statistics.readingsHeld
        ring.bytesPerReading = statistics.bytesHeldPerReading
        ring.damaged = statistics.damaged
        ring.restored = statistics.restored
        ring.lost = statistics.lost
        ring.scrub = scrubDocument
        ring.expired = statistics.expired
        ring.pendingPercent = core.maintenance.pendingPercent
        ring.downsampling = downsamplingDocument
        ring.setAside = statistics.setAsideSegments
        ring.retired = statistics.retiredSegments
        ring.retiredSegments = core.maintenance.retired.map { retired in
            StatusDocument.RetiredSegment {
                $0.segment = retired.segment
                $0.reason = retired.reason
            }
        }
        ring.isMemoryOnly = statistics.memoryOnlyReason != nil
        ring.oldest = statistics.oldest
        ring.recovery = recovery
        ring.wear = wearDocument
        return ring
    }

    private var scrubDocument: StatusDocument.Scrub? {
        guard let scrub = core.maintenance.scrub else { return nil }
        return StatusDocument.Scrub {
            $0.interval = scrub.interval.inSeconds
            $0.passes = scrub.passes
            $0.segments = scrub.segmentsRead
            $0.bytes = scrub.bytesRead
            $0.damaged = scrub.damaged
        }
    }

    private var downsamplingDocument: StatusDocument.Downsampling? {
        guard let downsampling = core.maintenance.downsampling else { return nil }
        return StatusDocument.Downsampling {
            $0.window = downsampling.window.inSeconds
            $0.segments = downsampling.segments
            $0.readingsTaken = downsampling.taken
            $0.readingsGiven = downsampling.given
        }
    }

    private var wearDocument: StatusDocument.Wear {
        let wear = core.wear(now: now)
        let endurance = configuration.current.storage.cardEndurance?.rawValue
        return StatusDocument.Wear {
            $0.bytes = Int(wear.bytes)
            $0.syncs = Int(wear.syncs)
            $0.runningTime = Int(wear.seconds)
            $0.bytesPerDay = wear.bytesPerDay?.rounded()
            $0.cardBytesPerDay = cardBytesPerDay?.rounded()
            $0.cardEnduranceBytes = endurance.map(Int.init(clamping:))
            $0.cardYears = endurance.flatMap { wear.years(endurance: $0, cardBytesPerDay: cardBytesPerDay) }
        }
    }
}
