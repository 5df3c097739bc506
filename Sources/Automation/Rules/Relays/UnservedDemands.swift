import Duties
import Model

/// Looks after the demands that no present gateway serves.
struct UnservedDemands: Sendable {
    /// The time since which each demand is unserved.
    private var waiting: [FactSet.EntryID: Duration] = [:]

    /// Removes the obsolete demands, and returns those that have waited too long.
    mutating func serve(_ step: inout Step) -> [RuleProblem] {
        let earlier = exchange(&waiting, with: [:])
        let confirmed = Set(step.index.confirmations.map(\.content))
        var problems: [RuleProblem] = []
        for (entry, demand) in Self.newestDemands(confirmed: confirmed, step) {
            guard let obstacle = Self.obstacle(to: demand, of: entry, step) else { continue }
            if isObsolete(entry, demand, step) {
                step.remove([entry])
                continue
            }
            let since = earlier[entry.id] ?? step.now
            waiting[entry.id] = since
            if step.now - since > RuleTiming.relayPatience, !confirmed.contains(entry.id) || demand.maintains {
                problems.append(RuleProblem(demand.device, .relayNotFollowing(wantedOn: demand.isOn, obstacle)))
            }
        }
        return problems
    }

    /// Returns the newest open demand of each device, which supersedes the others.
    private static func newestDemands(confirmed: Set<FactSet.EntryID>, _ step: Step) -> [FactIndex.Item<Demand>] {
        let claims = step.index.claims.filter { !confirmed.contains($0.entry.id) || $0.content.maintains }
        let overrides = step.index.overrides.map { (entry: $0.entry, content: $0.content.demand) }
        return (step.index.releases + claims + overrides).sorted { $0.entry.id > $1.entry.id }
            .distinct(by: \.content.device)
    }

    /// Returns why no gateway serves the demand; `nil` if one does, or if another gateway looks after it.
    private static func obstacle(to demand: Demand, of entry: FactSet.Entry, _ step: Step) -> RelayObstacle? {
        let offerers = step.offerers(of: demand.device)
        if let own = step.rules.relays.first(where: { $0.device == demand.device }) {
            // A gateway that stops offers no duties, and still has its relays.
            guard !own.isShared, !offerers.isEmpty else { return nil }
            guard let board = demand.board else { return offerers.count > 1 ? .ambiguousName : nil }
            if offerers.contains(board) { return nil }
        } else if !offerers.isEmpty {
            return nil
        }
        return step.isResponsible(for: entry.author) ? .noGateway : nil
    }

    /// `true` for an override whose time is over, and for a release whose device no rule names any more.
    private func isObsolete(_ entry: FactSet.Entry, _ demand: Demand, _ step: Step) -> Bool {
        switch entry.content {
        case .override(_, let length): step.age(of: entry) >= length + .seconds(86_400)
        case .release:
            step.age(of: entry) > RuleTiming.relayPatience
                && !step.rules.alarms.contains { $0.rule.clearCommand.first == demand.device }
        default: false
        }
    }
}
