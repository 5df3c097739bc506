package import Environment
import LogFormat
import Model
import RingLog
import Uploads

/// Finds out the devices of evicted readings that a sink lacked. Their blocks stay readable until the ring writes the
/// segment again, which is at least some commits later.
struct EvictionTallies: Sendable {
    /// Segments that are read at a time. Evictions come one by one, unless the ring is far too small for its readings.
    private static let maxUnderWay = 2
    /// Ranges that one tally looks for. Further ones stay without a stream.
    private static let maxWanted = 64

    /// Ranges of this step.
    private var wanted: [TallyPlan.Wanted] = []
    private var underWay = 0
    /// Increases when the indexes of the sinks change.
    private(set) var generation = 0

    /// Readings have come to an end at a sink since ``GatewayCore/attributeTheRest()``.
    var isAttributionDue = false

    var isIdle: Bool { underWay == 0 }

    /// - Parameter ranges: Those of `completed` whose devices are not known.
    mutating func request(_ ranges: [Range<Offset>], of completed: CompletedRange, at sink: Int) {
        guard case .evicted = completed.result else { return }
        for range in ranges.prefix(max(0, Self.maxWanted - wanted.count)) {
            let piece = CompletedRange(log: completed.log, range: range, result: completed.result)
            wanted.append(TallyPlan.Wanted(sink: sink, completed: piece))
        }
    }

    /// - Parameter places: The places of the readings that were evicted in this step.
    mutating func begin(_ places: EvictedPlaces?) -> TallyPlan? {
        defer { wanted.removeAll() }
        guard let places, !wanted.isEmpty, underWay < Self.maxUnderWay else { return nil }
        underWay += 1
        return TallyPlan(places: places, wanted: wanted, generation: generation)
    }

    mutating func end() { underWay -= 1 }

    /// The readings of tallies that are under way stay without a stream.
    mutating func invalidate() {
        generation += 1
        wanted = []
    }
}

/// A read of evicted readings.
package struct TallyPlan: Sendable {
    struct Wanted: Hashable, Sendable {
        let sink: Int
        let completed: CompletedRange
    }

    let places: EvictedPlaces
    let wanted: [Wanted]
    let generation: Int

    /// Reads the readings that are still there. Blocks.
    package func perform(on disk: any Disk) -> TallyResult {
        var counts = wanted.map { _ in [DeviceID: UInt64]() }
        places.read(on: disk, where: { log, range in wanted.contains { $0.completed.overlaps(log, range) } }) {
            stored in
            for (index, wanted) in wanted.enumerated()
            where wanted.completed.log == stored.log && wanted.completed.range.contains(stored.offset) {
                counts[index][stored.reading.series.device, default: 0] += 1
            }
        }
        var result = TallyResult(generation: generation)
        for (wanted, counts) in zip(wanted, counts) {
            for device in counts.keys.sorted() {
                result.found.append((wanted.sink, wanted.completed.result, device, counts[device] ?? 0))
            }
        }
        return result
    }
}

package struct TallyResult: Sendable {
    let generation: Int
    var found: [(sink: Int, result: UploadResult, device: DeviceID, count: UInt64)] = []
}

extension CompletedRange {
    fileprivate func overlaps(_ log: LogID, _ range: Range<Offset>) -> Bool {
        log == self.log && range.overlaps(self.range)
    }
}
