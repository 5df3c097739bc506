import Model

/// The run of one control, during one step. The fact set has it, so that a restart or a takeover continues it.
///
/// | a run is | next |
/// |---|---|
/// | running | over when its limit is reached; resting after `max_on`; interrupted while the relay is off |
/// | interrupted | running again, with the time that it has used; over when it has lasted as long as a rest |
/// | resting | after `rest`, running from the beginning, unless the limit was reached meanwhile |
///
/// A time in which nobody has watched the relay counts, unless the relay is found off afterwards. A run that began
/// while the card was full is not saved, so a restart stops it until the next reading.
///
/// Invariant: after ``store(isRunning:hasYielded:_:)``, the fact set has at most one run of the control.
struct ControlRun {
    /// How reliable the age of a running entry is as the length of its run.
    private enum Count {
        case certain
        /// The relay was off for a part of it.
        case corrected
        /// No gateway ran for a part of it, or the relay was offline, and the relay has not reported yet.
        case awaitingReport
        /// The longest run has ended in a time in which this gateway has heard nothing. Peers may have stopped the
        /// relay long before.
        case unheard
    }

    /// A shorter time is that of a message.
    private static let tolerance = Duration.seconds(1)
    /// How long a run waits for the first report of its relay. After a power cut a relay may need minutes to find its
    /// network.
    private static let longestWait = Duration.seconds(600)

    let rule: ControlRule
    let relay: Relay
    private let verdict: Controller.Verdict
    private let entries: [FactIndex.Item<ControlPhase>]
    private let isKnownOff: Bool
    /// The entry that counts, and its age.
    private let stored: FactIndex.Item<ControlPhase>?
    private var elapsed = Duration.zero
    /// The further time of the run in which this gateway has heard nothing. It proves no overrun, but an interruption
    /// keeps it, as a peer may have had the relay on.
    private var unheardTime: Duration = .zero
    private var count = Count.certain
    /// The present phase of the run; `nil` if there is no run.
    private var phase: ControlPhase?
    /// `true` if the run is too long only if an uncertain time counts. The relay is switched off, but no rest begins.
    private var isOverrunUnproven = false

    var awaitsReport: Bool { count == .awaitingReport }

    /// `true` if the present values do not tell the state, so that it matters whether there is a run.
    var dependsOnPast: Bool {
        switch verdict {
        case .betweenLimits, .keptValue, .awaitingInput: phase?.state != .resting && !isOverrunUnproven
        default: false
        }
    }

    /// - Parameter entries: Those of this control. There are several after a partition.
    init(
        _ rule: ControlRule, of relay: Relay, at position: RelayPosition, verdict: Controller.Verdict,
        entries: [FactIndex.Item<ControlPhase>], _ step: Step
    ) {
        self.rule = rule
        self.relay = relay
        self.verdict = verdict
        self.entries = entries
        isKnownOff = rule.longestRun != nil && position.offSince != nil
        stored = Self.strictest(of: entries)
        guard let (entry, content) = stored else { return }
        elapsed = step.age(of: entry)
        phase = content.advanced(by: elapsed, under: rule)
        if content.state == .running, rule.longestRun != nil { recount(entry, content, at: position, step) }
    }

    static func entries(of rule: ControlRule, on relays: [Relay], _ step: Step) -> [FactIndex.Item<ControlPhase>] {
        step.index.phases.filter { _, phase in
            phase.control == rule.name && relays.contains { phase.concerns($0, step) }
        }
    }

    /// The entry that counts after a partition.
    static func strictest(of entries: [FactIndex.Item<ControlPhase>]) -> FactIndex.Item<ControlPhase>? {
        entries.last { $0.content.state == .resting } ?? entries.first
    }

    /// Corrects the length of a running entry, as only the time in which its relay was on counts towards `max_on`.
    private mutating func recount(
        _ entry: FactSet.Entry, _ content: ControlPhase, at position: RelayPosition, _ step: Step
    ) {
        let timeSinceArrival = step.now - (step.facts.arrival(of: entry.id) ?? step.now)
        let unwatchedTime = max(.zero, elapsed - step.facts.watchedAge(of: entry.id, now: step.now))
        let offTimeBeforeStart = position.past == .wasOff ? unwatchedTime : .zero
        let offTimeSince = min(timeSinceArrival, position.offSince.map { step.now - $0 } ?? .zero)
        if offTimeBeforeStart + offTimeSince > Self.tolerance {
            subtract(offTime: offTimeBeforeStart + offTimeSince, from: content)
        } else {
            discountUncertainTime(
                of: content, at: position, timeSinceArrival: timeSinceArrival, unwatchedTime: unwatchedTime, step)
        }
    }

    /// Interrupts the run at the time since which its relay is known to have been off.
    private mutating func subtract(offTime: Duration, from content: ControlPhase) {
        count = .corrected
        elapsed -= offTime
        phase = content.advanced(by: elapsed, under: rule)
        guard phase?.state == .running else { return }
        phase?.state = .interrupted
        phase?.used += elapsed
        phase = phase?.advanced(by: offTime, under: rule)
    }

    /// Leaves out the time in which the relay may or may not have been on, so that it causes no rest.
    ///
    /// - Parameters:
    ///   - timeSinceArrival: For how long this process has had the entry.
    ///   - unwatchedTime: The part of the entry's age in which no gateway was running.
    private mutating func discountUncertainTime(
        of content: ControlPhase, at position: RelayPosition, timeSinceArrival: Duration, unwatchedTime: Duration,
        _ step: Step
    ) {
        let isOverrun = phase?.state == .resting
        let unheard = relay.isShared ? step.now - step.isolation.heardUntil : .zero
        let offline = isOverrun ? position.lostAt.map { step.now - $0 } : nil
        let mayStillReport = timeSinceArrival < Self.longestWait || offline != nil
        let isAwaited = position.past == .notKnownYet && unwatchedTime > Self.tolerance && mayStillReport
        let unreported = isAwaited ? unwatchedTime + timeSinceArrival : .zero
        unheardTime = min(unheard, elapsed)
        elapsed = max(.zero, elapsed - max(unheard, offline ?? .zero, unreported))
        phase = content.advanced(by: elapsed, under: rule)
        guard phase?.state == .running else { return }
        isOverrunUnproven = isOverrun
        if isOverrun { count = .unheard }
        if isAwaited || offline != nil { count = .awaitingReport }
    }

    var wish: Wish {
        if phase?.state == .resting || isOverrunUnproven {
            return wish(false, .resting, verdict == .outsideSchedule ? .outsideSchedule : .rule)
        }
        let safeLevel = rule.safeLevel ?? relay.safeLevel
        switch verdict {
        case .withinSchedule: return wish(true, .withinSchedule, .rule)
        case .outsideSchedule: return wish(false, .outsideSchedule, .outsideSchedule)
        case .start(let time): return wish(true, .running, .controlValue(time))
        case .betweenLimits(let time) where phase != nil: return wish(true, .running, .controlValue(time))
        case .betweenLimits(let time), .stop(let time): return wish(false, .satisfied, .controlValue(time))
        case .keptValue: return wish(phase != nil, phase == nil ? .satisfied : .running, .keptValue)
        case .noInput(let problem), .awaitingInput(let problem): return wish(safeLevel, .unable(problem), .noInput)
        case .noTime: return wish(safeLevel, .unable(.clockNotSet), .noTime)
        }
    }

    /// The control's wish for its other relays. An alarm may add one of them to a run.
    var standbyWish: Wish { wish.isOn ? wish(false, .standby(relay.device), .standby) : wish }

    private func wish(_ isOn: Bool, _ cause: Wish.ControlCause, _ basis: Wish.Basis) -> Wish {
        Wish(isOn: isOn, source: .control(rule.name, cause), basis: basis)
    }

    private var isOver: Bool {
        switch verdict {
        case .outsideSchedule, .stop: true
        case .betweenLimits: phase == nil
        default: false
        }
    }

    /// Writes the run to the fact set, and returns the problems of the control.
    ///
    /// - Parameter isRunning: `true` if the relay is to be on, by this control or by a rule to which it yields.
    func store(isRunning: Bool, hasYielded: Bool, _ step: inout Step) -> [RuleProblem] {
        let isHeld = count == .unheard || count == .awaitingReport && !isOver
        let board = step.board(of: relay)
        let next = isHeld ? phase : nextPhase(isRunning: isRunning, board: board)
        let kept = next == stored?.content && count != .corrected ? stored?.entry.id : nil
        step.remove(entries.map(\.entry).filter { $0.id != kept })
        if let next, kept == nil { step.add(.phase(next)) }
        var causes: [RuleProblem.Cause] = []
        if let inputProblem {
            causes.append(.controlLacksInput(inputProblem, relay: relay.device, hasYielded: hasYielded))
        }
        if next?.hasOverrun == true, rule.limits != nil {
            causes.append(.controlOverrun(relay: relay.device, longestRun: rule.longestRun))
        }
        return causes.map { RuleProblem(rule.name, $0) }
    }

    /// Continues a run that has waited for its relay. The disk must have that before the relay may be on.
    static func resume(_ run: FactIndex.Item<ControlPhase>, _ step: inout Step) {
        guard run.content.state == .interrupted else { return }
        var next = run.content
        next.state = .running
        step.remove([run.entry])
        step.add(.phase(next))
    }

    /// Why the control cannot decide; `nil` if it can, or if that is no fault yet.
    private var inputProblem: InputProblem? {
        switch verdict {
        case .noInput(let problem): problem
        case .noTime: .clockNotSet
        default: nil
        }
    }

    private func nextPhase(isRunning: Bool, board: String?) -> ControlPhase? {
        var next = phase
        if phase?.state == .resting {
            if isOver { next?.hasOverrun = false }
            // A new entry must keep the time that the rest has lasted.
            if stored?.content.state == .resting, next != stored?.content { next?.used += elapsed }
        } else if isOver {
            next = nil
        } else if isKnownOff, phase?.state == .interrupted {
            return phase
        } else if isRunning {
            next = phase ?? ControlPhase(control: rule.name, device: relay.device, board: board)
            next?.state = .running
        } else if phase?.state == .running {
            next?.state = .interrupted
            if stored?.content.state == .running { next?.used += elapsed + unheardTime }
        }
        return next
    }
}

extension ControlPhase {
    func concerns(_ relay: Relay, _ step: Step) -> Bool { device == relay.device && board == step.board(of: relay) }

    /// The same run for a new entry, whose age begins at zero.
    func renewed(after elapsed: Duration) -> ControlPhase {
        var next = self
        if state != .interrupted { next.used += elapsed }
        return next
    }

    /// Returns the phase that results if only time passes; `nil` if the run is over then.
    fileprivate func advanced(by elapsed: Duration, under rule: ControlRule) -> ControlPhase? {
        var next = self
        switch state {
        case .running:
            guard let longest = rule.longestRun, used + elapsed >= longest else { break }
            next.state = .resting
            next.used = .zero
            next.hasOverrun = true
        case .interrupted: if elapsed >= (rule.longestRun == nil ? rule.maximumAge : rule.rest) { return nil }
        case .resting:
            guard used + elapsed >= rule.rest else { break }
            guard hasOverrun else { return nil }
            next.state = .running
            next.used = .zero
        }
        return next
    }
}
