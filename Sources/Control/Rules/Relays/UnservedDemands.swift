import Duties
import Model

/// Looks after the demands that no present gateway serves. An older gateway may have the device, and gets them as
/// commands.
struct UnservedDemands: Sendable {
    private static let commandInterval = Duration.seconds(10)

    /// The time since which each demand is unserved, and the time at which it was last tried as a command.
    private var waiting: [RuleLedger.EntryID: (since: Duration, triedAt: Duration)] = [:]

    /// Tries the unserved demands as commands, and removes the obsolete ones. Returns those that have waited too long.
    mutating func serve(_ step: inout Step) -> [RuleProblem] {
        let earlier = exchange(&waiting, with: [:])
        let confirmed: Set<RuleLedger.EntryID> = Set(step.index.confirmations.map(\.content))
        var problems: [RuleProblem] = []
        for (entry, demand) in Self.newestDemands(confirmed: confirmed, step) {
            guard let obstacle: RelayObstacle = Self.obstacle(to: demand, of: entry, step) else { continue }
            if isObsolete(entry, demand, step) {
                step.remove([entry])
                continue
            }
            var times = earlier[entry.id] ?? (step.now, step.now - Self.commandInterval)
            let isConfirmed: Bool = confirmed.contains(entry.id)
            let isOverride: Bool = if case .override = entry.content { true } else { false }
            let mayBeAtOlderGateway: Bool = demand.board == nil && step.offerers(of: demand.device).isEmpty
            if mayBeAtOlderGateway, !isConfirmed, !isOverride, step.now - times.triedAt >= Self.commandInterval {
                times.triedAt = step.now
                step.directives.append(.command([demand.device, demand.isOn.onOrOff], for: entry.id))
            }
            waiting[entry.id] = times
            if step.now - times.since > RuleTiming.relayPatience, !isConfirmed || demand.maintains {
                problems.append(RuleProblem(demand.device, .relayNotFollowing(wantedOn: demand.isOn, obstacle)))
            }
        }
        return problems
    }

    /// Returns the newest open demand of each device, which supersedes the others.
    private static func newestDemands(confirmed: Set<RuleLedger.EntryID>, _ step: Step) -> [LedgerIndex.Item<Demand>] {
        let claims = step.index.claims.filter { !confirmed.contains($0.entry.id) || $0.content.maintains }
        let overrides = step.index.overrides.map { (entry: $0.entry, content: $0.content.demand) }
        return (step.index.releases + claims + overrides).sorted { $0.entry.id > $1.entry.id }
            .distinct(by: \.content.device)
    }

    /// Returns why no gateway serves the demand; `nil` if one does, or if another gateway looks after it.
    private static func obstacle(to demand: Demand, of entry: RuleLedger.Entry, _ step: Step) -> RelayObstacle? {
        let offerers: [String] = step.offerers(of: demand.device)
        if let own: Relay = step.rules.relays.first(where: { $0.device == demand.device }) {
            // A gateway that stops offers no duties, and still has its relays.
            guard !own.isShared, !offerers.isEmpty else { return nil }
            guard let board: String = demand.board else { return offerers.count > 1 ? .ambiguousName : nil }
            if offerers.contains(board) { return nil }
        } else if !offerers.isEmpty {
            return nil
        }
        return step.isResponsible(for: entry.author) ? .noGateway : nil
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
