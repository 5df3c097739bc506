import Model

/// The run of one control, during one step. The ledger has it, so that a restart or a takeover continues it.
///
/// | a run is | next |
/// |---|---|
/// | running | over when its limit is reached; resting after `max_on`; interrupted while something else keeps the relay off |
/// | interrupted | running again, with the time that it has used; over when it has lasted as long as a rest |
/// | resting | after `rest`, running from the beginning, unless the limit was reached meanwhile |
///
/// Invariant: after ``store(isRunning:_:)``, the ledger has at most one run of the control.
struct ControlRun {
    private let rule: ControlRule
    private let relay: Relay
    private let verdict: Controller.Verdict
    private let entries: [LedgerIndex.Item<ControlPhase>]
    /// The entry that counts, and its age.
    private let stored: LedgerIndex.Item<ControlPhase>?
    private let elapsed: Duration
    /// `nil` if there is no run.
    private let phase: ControlPhase?
    /// `true` if the longest run has ended in a time in which this gateway has heard nothing. Peers may have stopped the relay
    /// long before, so it is switched off, but no rest begins.
    private let isOverrunUnproven: Bool

    /// - Parameter entries: Those of this control. There are several after a partition.
    init(
        _ rule: ControlRule, of relay: Relay, verdict: Controller.Verdict, entries: [LedgerIndex.Item<ControlPhase>],
        _ step: Step
    ) {
        self.rule = rule
        self.relay = relay
        self.verdict = verdict
        self.entries = entries
        // After a partition the strictest counts.
        stored = entries.last { $0.content.state == .resting } ?? entries.first
        let age = stored.map { step.age(of: $0.entry) } ?? .zero
        let isRunningElsewhere = relay.isShared && stored?.content.state == .running
        elapsed = isRunningElsewhere ? max(.zero, age - (step.now - step.contact.heardUntil(now: step.now))) : age
        phase = stored?.content.advanced(by: elapsed, under: rule)
        isOverrunUnproven =
            phase?.state == .running && stored?.content.advanced(by: age, under: rule)?.state == .resting
    }

    var wish: Wish {
        if phase?.state == .resting || isOverrunUnproven {
            return wish(false, "resting after its longest run", verdict == .outsideSchedule ? .outsideSchedule : .rule)
        }
        let safeLevel = rule.safeLevel ?? relay.safeLevel
        let running = "until its limit is reached"
        switch verdict {
        case .withinSchedule: return wish(true, "within its schedule", .rule)
        case .outsideSchedule: return wish(false, "outside its schedule", .outsideSchedule)
        case .start(let time): return wish(true, running, .controlValue(time))
        case .betweenLimits(let time) where phase != nil: return wish(true, running, .controlValue(time))
        case .betweenLimits(let time), .stop(let time): return wish(false, "as it is not needed", .controlValue(time))
        case .noInput(let cause), .awaitingInput(let cause): return wish(safeLevel, "as " + cause, .noInput)
        case .noTime: return wish(safeLevel, "as " + Controller.noTime, .noTime)
        }
    }

    private func wish(_ isOn: Bool, _ cause: String, _ basis: Wish.Basis) -> Wish {
        Wish(isOn: isOn, reason: "control \(rule.name), \(cause)", basis: basis)
    }

    private var isOver: Bool {
        switch verdict {
        case .outsideSchedule, .stop: true
        case .betweenLimits: phase == nil
        default: false
        }
    }

    /// Writes the run to the ledger, and returns the conditions of the control.
    ///
    /// - Parameter isRunning: `true` if the relay is to be on, by this control or by a rule to which it yields.
    func store(isRunning: Bool, _ step: inout Step) -> [Condition] {
        let next = isOverrunUnproven ? phase : nextPhase(isRunning: isRunning, board: relay.isShared ? nil : step.name)
        let kept = next == stored?.content ? stored?.entry.id : nil
        step.remove(entries.map(\.entry).filter { $0.id != kept })
        if let next, kept == nil { step.add(.phase(next)) }
        var conditions: [Condition] = []
        if let cause = obstacle {
            let text = "control \(rule.name) keeps \(relay.device) in its safe state: \(cause)"
            conditions.append(Condition(.controlUnable, rule.name, text))
        }
        if next?.hasOverrun == true, rule.limits != nil {
            let length = rule.longestRun?.text ?? "too long"
            let text = "control \(rule.name) has run \(relay.device) for \(length) without reaching its limit"
            conditions.append(Condition(.controlOverrun, rule.name, text))
        }
        return conditions
    }

    private var obstacle: String? {
        switch verdict {
        case .noInput(let cause): cause
        case .noTime: Controller.noTime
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
        } else if isRunning {
            next = phase ?? ControlPhase(control: rule.name, device: relay.device, board: board)
            next?.state = .running
        } else if phase?.state == .running {
            next?.state = .interrupted
            if stored?.content.state == .running { next?.used += elapsed }
        }
        return next
    }
}

extension ControlPhase {
    /// What the passing of time alone makes of it; `nil` if the run is over.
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
