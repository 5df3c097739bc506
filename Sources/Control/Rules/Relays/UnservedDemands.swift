import Duties
import Model

/// Looks after the demands that no present gateway serves. An older gateway may have the device, and gets them as
/// commands.
struct UnservedDemands: Sendable {
    private static let commandInterval = Duration.seconds(10)

    /// Since when each is unserved, and when it was last tried as a command.
    private var waiting: [RuleLedger.EntryID: (since: Duration, triedAt: Duration)] = [:]

    /// Returns the conditions.
    mutating func serve(_ step: inout Step) -> [Condition] {
        var conditions: [Condition] = []
        let confirmed = Set(step.index.confirmations.map(\.content))
        let overrides = step.index.overrides.map { (entry: $0.entry, content: $0.content.demand) }
        let open =
            step.index.releases + step.index.claims.filter { !confirmed.contains($0.entry.id) || $0.content.maintains }
            + overrides
        var unserved: [RuleLedger.EntryID: (since: Duration, triedAt: Duration)] = [:]
        var devices: Set<String> = []
        // The newest demand of a device supersedes the others.
        for (entry, demand) in open.sorted(by: { $0.entry.id > $1.entry.id })
        where devices.insert(demand.device).inserted {
            let offerers = step.offerers(of: demand.device)
            let own = step.rules.relays.first { $0.device == demand.device }
            let isAmbiguous = demand.board == nil && own?.isShared == false && offerers.count > 1
            let isAway =
                offerers.isEmpty || own?.isShared == false && demand.board.map { !offerers.contains($0) } ?? false
            guard isAmbiguous || isAway && step.isResponsible(for: entry.author), !(offerers.isEmpty && own != nil)
            else { continue }
            if isObsolete(entry, demand, step) {
                step.remove([entry])
                continue
            }
            var state = waiting[entry.id] ?? (step.now, step.now - Self.commandInterval)
            let word = demand.isOn ? "on" : "off"
            let isOpen = !confirmed.contains(entry.id) && !overrides.contains { $0.entry.id == entry.id }
            if offerers.isEmpty, demand.board == nil, isOpen, step.now - state.triedAt >= Self.commandInterval {
                state.triedAt = step.now
                step.directives.append(.command([demand.device, word], for: entry.id))
            }
            unserved[entry.id] = state
            guard step.now - state.since > RuleTiming.relayPatience, !confirmed.contains(entry.id) || demand.maintains
            else {
                continue
            }
            let cause =
                isAmbiguous ? "several boards have one of that name" : "no live gateway can switch or maintain it"
            conditions.append(
                Condition(.relayNotFollowing, demand.device, "relay \(demand.device) should be \(word), but \(cause)"))
        }
        waiting = unserved
        return conditions
    }

    /// `true` for an override whose time is over, and for a release whose device no rule names any more.
    private func isObsolete(_ entry: RuleLedger.Entry, _ demand: Demand, _ step: Step) -> Bool {
        switch entry.content {
        case .override(_, let length): step.age(of: entry) >= length + .seconds(86_400)
        case .release:
            step.age(of: entry) > RuleTiming.relayPatience
                && !step.rules.alarms.contains { $0.rule.clearCommand.first == demand.device }
        default: false
        }
    }
}
