import Model

/// All that this gateway knows of one relay, whatever is wanted of it. Every report of the relay and every message to
/// it passes through here; ``RelayDrive``, ``RelayGuard`` and ``Diagnosis`` only read the result.
///
/// A *level* is `true` for on. Each reader must err on its own safe side, so there are several answers:
///
/// | question | answer | in doubt |
/// |---|---|---|
/// | What has it last said? | ``report`` | outdated once anything is sent, so that only an answer confirms a state |
/// | Which level does it have now? | ``level`` | unknown, so that no protection relies on it |
/// | For how long has it been off at least? | ``timeOff(_:)`` | too short, so that `min_off` never ends early |
/// | Since when may it have been off? | ``position`` | too early, so that no overrun of `max_on` is invented |
/// | Did it run before a gap? | ``wasOn``, ``run`` | yes, so that a trip is believed |
/// | When has it last worked? | ``answers`` | not yet, so that its fault lasts |
///
/// A *gap* is a time in which the level is known neither to this gateway nor to the peer that switches the relay.
struct RelayKnowledge: Sendable {
    enum Report: Equatable, Sendable {
        case unknown
        /// The report is from before the last message to the relay, or from before a loss of the link.
        case outdated(isOn: Bool)
        case fresh(isOn: Bool)
    }

    /// The last run of the relay, as far as a trip may have ended it.
    enum Run: Sendable {
        case mayBeOn
        case stopped(at: Duration)
        /// The relay has not been on since its last trip, or since before this gateway started.
        case none
    }

    /// A relay with a poor radio link must not wait for `min_off` after each reconnection. So only a longer gap counts
    /// as a time in which it may have run.
    private static let longestHarmlessGap: Duration = .seconds(60)
    /// The record of a stop is not renewed for a smaller difference.
    private static let recordTolerance: Duration = .seconds(1)

    var relay: Relay

    /// Why nothing can be sent to the relay; `nil` if the link works.
    private(set) var linkProblem: String? = "not connected yet"
    /// When the relay has last come into reach; `nil` if it never was.
    private(set) var reachableSince: Duration?
    private(set) var report: Report = .unknown
    /// The present level; `nil` unless the relay has reported since it was last out of reach.
    private(set) var level: Bool?
    /// When ``level`` has last become known; `nil` if it never was.
    private(set) var levelKnownSince: Duration?
    /// The last level that was sent, until the relay has answered it.
    private(set) var unanswered: (isOn: Bool, sentAt: Duration)?
    /// The first and the last question since the level has become uncertain; `nil` if there was none.
    private(set) var questions: ClosedRange<Duration>?
    /// `true` from a sign that the relay is on, until a report shows that it is off.
    private(set) var mayBeOn: Bool = false
    /// The last known level, also if that is from before a gap or a restart.
    private(set) var wasOn: Bool
    private(set) var run: Run
    private(set) var position: RelayPosition
    private(set) var answers: RelayAnswers

    /// The last time at which the relay may have been on.
    private var lastOnAt: Duration?
    /// The last time at which a gateway knew the level; `nil` if none ever did.
    private var watchedAt: Duration?
    /// The end of the last long gap; `nil` if the record of a peer includes that gap.
    private var unwatchedUntil: Duration?
    /// The number of states that were sent since the relay has last connected.
    private var sentStates: Int = 0
    private var suspensions: SuspensionDetector
    /// Until this time, a report may be one that has waited during a suspension of the process.
    private var catchesUpUntil: Duration = .zero

    /// - Parameter last: The state that the fact set has of the relay.
    init(_ relay: Relay, last: RelayState?, now: Duration) {
        let lastLevel = last?.reported ?? last?.wanted
        self.relay = relay
        wasOn = lastLevel == true
        run = lastLevel == false ? .none : .mayBeOn
        position = RelayPosition(lastReport: last?.reported, now: now)
        answers = RelayAnswers(now: now)
        unwatchedUntil = now
        suspensions = SuspensionDetector(lastStep: now)
    }

    // MARK: Questions

    var hasLink: Bool { linkProblem == nil }

    /// The level in the last report, even if that is outdated.
    var reportedLevel: Bool? {
        switch report {
        case .unknown: nil
        case .outdated(let isOn), .fresh(let isOn): isOn
        }
    }

    /// `true` if the relay is off, and no `on` can still reach it.
    var isConfirmedOff: Bool { level == false && unanswered == nil }

    /// `true` if the relay is on, or an `on` is on its way.
    var isOnOrStarting: Bool { level == true || unanswered?.isOn == true }

    /// Returns `true` if the relay has this level, and the other one is not on its way.
    func stays(_ isOn: Bool) -> Bool { level == isOn && unanswered?.isOn != !isOn }

    /// Returns `true` if the last level that was sent has had no answer within the relay's timeout.
    func isAnswerOverdue(now: Duration) -> Bool { unanswered.map { now - $0.sentAt >= relay.timeout } == true }

    /// Returns `true` if a question has had no answer within the relay's timeout.
    func isQuestionOverdue(now: Duration) -> Bool { questions.map { now - $0.lowerBound >= relay.timeout } == true }

    /// Returns `true` while reports from before a suspension may still arrive.
    func isCatchingUp(now: Duration) -> Bool { now < catchesUpUntil }

    /// Returns when a running network relay came back into reach, or `now` while it is out of reach. It is `nil` for
    /// any other relay.
    func foundOnAt(now: Duration) -> Duration? {
        guard wasOn, relay.address?.isOnNetwork == true else { return nil }
        return level == nil ? now : levelKnownSince
    }

    /// Returns the least time for which the relay has been off; zero if it is on.
    ///
    /// | the time counts from | as |
    /// |---|---|
    /// | the first report of off after one of on | it may have stopped just then |
    /// | the end of a gap that began while it was on, or before it had answered an `on` | it may have run until then |
    /// | the end of a gap of more than a minute, and the start of this gateway | nobody knows what it did meanwhile |
    /// | the ``RelayRecord`` of a peer | that peer has watched it |
    func timeOff(_ step: Step) -> Duration {
        guard level != true else { return .zero }
        let own: Duration? = [lastOnAt, unwatchedUntil].compactMap(\.self).max().map { step.now - $0 }
        return own.orEarlier(recordedTimeOff(step)) ?? .zero
    }

    /// Returns the time since the relay has started; `nil` if it was off when a gateway has last seen it.
    func timeOn(_ step: Step) -> Duration? { step.records(.started, of: relay).last.map { step.age(of: $0.entry) } }

    /// Returns the time off by the fact set. It uses no wall clocks, as those of two boards may differ.
    private func recordedTimeOff(_ step: Step) -> Duration? {
        step.records(.stopped, of: relay).map { entry, record in
            record.delay + step.facts.watchedAge(of: entry.id, now: step.now)
        }.min()
    }

    // MARK: News from the relay

    mutating func receive(_ news: RelayReport, now: Duration) {
        switch news {
        case .state(let isOn): receiveState(isOn: isOn, now: now)
        case .notReadyReason(nil):
            if !hasLink { reachableSince = now }
            linkProblem = nil
        case .notReadyReason(let reason?):
            linkProblem = reason
            position.loseLink(lastReport: reportedLevel)
            expectReport(now: now)
            markLevelUnknown(now: now)
        case .presenceChanged:
            position.beginGap(lastReport: reportedLevel, now: now)
            report = .unknown
            answers.expect(now: now)
            sentStates = 0
            markLevelUnknown(now: now)
        case .postponed: unanswered = nil
        case .commanded: if let sent = unanswered { setLevel(sent.isOn, now: now) }
        case .tripped: run = .none
        case .refused, .tripEnded, .timer: break
        }
    }

    private mutating func receiveState(isOn: Bool, now: Duration) {
        report = .fresh(isOn: isOn)
        wasOn = isOn
        if isOn {
            run = .mayBeOn
        } else if case .mayBeOn = run {
            run = .stopped(at: now)
        }
        position.report(isOn: isOn, isFirstAnswer: sentStates == 1, now: now)
        answers.add(isOn: isOn, now: now)
        setLevel(isOn, now: now)
        if unanswered == nil { questions = nil }
    }

    /// Records that the relay answers again, after its driver has refused a state.
    mutating func noteBackInReach(now: Duration) { reachableSince = now }

    /// Records that a minimum time of the output keeps the relay from this level. So it works, and has the other one.
    mutating func notePostponement(of isOn: Bool, now: Duration) {
        answers.add(isOn: !isOn, now: now)
        if isOn { position.report(isOn: false, isFirstAnswer: false, now: now) }
    }

    private mutating func setLevel(_ isOn: Bool, now: Duration) {
        if level == nil {
            extendGap(until: now)
            levelKnownSince = now
        }
        if isOn || mayBeOn { lastOnAt = now }
        // An early report of the other level may have crossed the state that was sent.
        if unanswered?.isOn == isOn || isAnswerOverdue(now: now) { unanswered = nil }
        mayBeOn = isOn
        level = isOn
        watchedAt = now
    }

    private mutating func markLevelUnknown(now: Duration) {
        if unanswered?.isOn == true { mayBeOn = true }
        if mayBeOn { lastOnAt = now }
        level = nil
        questions = nil
        extendGap(until: now)
    }

    private mutating func extendGap(until now: Duration) {
        if let watchedAt, now - watchedAt <= Self.longestHarmlessGap { return }
        unwatchedUntil = now
    }

    // MARK: Messages to the relay

    /// Records that the rules send a level.
    ///
    /// - Parameter mayWork: `false` if the last attempt is known to have had no effect.
    mutating func noteAttempt(isOn: Bool, mayWork: Bool, now: Duration) {
        if isOn, mayWork { position.noteStartAttempt(now: now) }
        sentStates += 1
        expectReport(now: now)
        noteSent(isOn: isOn, now: now)
    }

    /// Records that a level is on its way, from the rules or from a person's command.
    mutating func noteSent(isOn: Bool, now: Duration) {
        if !isOn, unanswered?.isOn == true { mayBeOn = true }
        unanswered = (isOn, now)
    }

    /// Records that the relay is asked for its uncertain level.
    mutating func noteQuestion(now: Duration) { questions = (questions?.lowerBound ?? now)...now }

    /// Records that the relay owes a new report, so that the last one confirms nothing any more.
    mutating func expectReport(now: Duration) {
        answers.expect(now: now)
        if let isOn = reportedLevel { report = .outdated(isOn: isOn) }
    }

    // MARK: Steps

    /// Checks whether the process was suspended. Call it before all news of the relay. During a suspension, a peer or
    /// the dead man's timer may have switched the relay, and its report may still wait in a socket.
    mutating func noticeSuspension(now: Duration) {
        let hasResumed = suspensions.step(now: now) != nil
        guard hasResumed, relay.isShared || relay.protections.deadManTimer != nil else { return }
        if relay.isShared { catchesUpUntil = now + RuleTiming.suspension }
        markLevelUnknown(now: now)
    }

    /// Adopts what peers know of the relay. Call it at each step while a peer switches it.
    ///
    /// - Parameter states: What peers show of the relay. There is none during a takeover.
    mutating func followPeers(_ states: [RelayState], _ step: Step) {
        noticeSuspension(now: step.now)
        // Only the gateway that polls a relay gets its reports.
        if relay.isPolled { level = nil }
        if level != nil { watchedAt = step.now }
        if let shown = states.undisputedLevel { adoptLevelOfPeer(shown, step) }
        wasOn = level ?? states.undisputedLevel ?? wasOn
        if states.contains(where: { $0.reported != nil }) { position.leaveToPeer(now: step.now) }
        if states.count == 1 {
            answers.follow(states[0], isPolled: relay.isPolled, now: step.now)
        } else {
            answers.forgetPeer()
        }
    }

    /// Adopts the level that a peer reports. That ends a gap only if the fact set has the record of its time too.
    private mutating func adoptLevelOfPeer(_ isOn: Bool, _ step: Step) {
        guard !step.records(isOn ? .started : .stopped, of: relay).isEmpty else { return }
        watchedAt = step.now
        unwatchedUntil = nil
        guard level == nil else { return }
        unanswered = nil
        mayBeOn = isOn
        if isOn { lastOnAt = step.now }
    }

    /// Brings the record up to date with the time and the fact set. Call it at each step while this gateway switches
    /// the relay.
    mutating func update(_ step: inout Step) {
        noticeSuspension(now: step.now)
        // A relay that has answered neither an `off` nor a question may be off by now.
        if level == true, unanswered?.isOn == false, isQuestionOverdue(now: step.now) {
            markLevelUnknown(now: step.now)
        }
        if level != nil { watchedAt = step.now }
        updateRecords(&step)
        assert(level != true || mayBeOn, "relay \(relay.device) is on, and is taken to be off")
    }

    /// Keeps the record of the last start or stop true, so that a successor can go on with the minimum times.
    private mutating func updateRecords(_ step: inout Step) {
        let starts = step.records(.started, of: relay).map(\.entry)
        let stops = step.records(.stopped, of: relay).map(\.entry)
        guard relay.protections.needsTimes else { return step.remove(starts + stops) }
        let wasOnAtPeer = !starts.isEmpty && (level == false || !mayBeOn)
        if wasOnAtPeer { lastOnAt = step.now }
        switch level {
        case nil: if !starts.isEmpty { mayBeOn = true }
        case true?:
            if starts.count == 1, stops.isEmpty { return }
            step.remove(stops)
            step.addRecord(.started, of: relay)
        case false?:
            let time = timeOff(step)
            let isRecordTooLong = recordedTimeOff(step).map { $0 > time + Self.recordTolerance } == true
            if stops.count == 1, starts.isEmpty, !isRecordTooLong { return }
            step.remove(starts)
            step.addRecord(.stopped, of: relay, delay: time)
        }
    }

    /// Returns once the level that the relay has lost during a gap, as it does when it reboots.
    mutating func takeLostLevel() -> Bool? { position.takeLostLevel() }
}

extension [RelayState] {
    /// The level that the one peer which switches a relay has of it; `nil` if there is no such peer, or several.
    var undisputedLevel: Bool? { count == 1 ? self[0].reported : nil }
}
