import Duties

// Both parts of a partition switch a shared relay, and each takes its own confirmation for the relay's state. So the ledger has
// the last switching of each part. If they disagree after the merge, nobody knows which came last, and the wanted state is sent again.
extension SiteRules {
    func switchings(of relay: Relay) -> [LedgerIndex.Item<(demand: Demand, isRelease: Bool)>] {
        index.switchings.filter { $0.content.demand.device == relay.device }
    }

    mutating func recordSwitching(of relay: Relay, to goal: RelayDrive.Goal?, isConfirmed: Bool, _ step: Step) {
        guard relay.isShared, let goal else { return }
        let demand = Demand(device: relay.device, board: nil, isOn: goal.isOn, source: goal.reason)
        let record = RuleLedger.Content.switched(demand, isRelease: goal.isRelease)
        let earlier = switchings(of: relay).map(\.entry)
        let peers = step.duties.presentPeers
        let formerPeers = relays.peersAtLastSwitching.updateValue(peers, forKey: relay.device)
        // Further attempts must not wear the card. But a peer that has left may replace the record.
        let isRecorded = formerPeers == peers && earlier.map(\.content) == [record] && earlier[0].id.origin == run
        guard isConfirmed || !isRecorded else { return }
        remove(earlier)
        add(record, step)
    }

    mutating func reconcileSwitchings(_ place: Int, _ step: Step) {
        let relay = relays.drives[place].relay
        let all = switchings(of: relay)
        if let reached = relays.drives[place].reached,
            all.contains(where: { $0.entry.id.origin != run && $0.content.demand.isOn != reached })
        {
            relays.drives[place].forgetConfirmedState()
        }
        guard all.contains(where: { $0.content.demand.isOn != all[0].content.demand.isOn }) else { return }
        remove(all.map(\.entry))
        relays.drives[place].forgetConfirmedState()
        let claims = index.claims.filter { $0.content.device == relay.device }
        unconfirm(claims)
        if claims.isEmpty, !index.releases.contains(where: { $0.content.device == relay.device }),
            let last = all.last(where: \.content.isRelease)
        {
            release(last.content.demand, step)
        }
        commit()
    }

    mutating func removeSwitchingsOfFormerRelays(_ step: Step) {
        let former = index.switchings.filter { entry, content in
            !rules.relays.contains { $0.device == content.demand.device }
                && offerers(of: content.demand.device, step).isEmpty && isResponsible(for: entry.author, step)
        }
        remove(former.map(\.entry))
    }
}
