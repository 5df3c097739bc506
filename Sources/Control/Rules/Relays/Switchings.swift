import Duties

/// Both parts of a partition switch a shared relay, and each takes its own confirmation for the relay's state. So the
/// ledger has the last switching of each part. If they disagree after the merge, nobody knows which came last, and the
/// wanted state is sent again.
struct Switchings: Sendable {
    /// For each shared relay, the peers that were present when this gateway last recorded its switching.
    private var peersAtLastSwitching: [String: [String]] = [:]

    func all(of relay: Relay, _ step: Step) -> [LedgerIndex.Item<(demand: Demand, isRelease: Bool)>] {
        step.index.switchings.filter { $0.content.demand.device == relay.device }
    }

    mutating func record(_ relay: Relay, to decision: RelayDecision?, isConfirmed: Bool, _ step: inout Step) {
        guard relay.isShared, let decision else { return }
        let demand = Demand(device: relay.device, board: nil, isOn: decision.isOn, source: decision.cause.text)
        let isRelease = if case .release = decision.cause { true } else { false }
        let record = RuleLedger.Content.switched(demand, isRelease: isRelease)
        let earlier = all(of: relay, step).map(\.entry)
        let peers = step.duties.presentPeers
        let formerPeers = peersAtLastSwitching.updateValue(peers, forKey: relay.device)
        // Further attempts must not wear the card. But a peer that has left may replace the record.
        let isRecorded = formerPeers == peers && earlier.map(\.content) == [record] && earlier[0].id.origin == step.run
        guard isConfirmed || !isRecorded else { return }
        step.remove(earlier)
        step.add(record)
    }

    func reconcile(_ drive: inout RelayDrive, _ step: inout Step) {
        let relay = drive.relay
        let all = self.all(of: relay, step)
        if let reached = drive.reached,
            all.contains(where: { $0.entry.id.origin != step.run && $0.content.demand.isOn != reached })
        {
            drive.forgetConfirmedState()
        }
        guard all.contains(where: { $0.content.demand.isOn != all[0].content.demand.isOn }) else { return }
        step.remove(all.map(\.entry))
        drive.forgetConfirmedState()
        let claims = step.index.claims.filter { $0.content.device == relay.device }
        Demands.unconfirm(claims, &step)
        if claims.isEmpty, !step.index.releases.contains(where: { $0.content.device == relay.device }),
            let last = all.last(where: \.content.isRelease)
        {
            Demands.release(last.content.demand, &step)
        }
        step.ledger.commit()
    }

    func removeThoseOfFormerRelays(_ step: inout Step) {
        let former = step.index.switchings.filter { entry, content in
            !step.rules.relays.contains { $0.device == content.demand.device }
                && step.offerers(of: content.demand.device).isEmpty && step.isResponsible(for: entry.author)
        }
        step.remove(former.map(\.entry))
    }
}
