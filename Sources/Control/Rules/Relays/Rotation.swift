import Model

/// Chooses the relay of a control that has several, such as two pumps.
///
/// | the control has | relay |
/// |---|---|
/// | no run | the next available one after that of the last run; if possible, one whose level is known |
/// | a run on an available relay | that one |
/// | a run on another | the next available one, which continues the run; or the same, if there is none |
enum Rotation {
    struct Candidate {
        enum State {
            case available
            /// A protection or a person keeps it off.
            case keptOff
            case notFollowing
        }

        let relay: Relay
        let state: State
        /// `nil` while it is not known.
        let level: Bool?
        let position: RelayPosition
    }

    /// - Parameter candidates: At least one, in the order of the configuration.
    static func choose(for rule: ControlRule, among candidates: [Candidate], _ step: inout Step) -> Candidate {
        guard candidates.count > 1 else { return candidates[0] }
        let entries = ControlRun.entries(of: rule, on: candidates.map(\.relay), step)
        let turns = candidates.flatMap { step.records(.lastRun, of: $0.relay) }.sorted { $0.entry.id < $1.entry.id }
        func place(of device: String?) -> Int? { candidates.firstIndex { $0.relay.device == device } }
        func successor(of place: Int) -> Candidate? {
            let available = (candidates[(place + 1)...] + candidates[...place]).filter { $0.state == .available }
            return available.first { $0.level != nil } ?? available.first
        }
        guard let run = ControlRun.strictest(of: entries), let current = place(of: run.content.device) else {
            return successor(of: place(of: turns.last?.content.device) ?? candidates.count - 1) ?? candidates[0]
        }
        let running = candidates[current]
        let relay = running.relay
        if turns.last.map({ $0.content.device != relay.device && $0.entry.id < run.entry.id }) != false {
            step.remove(turns.map(\.entry))
            step.addRecord(.lastRun, of: relay)
        }
        guard running.state != .available, let next = successor(of: current) else { return running }
        // The other could not start either.
        if running.level == nil, next.relay.protections.interlock.contains(relay.device) { return running }
        if running.state == .notFollowing { step.addRecord(.replaced, of: relay) }
        step.remove(entries.map(\.entry))
        step.add(.phase(run.content.moved(to: next.relay.device, after: step.age(of: run.entry))))
        step.ledger.commit()
        return next
    }

    /// A relay that follows its `off` would otherwise look well, and nobody would know that one pump is left.
    static func condition(of relay: Relay, level: Bool?, _ step: inout Step) -> Condition? {
        let records = step.records(.replaced, of: relay).map(\.entry)
        guard !records.isEmpty else { return nil }
        guard level != true,
            step.rules.controls.contains(where: { $0.devices.count > 1 && $0.devices.contains(relay.device) })
        else {
            step.remove(records)
            return nil
        }
        let text = "relay \(relay.device) did not follow in its last run, and was replaced"
        return Condition(
            .relayNotFollowing, relay.device, text + (level == nil ? "; it does not answer, and may still be on" : ""))
    }
}

extension ControlPhase {
    /// The same run on another relay, which has not started yet.
    fileprivate func moved(to device: String, after elapsed: Duration) -> ControlPhase {
        ControlPhase(
            control: control, device: device, board: board, state: state == .resting ? .resting : .interrupted,
            used: state == .interrupted ? used : used + elapsed, hasOverrun: hasOverrun)
    }
}
