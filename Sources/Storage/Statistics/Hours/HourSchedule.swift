package import Model
package import RingLog

/// Decides when a gateway summarizes readings, saves its hours, and compares them with those of its peers. Pure.
///
/// The ring has the readings, so summaries need the disk only before it gives them up. A quiet site saves once a day.
package struct HourSchedule: Sendable {
    private struct Peer: Sendable {
        var due: Duration
        var pause = HourSchedule.firstPause
    }

    /// Of rows in memory, about 250 bytes each.
    package static let unsavedRowLimit = 32_768
    private static let batchReadings: UInt64 = 4096
    private static let batchTime = Duration.seconds(60)
    /// A summary costs more for each series than for each reading, so a busy site gathers several batches.
    private static let gatherTime: Duration = .seconds(15)
    private static let saveInterval = Duration.seconds(86_400)
    /// The pause between two comparisons doubles from this one on.
    private static let firstPause = Duration.seconds(2)

    /// Readings that the ring has given up before they were summarized.
    package private(set) var missedReadings: UInt64 = 0

    private let ringBytes: UInt64
    private var summarizedAt: Duration?
    private var savedAt: Duration
    private var backlog: [LogID: OffsetRanges] = [:]
    private var isBacklogOutdated = false
    private var heldReadings: UInt64 = 0
    /// The readings of held logs that this gateway has never had.
    private var unseenReadings: UInt64 = 0
    private var peers: [String: Peer] = [:]

    package init(ringBytes: Int, now: Duration) {
        self.ringBytes = UInt64(ringBytes)
        savedAt = now
    }

    /// Call it before the other functions of each round.
    ///
    /// - Parameter alive: The peers that can be asked.
    package mutating func observe(
        _ logs: [HeldLog], backlog new: [LogID: OffsetRanges], hours: HourStore, alive: [String], now: Duration
    ) {
        let held = Dictionary(logs.map { ($0.log, $0.ranges) }) { $1 }
        func had(_ log: LogID) -> OffsetRanges {
            (held[log] ?? OffsetRanges()).union(hours.summarized[log] ?? OffsetRanges())
        }
        missedReadings += backlog.reduce(0) { $0 + $1.value.subtracting(had($1.key)).readings }
        backlog = new
        isBacklogOutdated = false
        heldReadings = logs.reduce(0) { $0 + $1.ranges.readings }
        let unseen = held.keys.map(had).reduce(0) { $0 + $1.end.rawValue - $1.readings }
        // A peer has summarized what this gateway has missed.
        if unseen > exchange(&unseenReadings, with: unseen) { compareSoon(now: now) }
        peers = Dictionary(alive.map { ($0, peers[$0] ?? Peer(due: now)) }) { $1 }
    }

    package var backlogReadings: UInt64 { backlog.values.reduce(0) { $0 + $1.readings } }

    /// When the next summary or comparison is due; `nil` if none waits.
    package var deadline: Duration? {
        // The next look shows what a summary has left.
        if isBacklogOutdated { return summarizedAt }
        let summary = backlogReadings > 0 ? summarizedAt.map { $0 + summaryPause } : nil
        return (peers.values.map(\.due) + [summary].compactMap(\.self)).min()
    }

    package func shouldSummarize(now: Duration) -> Bool {
        guard backlogReadings > 0, let summarizedAt else { return backlogReadings > 0 }
        return now - summarizedAt >= summaryPause
    }

    /// A small ring gathers no batches, as it could give up large readings meanwhile.
    private var summaryPause: Duration {
        guard backlogReadings >= Self.batchReadings else { return Self.batchTime }
        return backlogReadings < min(4 * Self.batchReadings, ringBytes / 4096) ? Self.gatherTime : .zero
    }

    package mutating func summarized(now: Duration) {
        summarizedAt = now
        isBacklogOutdated = true
    }

    /// A quarter of the ring's readings is far from its end, whatever their size.
    package func shouldSave(_ hours: HourStore, now: Duration) -> Bool {
        hours.unsavedRows >= Self.unsavedRowLimit || hours.hasUnsaved && now - savedAt >= Self.saveInterval
            || hours.unsavedReadings >= min(ringBytes / 64, max(heldReadings / 4, 16_384))
    }

    /// For a change that the ring cannot repeat after a power cut.
    package mutating func saveSoon() { savedAt -= Self.saveInterval }

    package mutating func saved(now: Duration) { savedAt = now }

    package mutating func compareSoon(now: Duration) {
        peers = peers.mapValues { Peer(due: min($0.due, now + Self.firstPause)) }
    }

    package func isComparisonDue(now: Duration) -> Bool { peers.values.contains { $0.due <= now } }

    /// Returns a peer with which to compare now. What is adopted must be saved at once if `mustSave` is `true`. That
    /// holds for all but the hourly comparisons of a gateway that never gets some copies, which would wear its card.
    ///
    /// - Parameter lacksCopies: `true` if peers have readings that this gateway does not get.
    package mutating func nextComparison(lacksCopies: Bool, now: Duration) -> (peer: String, mustSave: Bool)? {
        guard let (name, peer) = peers.filter({ $0.value.due <= now }).min(by: { $0.key < $1.key }) else { return nil }
        let longest = lacksCopies ? Duration.seconds(3600) : Self.saveInterval
        peers[name] = Peer(due: now + min(peer.pause, longest), pause: peer.pause.doubled(upTo: longest))
        return (name, !lacksCopies || peer.pause < longest)
    }
}
