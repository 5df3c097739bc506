import Environment
import Model
import Replication
import RingLog
import Uploads

/// Own readings that were damaged and that one commit has restored from peers, log by log.
struct RestoredReadings {
    struct Part {
        let log: LogID
        /// Ascending, disjoint.
        var ranges: [Range<Offset>] = []
        /// How many of them each device has.
        var devices: [DeviceID: Int] = [:]
    }

    private(set) var parts: [Part] = []

    mutating func add(_ log: LogID, _ range: Range<Offset>, _ devices: [DeviceID: Int]) {
        let index = parts.firstIndex { $0.log == log } ?? parts.endIndex
        if index == parts.endIndex { parts.append(Part(log: log)) }
        let place = parts[index].ranges.firstIndex { $0.lowerBound > range.lowerBound } ?? parts[index].ranges.endIndex
        parts[index].ranges.insert(range, at: place)
        parts[index].devices.merge(devices) { $0 + $1 }
    }
}

// Restored readings were counted as lost. The sinks get them after all:
//
// | restored reading | result |
// |---|---|
// | counted as damaged at a sink | pending there again; the watermark goes back |
// | uploaded before it was damaged | stored again, and nothing else |
// | counted by an earlier process | pending: it is not known which readings of the log were counted, and a duplicate is better than a loss |
extension GatewayCore {
    mutating func restore(_ restored: RestoredReadings, now: MonotonicInstant) {
        for part in restored.parts {
            guard let name = name(of: part.log) else { continue }
            let count = part.ranges.reduce(0) { $0 + $1.lowerBound.distance(to: $1.upperBound) }
            report(.notice, "\(count) readings of log \(part.log) that were damaged here have come back from peers")
            for range in part.ranges { stepReplication(.held(name, range), now: now) }
            holdingsChanged(name, now: now)
            for index in sinks.indices { reopen(index, part, name, now: now) }
            limitRelease(part.log)
        }
    }

    private mutating func reopen(_ index: Int, _ part: RestoredReadings.Part, _ name: LogName, now: MonotonicInstant) {
        let before = sinks[index].machine.counts(part.log)
        let event = UploadEvent.restored(part.log, part.ranges, lost: ring.losses(of: part.log))
        stepUpload(index, event, now: now)
        let after = sinks[index].machine.counts(part.log)
        guard after.completed < before.completed else { return }
        for result in before.results where before[result] > after[result] {
            sinks[index].account.reopen(before[result] - after[result], result, of: part.devices)
        }
        guard let sink = cluster?.setup.sinks[index] else { return }
        let pending = part.ranges.flatMap { sinks[index].machine.pending(part.log, in: $0) }
        stepCoordinator(.restored(sink, name, OffsetRanges(pending)), now: now)
    }
}
