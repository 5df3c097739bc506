// Pure.
import LogFormat
import Model

/// Finds a queue that ends long before the next run of its broker. The queue was full then, or the broker has returned
/// to its last save. Numbers show neither, as each run counts from 1. It is needed where the plugin does not see the
/// queues, as at a broker that Covey has not set up.
struct QueueEnds: Sendable {
    /// The messages of one run that have arrived on this connection.
    private struct Run: Sendable {
        let id: UInt64
        var first: UnixTime
        var last: UnixTime
        /// Those that were queued, and that no gateway had stored.
        var unread = 0
        var firstUnread: UnixTime?
    }

    /// Milliseconds that a board takes to reboot.
    private static let rebootTime: Int64 = 120_000
    /// mosquitto's default limit.
    private static let fullQueue = 1000
    private static let runLimit = 16

    private var runs: [Run] = []

    var hasEndedRun: Bool { runs.count > 1 }

    mutating func received(_ stamp: BrokerStamp, isUnread: Bool) {
        let index = runs.firstIndex { $0.id == stamp.run } ?? runs.count
        guard index < Self.runLimit else { return }
        if index == runs.count { runs.append(Run(id: stamp.run, first: stamp.time, last: stamp.time)) }
        runs[index].first = min(runs[index].first, stamp.time)
        runs[index].last = max(runs[index].last, stamp.time)
        guard isUnread else { return }
        runs[index].unread += 1
        runs[index].firstUnread = runs[index].firstUnread ?? stamp.time
    }

    /// Call it after the backlog. Returns the time of the last message before the first such gap.
    mutating func takeEarlyEnd(connectedAt: UnixTime?) -> UnixTime? {
        let sorted = exchange(&runs, with: []).sorted { ($0.last, $0.id) < ($1.last, $1.id) }
        for (run, next) in zip(sorted, sorted.dropFirst()) {
            // A board that is shut down stops its gateway first, which leaves a few messages in the queue.
            let unreadTime = run.last.rawValue - (run.firstUnread ?? run.last).rawValue
            guard run.unread >= Self.fullQueue || unreadTime > Self.rebootTime else { continue }
            let resumed = min(next.first, connectedAt ?? next.first)
            if resumed.rawValue - run.last.rawValue > Self.rebootTime { return run.last }
        }
        return nil
    }
}
