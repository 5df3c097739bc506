import Duties
import Model

// Reads the last values before a start from the ring. The copies of other gateways' logs may bring them later.
extension RuleEngine {
    mutating func read(_ ring: RingSnapshot, _ step: inout Step) {
        guard observer.isRecalling(now: step.now) else { return }
        let recalled = observer.recalled(from: ring, gateway: name, at: step.timestamp)
        alarms.watch(recalled.map(\.source).filter { !interests.match($0.series, step.rules).duties.isEmpty }, step)
        recall(from: ring, step)
    }

    /// Forgets the series that no rule reads any more. They get no updates here, so their devices would soon seem
    /// absent.
    mutating func forgetUnreadValues(_ rules: RuleSet) {
        values.keepSeries { $0.series.metric == RelaySeries.metric || interests.match($0.series, rules).isWanted }
    }

    /// Adopts the ring's last readings as inputs and totals, and lets the alarms continue from them. One that has
    /// ended since starts no relay.
    mutating func recall(from ring: RingSnapshot, _ step: Step) {
        // A clock that is behind gives all observations the same time, so only the stored times can order them.
        var ordered = ring
        ordered.latest.sort { $0.time > $1.time }
        let hasEnded: [SiteSeries: Bool] = Dictionary(ordered.latest.map { ($0.source, $0.hasEnded) }) { new, _ in new }
        for observation in observer.recalled(from: ordered, gateway: name, at: step.timestamp) {
            derivation.recall(observation, values, step)
            // A peer's news of the end may arrive after its copy of the reading.
            if hasEnded[observation.source] == true { values.dropRecalled(observation.source) }
            let match = interests.match(observation.series, step.rules)
            guard match.isWanted, values.lacks(stored: observation), step.rules.exists(observation.source) else {
                continue
            }
            derivation.inputWillChange(at: step.now, for: match.duties, values)
            values.observe(observation, named: match.name)
            values.noteUnheard(observation.source, at: step.now)
            guard observation.hasKnownAge, hasEnded[observation.source] != true else { continue }
            values.keep(observation)
            if observation.time > startedAt ?? step.now { values.observe(observation.dated, named: match.name) }
        }
        guard !step.rules.alarms.isEmpty else { return }
        let stored = observer.newestValues(in: ring, gateway: name, at: step.timestamp)
        alarms.recall(stored, values, startedAt: startedAt ?? step.now, step)
    }
}
