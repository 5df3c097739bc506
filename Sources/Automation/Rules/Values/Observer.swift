import Model

/// Turns what devices and the ring deliver into observations, and keeps history away from the rules.
struct Observer: Sendable {
    /// A gateway that returns gets copies of later readings for a while.
    private static let recallTime = Duration.seconds(60)
    /// A broker's queue is empty after this time without a reading from it.
    private static let queueEndTime: Duration = .seconds(2)

    private var backlog = Backlog()
    /// The last reading of each series in a broker's queue, if that has its true time, until the queue is empty.
    private var queued: [SiteSeries: Observation] = [:]
    private var queueReadAt: Duration = .zero
    /// The detector of suspensions; `nil` before the first tick.
    private var detector: SuspensionDetector?
    /// Messages wait in the socket while a process is suspended, and then get the time of its return. Those of this
    /// time may be old.
    private var suspension: ClosedRange<Duration>?
    private var recallsUntil = Duration.zero

    mutating func setRules(_ rules: RuleSet, now: Duration) {
        setLimits(rules)
        recallsUntil = now + Self.recallTime
    }

    mutating func setLimits(_ rules: RuleSet) {
        backlog.setRules(rules.alarms.map(\.rule)) { rules.states(of: SiteSeries($0)) }
    }

    var hasOpenBurst: Bool { backlog.hasOpenBurst || !queued.isEmpty }

    /// `true` while the ring may get readings from before the start.
    func isRecalling(now: Duration) -> Bool { now < recallsUntil }

    /// Makes an observation of a stored reading. `isCurrent` is `false` for a reading that is history, or may turn out
    /// to be.
    mutating func admit(_ reading: Reading, of source: SiteSeries, now: Duration) -> (
        observation: Observation, isCurrent: Bool
    ) {
        noticeSuspension(now: now)
        var observation = Observation(
            source: source, value: reading.value, time: reading.measuredAt, kind: Observation.Kind(reading.quality))
        guard observation.kind != .ended else { return (observation, true) }
        if reading.wasQueued {
            queueReadAt = now
            if observation.kind == .sent, queued.count < Limits.series { queued[source] = observation }
        }
        if reading.wasQueued || suspension?.contains(now) == true { observation.kind = .undated }
        return (observation, backlog.admit(observation, isQueued: observation.kind == .undated, now: now))
    }

    /// Returns the last readings of the bursts that are over, and what the others would have raised.
    mutating func tick(now: Duration) -> (current: [Observation], history: [AlarmChange]) {
        detector = detector ?? SuspensionDetector()
        noticeSuspension(now: now)
        var (current, history) = backlog.tick(now: now)
        if !queued.isEmpty, now - queueReadAt >= Self.queueEndTime {
            current += exchange(&queued, with: [:]).values.sorted { $0.source.description < $1.source.description }
                .map(\.dated)
        }
        return (current, history)
    }

    /// The last readings of the site and of this board. The hardware of other boards is left out, as a gateway of an
    /// earlier version may not send its further readings.
    func recalled(from ring: RingSnapshot, gateway: String, at timestamp: Timestamp) -> [Observation] {
        ring.latest.filter { [nil, gateway].contains($0.source.board) }.map {
            $0.observation(at: timestamp)
        }
    }

    /// Returns the newest stored value of each of those series. A series is left out if a peer has a later reading that
    /// may be the site's, as the stored value could then raise an alarm that has ended.
    func newestValues(in ring: RingSnapshot, gateway: String, at timestamp: Timestamp) -> [Observation] {
        let ascending = ring.latest.sorted { $0.time < $1.time }
        func presumedName(_ entry: RingSnapshot.Entry) -> String {
            (entry.mayBeOfSite ? SiteSeries(entry.source.series, board: nil) : entry.source).description
        }
        return ascending.reversed().distinct(by: presumedName).filter {
            [nil, gateway].contains($0.source.board)
        }.map { entry in
            var observation = entry.observation(at: timestamp)
            if entry.hasEnded { observation.kind = .ended }
            return observation
        }
    }

    private mutating func noticeSuspension(now: Duration) {
        if detector?.step(now: now) != nil { suspension = now...now + RuleTiming.suspension }
    }
}

extension RingSnapshot.Entry {
    fileprivate func observation(at timestamp: Timestamp) -> Observation {
        Observation(
            source: source, value: quality == .bad ? .text("bad") : value, time: timestamp.sinceBoot(at: time),
            kind: .undated, origin: .ring, hasKnownAge: hasKnownAge(at: timestamp))
    }

    private func hasKnownAge(at timestamp: Timestamp) -> Bool {
        switch quality {
        case .bad, .stale: false
        case .clockUnsynced: isOfThisBoot && time <= timestamp.wall
        case .good, .edgesMissed: (isOfThisBoot || timestamp.isTrusted) && time <= timestamp.wall
        }
    }
}
