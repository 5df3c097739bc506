import Duties
import Model

/// Steers each relay that this gateway switches: its own, and the shared ones whose duty it holds.
///
/// | stage | where | changes the fact set |
/// |---|---|---|
/// | update what is known of the relay | ``RelayKnowledge`` | yes |
/// | update protections, overrides and turns | ``RelayGuard``, ``Demands``, ``Controls`` | yes |
/// | gather what each wants | ``RelayRequests`` | no |
/// | choose the state; commands ask here too | ``RelayDecision/decide(_:)`` | no |
/// | find what it must wait for | ``RelayGate`` | no |
/// | record runs and demands | ``RelayRequests/record(_:_:)`` | yes |
/// | send it until it is confirmed | ``RelayDrive`` | yes |
///
/// ``ManagedRelay`` takes one relay through these stages. This type has what concerns several relays.
///
/// Invariant: a shared relay gets a state only from the holder of its duty, and only after that has the states of its
/// peers.
struct RelayMachine: Sendable {
    /// The relays of this gateway, in the order of the configuration.
    private(set) var all: [ManagedRelay] = []
    /// The problems that the last steering has found.
    private(set) var problems: [RuleProblem] = []
    /// The peers that were present at the last steering.
    private(set) var presentPeers: [String] = []
    private var controls = Controls()
    private var switchings = Switchings()
    private var unserved = UnservedDemands()
    /// The records of ``RelayNames`` that were last checked. A peer may bring older ones of this gateway.
    private var checkedNames: [FactSet.EntryID] = []
    /// The time since which a peer has had other protections or another group of relays, by relay.
    private var peersDifferSince: [String: Duration] = [:]

    /// Returns `true` if this run has entered at most one state for each relay, and one run for each control.
    func isConsistent(_ index: FactIndex, run: UInt64) -> Bool {
        let relays = index.relays.filter { $0.entry.id.origin == run }.map(\.content.device)
        let runs = index.phases.filter { $0.entry.id.origin == run }.map { [$0.content.control, $0.content.device] }
        return Set(relays).count == relays.count && Set(runs).count == runs.count
            && all.allSatisfy(\.drive.isConsistent)
    }

    // MARK: Events

    /// Adopts the relays of a new configuration. What is known of a relay follows its hardware, and its series follows
    /// its name.
    mutating func setRules(after old: RuleSet, _ step: inout Step) {
        assert(all.map(\.relay) == old.relays, "the relays differ from those of the rules")
        RelayNames.update(&step)
        controls.setRules(after: old, &step)
        let earlier = exchange(&all, with: [])
        for relay in step.rules.relays {
            let oldPlace = relay.place(among: old.relays)
            if oldPlace == nil { RelayRemoval.cancel(for: relay, &step) }
            var managed = oldPlace.map { earlier[$0] } ?? ManagedRelay(relay, step)
            managed.reconfigure(as: relay, now: step.now)
            managed.series = earlier.first { $0.relay.device == relay.device }?.series ?? RelaySeries(relay.device)
            all.append(managed)
        }
    }

    mutating func receive(_ news: RelayReport, of device: String, _ step: inout Step) {
        guard let place = place(of: device) else { return }
        all[place].receive(news, &step)
        let relay = all[place].relay
        switch news {
        case .state where relay.isShared: step.recordAnswer(at: step.now, isDevice: true)
        case .commanded:
            // A person's command supersedes the states that the rules only repeat.
            step.remove(Switchings.all(of: relay, step).map(\.entry))
            let demands = (step.index.claims + step.index.releases).filter {
                Demands.applies($0.content, to: relay, step)
            }
            Demands.confirm(demands.map(\.entry.id), &step)
        default: break
        }
    }

    /// Records which relays have a link. A gateway that does not reach a shared relay passes its duty on.
    ///
    /// Relays that are interlocked or alternate move together. If no gateway reaches all of them, the gateways take
    /// turns.
    ///
    /// - Parameter obstacles: Why nothing can be sent, by device.
    mutating func setReadiness(_ obstacles: [String: String], _ step: inout Step) {
        for relay in step.rules.relays {
            receive(.notReadyReason(obstacles[relay.device]), of: relay.device, &step)
            if relay.isShared {
                step.directives.append(.duties(.attempt(relay.duty, hasReached: obstacles[relay.device] == nil)))
            }
        }
    }

    /// Returns why a plain command must not be sent; `nil` if it may.
    ///
    /// - Parameter level: `nil` for a verb whose effect is not known. It counts as a change.
    mutating func permit(_ device: String, level: Bool?, _ values: CurrentValues, _ step: Step) -> String? {
        guard let place = place(of: device) else { return "its protections are not loaded yet" }
        let relay = all[place].relay
        // Overrides and trips are in the fact set, so any gateway can check them. Protections need the relay's holder.
        let isHolder = step.isInformed && step.switches(relay)
        guard relay.protections.isEmpty || isHolder else {
            return "its protections are passing to another gateway; try again"
        }
        let partners = partners(of: relay, step)
        return all[place].permitCommand(level, partners: partners, values, step)
    }

    // MARK: Steering

    /// Takes all relays through the stages. Returns the news of the relays' own series that rules need.
    mutating func steer(_ values: CurrentValues, _ step: inout Step) -> [RuleInput] {
        // A returning gateway may have demands that the others have ended.
        guard step.isInformed else { return [] }
        if checkedNames != step.index.names.records.map(\.entry.id) {
            RelayNames.update(&step)
            checkedNames = step.index.names.records.map(\.entry.id)
        }
        problems = []
        presentPeers = step.duties.presentPeers
        let ofPeers = all.compactMap { RelayGuard.problemOfPeers(with: $0.relay, step) }
        peersDifferSince = Dictionary(ofPeers.map { ($0.subject, peersDifferSince[$0.subject] ?? step.now) }) { $1 }
        let own = all.indices.filter { step.switches(all[$0].relay) }
        for place in all.indices where !own.contains(place) {
            if let problem = all[place].followPeers(values, &step) { problems.append(problem) }
        }
        for place in own { all[place].update(values, &step) }
        let runs = controls.runs(among: own.map { all[$0].candidate(step) }, values, &step)
        steer(own, runs: runs, values, &step)
        problems += ofPeers
        problems += RelayRemoval.review(&step)
        problems += unserved.serve(&step)
        problems += controls.problems(step)
        removeStaleEntries(&step)
        return own.compactMap { place in
            let level = all[place].knowledge.level
            return all[place].series.step(level: level, &step)
        }
    }

    /// Steers the relays at these places. Those that must stop go first, so that a pump that has failed stops before
    /// its partner starts.
    private mutating func steer(_ places: [Int], runs: [ControlRun], _ values: CurrentValues, _ step: inout Step) {
        let stopping = places.filter { all[$0].protection.stopCause != nil }
        var waitingPartners: [String: String] = [:]
        for place in stopping + places.filter({ !stopping.contains($0) }) {
            let relay = all[place].relay
            let partners = partners(of: relay, step)
            let result = all[place].steer(
                runs: runs, partners: partners, peersDifferSince: peersDifferSince[relay.device], &switchings, values,
                &step)
            problems += result.problems
            guard result.waitsForPartner else { continue }
            for partner in relay.protections.interlock { waitingPartners[partner] = relay.device }
        }
        for place in all.indices { all[place].waitingPartner = waitingPartners[all[place].relay.device] }
    }

    /// Removes the entries of alarms that have ended, of relays that are removed, and of gateways that are dead.
    private func removeStaleEntries(_ step: inout Step) {
        let claims = Set(step.index.claims.map(\.entry.id))
        step.remove(step.index.confirmations.filter { !claims.contains($0.content) }.map(\.entry))
        let states = step.index.relays.filter { entry, state in
            entry.author == step.name ? place(of: state.device) == nil : step.isDead(entry.author)
        }
        step.remove(states.map(\.entry))
        for state in states where state.entry.author == step.name { RelayRemoval.complete(state, &step) }
        let records = step.index.records.filter { entry, record in
            guard entry.author == step.name, !record.kind.isOfRemoval else { return false }
            return place(of: record.device) == nil && step.offerers(of: record.device).isEmpty
        }
        step.remove(records.map(\.entry))
        Switchings.removeThoseOfFormerRelays(&step)
    }

    private func place(of device: String) -> Int? { all.firstIndex { $0.relay.device == device } }

    /// Returns the relays that are interlocked with this one, and that this gateway switches.
    private func partners(of relay: Relay, _ step: Step) -> [ManagedRelay] {
        relay.protections.interlock.compactMap(place).map { all[$0] }.filter { step.switches($0.relay) }
    }
}
