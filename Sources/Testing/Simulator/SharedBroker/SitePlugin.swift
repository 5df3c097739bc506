import LogFormat
import Model

/// The plugin of the shared broker, the faults that only stamps survive, and what must follow for stamped messages.
final class SitePlugin {
    /// `true` if the broker restarts and drops messages, and gateways stay away for long. Otherwise one sensor has no
    /// stamps, as a will has none.
    let hasHardFaults: Bool
    /// Messages that a session queues; `nil` for any number.
    let queueLimit: Int?
    /// The sessions at the last autosave.
    var snapshot: [SiteSession]
    var savedAt: Int64 = 0

    private var run: UInt64 = 1
    private var counters: [String: (birth: UInt64, number: UInt64)] = [:]

    /// Messages that a gateway has acknowledged, or has not left to the broker when it stopped.
    var required: Set<Int> = []
    /// By message: its indexes in ``SharedSite/copies``.
    var copies: [Int: [Int]] = [:]
    /// The last time at which running gateways could not reach each other.
    var splitAt: Int64?
    /// By gateway: the end of its last pause.
    var wakeTimes: [Int: Int64] = [:]
    /// `false` once the broker may have lost a message for a session.
    var hasDeliveredAll = true
    var hasLostSession = false
    /// The times between a save and a crash.
    var rollbacks: [ClosedRange<Int64>] = []
    /// Messages that were queued when the broker lost all sessions, or were published before it had one again.
    var lostWithSession: Set<Int> = []
    /// What the gateways have shown in their status.
    var reportedCounts: [(count: UInt64, at: Int64)] = []
    var reportedPeriods: [ClosedRange<Int64>] = []

    init(gateways: Int, faults: FaultSet) {
        hasHardFaults =
            gateways == 1
            || [.sharedBrokerRestart, .sharedQueueLimit, .longAbsence, .lostSharedSession].contains(
                where: faults.contains)
        queueLimit = hasHardFaults && faults.contains(.sharedQueueLimit) ? 40 : nil
        snapshot = Array(repeating: SiteSession(), count: gateways)
    }

    func stamp(_ topic: String, at time: Int64) -> BrokerStamp? {
        guard hasHardFaults || topic != "pump/south" else { return nil }
        var counter = counters[topic] ?? (UInt64(time / 1000) + UInt64(counters.count), 0)
        counter.number += 1
        counters[topic] = counter
        return BrokerStamp(
            run: run, birth: counter.birth, number: counter.number,
            time: Self.wall(at: time),
            uptime: time / SimulatedTime.millisecond, boot: Self.boot)
    }

    static let boot: UInt32 = 1

    static func wall(at time: Int64) -> UnixTime { UnixTime((BoardClock.worldWall + time / 1000) / 1000) }

    func restart() {
        run += 1
        counters = [:]
    }
}
