import Duties

/// Both parts of a partition switch a shared relay, and each takes its own confirmation for the relay's state. So the
/// fact set has the last switching of each part. If they disagree after the merge, nobody knows which came last, and
/// the wanted state is sent again.
struct Switchings: Sendable {
    /// For each shared relay, the peers that were present when this gateway last recorded its switching.
    private var peersAtLastSwitching: [String: [String]] = [:]

    /// Returns the recorded switchings of the relay, the oldest first.
    static func all(of relay: Relay, _ step: Step) -> [FactIndex.Item<(demand: Demand, isRelease: Bool)>] {
        step.index.switchings.filter { $0.content.demand.device == relay.device }
    }

    /// Records the state that this gateway sends to a shared relay, and again when the relay has confirmed it.
    mutating func record(_ relay: Relay, to decision: RelayDecision?, isConfirmed: Bool, _ step: inout Step) {
        guard relay.isShared, let decision else { return }
        let demand = Demand(device: relay.device, board: nil, isOn: decision.isOn, source: decision.cause.text)
        let isRelease = if case .release = decision.cause { true } else { false }
        let record = FactSet.Content.switched(demand, isRelease: isRelease)
        let earlier = Self.all(of: relay, step).map(\.entry)
        let peers = step.duties.presentPeers
        let formerPeers = peersAtLastSwitching.updateValue(peers, forKey: relay.device)
        // Further attempts must not wear the card. But a peer that has left may replace the record.
        let isRecorded = earlier.map(\.content) == [record] && earlier[0].id.origin == step.run
        if isRecorded, formerPeers == peers, !isConfirmed { return }
        step.remove(earlier)
        step.add(record)
    }

    /// Opens the demands of a relay again if its switchings disagree. Returns `true` if another gateway may have
    /// changed the level that the relay has confirmed to this one.
    static func reconcile(_ relay: Relay, confirmedLevel: Bool?, _ step: inout Step) -> Bool {
        let all = all(of: relay, step)
        guard all.contains(where: { $0.content.demand.isOn != all[0].content.demand.isOn }) else {
            guard let confirmedLevel else { return false }
            return all.contains { $0.entry.id.origin != step.run && $0.content.demand.isOn != confirmedLevel }
        }
        step.remove(all.map(\.entry))
        let claims = step.index.claims.filter { $0.content.device == relay.device }
        Demands.unconfirm(claims, &step)
        if claims.isEmpty, !step.index.releases.contains(where: { $0.content.device == relay.device }),
            let last = all.last(where: \.content.isRelease)
        {
            Demands.release(last.content.demand, &step)
        }
        step.facts.commit()
        return true
    }

    static func removeThoseOfFormerRelays(_ step: inout Step) {
        let former = step.index.switchings.filter { entry, content in
            !step.rules.relays.contains { $0.device == content.demand.device }
                && step.offerers(of: content.demand.device).isEmpty && step.isResponsible(for: entry.author)
        }
        step.remove(former.map(\.entry))
    }
}
