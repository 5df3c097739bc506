import Duties
import Model

/// Applies the ``Protections`` of one relay.
///
/// | protection | effect | outranks |
/// |---|---|---|
/// | `requires`, `proof`, a trip, an interlocked relay that was on first | the relay is forced off | everything, also `min_on` |
/// | `min_on`, `min_off`, `interlock`, `interlock_pause` | a change is held back | every wish |
/// | `dead_man_timer` | it is renewed while the relay is on, and may stay so | |
///
/// Invariant: a relay that is not known to be on gets an `on` only while all that are interlocked with it have
/// confirmed off.
struct RelayGuard: Sendable {
    /// Relays report when they connect, and that is often just after the start of the gateway.
    private static let reportTime = Duration.seconds(10)
    private static let questionInterval = Duration.seconds(30)

    private(set) var relay: Relay
    private(set) var times: RelayTimes
    /// `nil` unless a condition or a trip keeps the relay off.
    private(set) var stopCause: StopCause?
    /// `true` if the relay was wanted off in the last step.
    var isWantedOff = false
    /// The interlocked relay that has waited for this one in the last step.
    var waitingPartner: String?
    private var requirements = Evaluation()
    private var proof = ProofMachine()
    private var trips: TripMachine
    /// By its last report, also if that was before a gap or a restart.
    private var wasOn: Bool
    private var isReady = false
    private let startedAt: Duration
    private var suspensions: SuspensionDetector
    /// Until then, a report may be one that has waited during a suspension.
    private var catchesUpUntil = Duration.zero
    /// The first and the last question since the relay's state has become uncertain.
    private var questions: ClosedRange<Duration>?
    private var renewal = TimerRenewal()
    /// The timer from before an edit, which may run in the device until then.
    private var formerTimer: (length: Duration, until: Duration)?
    private var hasExpired = false

    /// - Parameter last: What the ledger has of the relay.
    init(_ relay: Relay, last: RelayState?, _ step: Step) {
        let now = step.now
        stopCause = TripMachine.stopCause(of: relay, step)
        trips = TripMachine(lastReport: last?.reported ?? last?.wanted)
        wasOn = last?.reported ?? last?.wanted ?? false
        self.relay = relay
        times = RelayTimes(now: now)
        startedAt = now
        suspensions = SuspensionDetector(lastStep: now)
    }

    private var protections: Protections { relay.protections }

    // MARK: Events

    mutating func setRelay(_ new: Relay, now: Duration) {
        if let old = protections.deadManTimer, old != new.protections.deadManTimer { formerTimer = (old, now + old) }
        relay = new
    }

    mutating func receive(_ report: RelayReport, _ step: inout Step) {
        let now = step.now
        noticeSuspension(now: now)
        switch report {
        case .state(let isOn):
            wasOn = isOn
            trips.report(isOn: isOn, isAfterGap: times.level == nil, of: relay, &step)
            if isOn, times.level != true, times.unanswered?.isOn != true { renewal.setRenewed(at: nil) }
            let isUnrenewed = renewal.report(isOn: isOn, timer: protections.deadManTimer, now: now)
            if isUnrenewed, times.unanswered?.isOn != false { hasExpired = true }
            times.report(isOn: isOn, timeout: relay.timeout, now: now)
            if times.unanswered == nil { questions = nil }
        case .notReadyReason(let reason):
            isReady = reason == nil
            if !isReady { markLevelUnknown(now: now) }
        case .presenceChanged: markLevelUnknown(now: now)
        case .postponed: times.cancelSending()
        case .commanded:
            if let sent = times.unanswered { times.report(isOn: sent.isOn, timeout: relay.timeout, now: now) }
        case .tripped(let cause): trips.reportTrip(cause, of: relay, &step)
        case .tripEnded(let kind): trips.reportEnd(of: kind, of: relay, &step)
        case .refused: break
        }
    }

    /// A state is on its way to the relay.
    mutating func send(isOn: Bool, now: Duration) {
        times.send(isOn: isOn, now: now)
        if isOn { renewal.setRenewed(at: now) }
    }

    /// Returns why a plain command comes too early; `nil` if it does not, and is on its way from now on.
    ///
    /// - Parameter level: `nil` for a verb whose effect is not known. It counts as a change.
    mutating func permit(_ level: Bool?, partners: [RelayGuard], _ step: Step) -> String? {
        let isOn = level ?? (times.level != true)
        if stopCause == nil, let hold = hold(isOn: isOn, partners: partners, step) {
            return hold.refusal
        }
        guard level != nil, times.level != isOn || times.unanswered != nil else { return nil }
        times.send(isOn: isOn, now: step.now)
        // A verb of the user's own may lack the timer.
        renewal.setRenewed(at: nil)
        return nil
    }

    /// Returns `true` once after the dead man's timer has switched the relay off.
    mutating func consumeExpiry() -> Bool { exchange(&hasExpired, with: false) }

    private mutating func markLevelUnknown(now: Duration) {
        times.markLevelUnknown(now: now)
        questions = nil
    }

    /// A peer or the timer may have switched the relay meanwhile, and its report may still wait in a socket.
    private mutating func noticeSuspension(now: Duration) {
        let hasResumed = suspensions.step(now: now) != nil
        guard hasResumed, relay.isShared || protections.deadManTimer != nil else { return }
        if relay.isShared { catchesUpUntil = now + RuleTiming.suspension }
        markLevelUnknown(now: now)
    }

    /// Call it at each step while a peer switches the relay.
    mutating func follow(_ states: [RelayState], _ values: CurrentValues, _ step: Step) {
        noticeSuspension(now: step.now)
        let shown = states.count == 1 ? states[0].reported : nil
        times.follow(relay, shown: shown, step)
        proof.follow(relay, times, level: relay.isPolled ? shown : times.level, values, step)
        renewal.setRenewed(at: nil)
        hasExpired = false
        wasOn = times.level ?? shown ?? wasOn
        stopCause = TripMachine.stopCause(of: relay, step)
    }

    /// Call it at each step while this gateway switches the relay, before the questions below.
    mutating func update(_ values: CurrentValues, _ step: inout Step) {
        noticeSuspension(now: step.now)
        // It has answered neither an `off` nor a question, so it may be off by now.
        if times.level == true, times.unanswered?.isOn == false, isQuestionOverdue(now: step.now) {
            markLevelUnknown(now: step.now)
        }
        times.record(relay, &step)
        requirements = Evaluation(
            protections.requirements, maximumAge: protections.maximumAge, for: relay,
            foundOnAt: foundOnAt(now: step.now), values, step)
        trips.step(relay, level: times.level, &step)
        stopCause =
            proof.step(relay, times, isReady: isReady, values, &step) ?? requirements.failed.map(StopCause.requirement)
            ?? requirements.unknown.map(StopCause.unknownRequirement) ?? TripMachine.stopCause(of: relay, step)
    }

    // MARK: Facts

    /// When a network relay that runs came back into reach; `now` while it is out of reach. `nil` for any other relay.
    func foundOnAt(now: Duration) -> Duration? {
        guard wasOn, relay.address?.isOnNetwork == true else { return nil }
        return times.level == nil ? now : times.returnedAt
    }

    /// `true` if `requires` permits the relay to stay on, but not to start.
    var usesKeptValue: Bool { requirements.usesKeptValue }

    /// - Parameter partners: Those of the interlocked relays.
    func stopCause(beside partners: [RelayGuard], _ step: Step) -> StopCause? {
        let first = times.level == true ? partners.first { $0.hasStarted(before: self, step) } : nil
        return stopCause ?? first.map { .interlock(partner: $0.relay.device) }
    }

    /// The interlocked relay for which this one must get an `off`. A relay that answers no question can only confirm a
    /// state.
    func partnerNeedingOff(now: Duration) -> String? {
        times.level != true && !times.isConfirmedOff && isQuestionOverdue(now: now) ? waitingPartner : nil
    }

    private func hasStarted(before other: RelayGuard, _ step: Step) -> Bool {
        guard times.level == true, let own = step.records(.started, of: relay).last else { return false }
        return step.records(.started, of: other.relay).last.map { own.entry.id < $0.entry.id } == true
    }

    /// Returns why the state must not be sent now; `nil` if it may.
    func hold(isOn: Bool, partners: [RelayGuard], _ step: Step) -> RelayHold? {
        if step.now < catchesUpUntil { return .peerMayKnowBetter }
        guard !times.stays(isOn) else { return nil }
        guard isOn else { return holdOfStop(step) }
        let rest = protections.minimumOff - times.timeOff(relay, step)
        if rest > .zero {
            return times.level == false ? .minimumTime(isOn: false, rest: rest) : .minimumOffWithoutReport(rest: rest)
        }
        if let doubted = requirements.doubted { return .requirementDoubted(doubted) }
        if relay.isShared, requirements.oldest.map(step.isolation.mayLackValues) == true { return .peerMayKnowBetter }
        return protections.interlock.lazy.compactMap { name in
            interlockHold(by: name, partners.first { $0.relay.device == name }, step)
        }.first
    }

    private func holdOfStop(_ step: Step) -> RelayHold? {
        if let time = times.timeOn(relay, step), time < protections.minimumOn {
            return .minimumTime(isOn: true, rest: protections.minimumOn - time)
        }
        // It may have just started: by a peer while this gateway had no network, or by an `on` that it has not answered
        // yet.
        let isStarting = times.unanswered.map { $0.isOn && step.now - $0.sentAt < relay.timeout } == true
        // When the network returns, the first poll must come before the first write.
        // A needless off over MQTT would wait in its connection, and arrive then too.
        let awaitsNetwork =
            (relay.isPolled || relay.isShared && !times.mayBeOn) && !step.isolation.isInTouch
        let awaitsReport = times.level == nil && (awaitsNetwork || !isQuestionOverdue(now: step.now))
        guard protections.minimumOn > .zero, isStarting || awaitsReport else { return nil }
        return .minimumOnWithoutReport
    }

    private func isQuestionOverdue(now: Duration) -> Bool {
        questions.map { now - $0.lowerBound >= relay.timeout } == true
    }

    private func interlockHold(by name: String, _ partner: RelayGuard?, _ step: Step) -> RelayHold? {
        guard let partner, partner.times.isConfirmedOff else {
            let isOn = partner?.times.level == true || partner?.times.unanswered?.isOn == true
            return isOn ? .partnerIsOn(name, isStopping: partner?.isWantedOff == true) : .partnerUnconfirmed(name)
        }
        let pause = max(protections.interlockPause, partner.protections.interlockPause)
        let rest = pause - partner.times.timeOff(partner.relay, step)
        return rest > .zero ? .interlockPause(partner: name, rest: rest) : nil
    }

    /// Returns `true` if the relay must be asked for its state now.
    mutating func scheduleQuestion(now: Duration) -> Bool {
        let isOverdue = !protections.isEmpty && times.unanswered.map { now - $0.sentAt >= relay.timeout } == true
        guard isReady, times.level == nil || isOverdue else { return false }
        let isDue =
            protections.isEmpty
            ? questions == nil && now - startedAt >= Self.reportTime
            : questions.map { now - $0.upperBound >= Self.questionInterval } != false
        if isDue { questions = (questions?.lowerBound ?? now)...now }
        return isDue
    }

    /// Call it only while the relay may stay on.
    mutating func renewTimer(now: Duration) -> TimerRenewal.Action? {
        let former = formerTimer.flatMap { now < $0.until ? $0.length : nil }
        guard let timer = [protections.deadManTimer, former].compactMap(\.self).min(), isReady, times.level == true,
            now >= catchesUpUntil,
            times.unanswered.map({ $0.isOn || now - $0.sentAt >= relay.timeout }) != false
        else { return nil }
        return renewal.step(timer: timer, now: now)
    }

    func problems(_ step: Step) -> [RuleProblem] {
        var problems = [proof.problem(of: relay, step)].compactMap(\.self) + TripMachine.problems(of: relay, step)
        if let unknown = requirements.unknown,
            !unknown.isUnseen
                || !step.awaitsFirstReading(
                    since: startedAt, for: protections.maximumAge, unless: .requirementUnknown, relay.device)
        {
            problems.append(RuleProblem(relay.device, .requirementUnknown(unknown)))
        }
        return problems
    }

    /// Each gateway that knows the protections has it, so that it outlasts them in the ledger.
    func problemOfPeers(_ step: Step) -> RuleProblem? {
        guard let duty = relay.protectionDuty else { return nil }
        let aware = step.duties.offerers(of: duty)
        let others = step.offerers(of: relay.device).filter { !aware.contains($0) }
        guard !others.isEmpty else { return nil }
        return RuleProblem(relay.device, .protectionMissing(gateways: others))
    }
}

extension Duration {
    var roundedUpToSeconds: Duration {
        .seconds(components.seconds + (components.attoseconds > 0 ? 1 : 0))
    }
}
