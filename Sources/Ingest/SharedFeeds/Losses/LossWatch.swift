// Pure.
import Environment
import LogFormat
import Model

/// The losses at one broker that this process has found, and those that the last one had only just found.
package struct BrokerLosses: Hashable, Sendable {
    /// Messages that the broker has numbered and no gateway has stored.
    package var missing: UInt64 = 0
    package var periods: UInt64 = 0
    /// Periods that were found within a short time are joined.
    package var lastPeriod: LossPeriod?
    /// Also those during which a peer has read the broker.
    package var lostSessions: UInt64 = 0

    package init() {}
}

/// How soon a small record must be saved.
enum RecordChange: Comparable, Sendable {
    case none
    /// With the next block.
    case routine
    case urgent
}

/// Collects the findings of ``MissingMessages``, ``SessionWatch`` and ``QueueEnds``. It saves them until people have
/// been notified, as a loss often comes with further restarts.
struct LossWatch: Sendable {
    /// As long as a loss degrades the gateway.
    private static let retention = Duration.seconds(900)
    /// A backlog is over after this time without a queued message.
    private static let backlogPause = Duration.seconds(5)

    var clock = WallClock()
    var sessions = SessionWatch()
    private var queueEnds = QueueEnds()
    private var total = BrokerLosses()
    private var recentMissing: UInt64 = 0
    private var recentPeriod: LossPeriod?
    private var retentionEnd: MonotonicInstant?
    private var connectedAt: MonotonicInstant?
    private var backlogEnd: MonotonicInstant?
    /// The last one that the plugin has stated.
    private var queueLoss: UnixTime?
    private var isFirstConnection = false
    private var change = RecordChange.none

    /// The record is that of the ``SessionWatch``, followed by a varint of missing messages, a period and a time.
    init(record: [UInt8]) {
        var reader = ByteReader(record, 0..<record.count)
        guard let saved = try? SessionWatch(&reader), let missing = try? reader.count(limit: 1 << 56, "missing")
        else { return }
        sessions = saved
        add(missing: UInt64(missing))
        if let period = try? reader.period() { add(period) }
        queueLoss = try? reader.time()
        change = .none
    }

    var losses: BrokerLosses {
        var losses = total
        losses.lastPeriod = total.lastPeriod?.dated(by: clock)
        losses.lostSessions = sessions.lostSessions
        return losses
    }

    var wake: MonotonicInstant? {
        sessions.wake.orEarlier(retentionEnd).orEarlier(queueEnds.hasEndedRun ? backlogEnd : nil)
    }

    // MARK: Events

    mutating func connected(hasSession: Bool, newID: UInt64, now: MonotonicInstant) -> SessionWatch.Outcome {
        connectedAt = now
        isFirstConnection = sessions.id == 0 && !hasSession
        return sessions.connected(hasSession: hasSession, newID: newID, clock: clock, now: now)
    }

    mutating func queueLost(since time: UnixTime) {
        guard exchange(&queueLoss, with: time) != time else { return }
        change = .urgent
        // A new gateway may hear of a loss that is months old.
        if !isFirstConnection { add(LossPeriod(.queueEndsEarly, start: time, endedAt: connectedAt)) }
    }

    /// See ``SharedBrokerEvent/batch(oldest:hasBacklog:)``.
    mutating func receivedBatch(oldest: UnixTime?, hasBacklog: Bool, now: MonotonicInstant) {
        if hasBacklog { backlogEnd = now.advanced(by: Self.backlogPause) }
        if isCaughtUp(now: now) { sessions.read(until: oldest) }
    }

    /// - Parameter isUnread: It was queued, and no gateway has stored it.
    mutating func received(_ stamp: BrokerStamp, isUnread: Bool) { queueEnds.received(stamp, isUnread: isUnread) }

    mutating func add(missing: UInt64) {
        guard missing > 0 else { return }
        total.missing += missing
        recentMissing += missing
        retentionEnd = nil
        change = .urgent
    }

    mutating func add(_ period: LossPeriod) {
        recentPeriod = recentPeriod?.extended(to: period) ?? period
        total.lastPeriod = recentPeriod
        total.periods += 1
        retentionEnd = nil
        change = .urgent
    }

    private func isCaughtUp(now: MonotonicInstant) -> Bool { backlogEnd.map { $0 <= now } ?? true }

    /// Ends each step, and adds the record to the update if it has changed.
    mutating func proceed(now: MonotonicInstant, _ update: inout StampUpdate) {
        if queueEnds.hasEndedRun, isCaughtUp(now: now),
            let start = queueEnds.takeEarlyEnd(connectedAt: connectedAt.flatMap(clock.time))
        {
            add(LossPeriod(.queueEndsEarly, start: start, endedAt: connectedAt))
        }
        if retentionEnd == nil, recentMissing > 0 || recentPeriod != nil {
            retentionEnd = now.advanced(by: Self.retention)
        } else if let end = retentionEnd, end <= now {
            recentMissing = 0
            recentPeriod = nil
            retentionEnd = nil
            change = .routine
        }
        let due = max(exchange(&change, with: .none), sessions.change)
        guard due != .none else { return }
        var record = sessions.makeRecord(clock)
        record.append(varint: recentMissing)
        record.append(period: recentPeriod?.dated(by: clock))
        record.append(time: queueLoss)
        update.losses = record
        if due == .urgent { update.isUrgent = true }
    }
}
