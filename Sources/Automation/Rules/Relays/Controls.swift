import Duties
import Model

/// The controls of a gateway: it finds the relay and the ``ControlRun`` of each, and ends the runs of those that are
/// removed.
struct Controls: Sendable {
    private var controllers: [Controller] = []
    /// For each control, the time of the last value that was beyond the limit at which it stops.
    private var satisfiedAt: [String: Duration] = [:]

    mutating func setRules(after old: RuleSet, _ step: inout Step) {
        let new = step.rules
        let orphans = step.index.phases.filter { entry, phase in
            entry.author == step.name && !new.relays.contains { $0.device == phase.device }
        }
        step.remove(orphans.map(\.entry))
        for relay in new.relays where step.switches(relay) { Self.extendRuns(on: relay, after: old, &step) }
        // A relay must not stay on because its control is gone.
        for relay in new.relays where step.switches(relay) {
            let name = relay.place(among: old.relays).map { old.relays[$0].device } ?? relay.device
            guard let control = old.controls.last(where: { $0.devices.contains(name) }),
                !new.controls.contains(where: { $0.devices.contains(relay.device) })
            else { continue }
            step.remove(Self.phases(of: relay, step).map(\.entry))
            Self.release(relay, to: control.safeLevel ?? relay.safeLevel, after: control.name, &step)
        }
        satisfiedAt = satisfiedAt.filter { name, _ in new.controls.contains { $0.name == name } }
        controllers = new.controls.map { rule in
            Controller(
                rule, after: controllers.first { $0.rule.name == rule.name && $0.rule.series == rule.series },
                now: step.now)
        }
    }

    /// - Parameter candidates: The relays that this gateway switches.
    /// - Returns: One run for each of their controls.
    mutating func runs(among candidates: [Rotation.Candidate], _ values: CurrentValues, _ step: inout Step)
        -> [ControlRun]
    {
        for candidate in candidates { Self.endFormerRuns(on: candidate.relay, &step) }
        endRevivedRuns(&step)
        return controllers.compactMap { controller in
            let rule = controller.rule
            let own = rule.devices.compactMap { device in candidates.first { $0.relay.device == device } }
            // The duties of its relays move together, but not in one step.
            guard !own.isEmpty, own.count == step.rules.relays.count(where: { rule.devices.contains($0.device) }) else {
                return nil
            }
            let chosen = Rotation.choose(for: rule, among: own, step)
            Rotation.record(chosen, for: rule, among: own, &step)
            let entries = ControlRun.entries(of: rule, on: own.map(\.relay), step)
            let past = Self.past(of: chosen, under: rule, hasRun: !entries.isEmpty)
            let verdict = controller.verdict(for: chosen.relay, past: past, values, step)
            if case .stop(let time) = verdict { satisfiedAt[rule.name] = time }
            return ControlRun(rule, of: chosen.relay, at: chosen.position, verdict: verdict, entries: entries, step)
        }
    }

    /// Ends the runs that a returning board has brought back. A board that hears nothing interrupts its copy of a run.
    /// That is a new entry, so it outlives the end of the run here. It would start the relay without a need, and
    /// shorten the next run.
    private func endRevivedRuns(_ step: inout Step) {
        let revived = step.index.phases.filter { entry, phase in
            guard entry.author != step.name, phase.board == nil, phase.state != .resting, phase.used > .zero,
                let end = satisfiedAt[phase.control]
            else { return false }
            let latestBeginning = step.now - step.age(of: entry) - phase.used
            return latestBeginning < end
        }
        guard !revived.isEmpty else { return }
        step.remove(revived.map(\.entry))
        step.facts.commit()
    }

    private static func past(of chosen: Rotation.Candidate, under rule: ControlRule, hasRun: Bool) -> Controller.Past? {
        if chosen.foundOnAt != nil || chosen.level == true {
            return hasRun ? .running(foundOnAt: chosen.foundOnAt) : nil
        }
        let isSafeOn = rule.safeLevel ?? chosen.relay.safeLevel
        let mayBeOff = chosen.level == false || chosen.relay.address?.isOnNetwork == true
        return isSafeOn && !hasRun && mayBeOff ? .idle(isKnownOff: chosen.level == false) : nil
    }

    /// Continues the runs that `max_on` has cut short, if an edit has raised that limit.
    private static func extendRuns(on relay: Relay, after old: RuleSet, _ step: inout Step) {
        for (entry, phase) in phases(of: relay, step) where phase.state == .resting && phase.hasOverrun {
            guard let used = old.controls.first(where: { $0.name == phase.control })?.longestRun,
                let rule = step.rules.controls.first(where: { $0.name == phase.control }),
                rule.longestRun.map({ $0 > used }) ?? true
            else { continue }
            step.remove([entry])
            step.add(
                .phase(
                    ControlPhase(
                        control: rule.name, device: phase.device, board: phase.board, state: .interrupted, used: used)))
        }
    }

    /// Resumes the interrupted runs of these controls. Call it before the relay gets an `on` for them.
    static func resumeRuns(of controls: [String], on relay: Relay, _ step: inout Step) {
        guard !controls.isEmpty else { return }
        step.facts.commit()
        for run in phases(of: relay, step) where controls.contains(run.content.control) {
            ControlRun.resume(run, &step)
        }
    }

    /// Returns a problem for each control that cannot reach one of its relays.
    func problems(_ step: Step) -> [RuleProblem] {
        controllers.compactMap { controller in
            controller.rule.devices.compactMap { Self.idleness(of: controller.rule, on: $0, step) }.first
        }
    }

    private static func phases(of relay: Relay, _ step: Step) -> [FactIndex.Item<ControlPhase>] {
        step.index.phases.filter { $0.content.concerns(relay, step) }
    }

    /// Ends the runs of controls that no longer exist, so that the relay does not stay on. A renamed control goes on
    /// with its run.
    private static func endFormerRuns(on relay: Relay, _ step: inout Step) {
        let controls = step.rules.controls.filter { $0.devices.contains(relay.device) }
        for (entry, phase) in phases(of: relay, step) where !controls.contains(where: { $0.name == phase.control }) {
            // While site files differ, a peer that has the control may hold the duty too, and would begin it again.
            if entry.author != step.name, step.duties.holders(of: relay.duty).contains(entry.author) { continue }
            step.remove([entry])
            if controls.isEmpty { release(relay, to: relay.safeLevel, after: phase.control, &step) }
            let successor = controls.first { rule in
                rule.schedule?.contains(step.wall) != false
                    && ControlRun.entries(of: rule, on: step.rules.relays, step).isEmpty
            }
            guard let successor, !step.rules.controls.contains(where: { $0.name == phase.control }) else { continue }
            var run = phase.renewed(after: step.age(of: entry))
            run.control = successor.name
            step.add(.phase(run))
        }
    }

    private static func release(_ relay: Relay, to isOn: Bool, after control: String, _ step: inout Step) {
        Demands.release(
            Demand(device: relay.device, board: step.name, isOn: isOn, source: "the end of control \(control)"), &step)
    }

    /// Returns the problem of a control whose relay is missing, or is switched by a gateway that lacks the control.
    private static func idleness(of rule: ControlRule, on device: String, _ step: Step) -> RuleProblem? {
        let isOnlyRelay = rule.devices.count == 1
        if step.offerers(of: device).isEmpty, !step.rules.relays.contains(where: { $0.device == device }) {
            return RuleProblem(rule.name, .controlLacksRelay(device, isOnlyRelay: isOnlyRelay))
        }
        let states = step.index.relays.filter { $0.content.device == device && step.isPresent($0.entry.author) }
        guard let gateway = states.first?.entry.author,
            states.allSatisfy({ $0.entry.author != step.name && $0.content.wanted == nil })
        else { return nil }
        return RuleProblem(rule.name, .controlUnknown(toGateway: gateway, relay: device, isOnlyRelay: isOnlyRelay))
    }
}
