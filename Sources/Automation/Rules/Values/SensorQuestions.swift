import Duties
import Model

/// Asks the sensors on which this gateway's relays and alarms depend, while their values are in doubt or about to
/// expire. An answer is an ordinary reading, and nothing follows from the lack of one.
struct SensorQuestions: Sendable {
    private struct Need: Sendable {
        let name: String
        let series: Series
        /// The `max_age` of each rule that needs a current value. The limits of an alarm also take an old one.
        var declaredAges: [Duration?] = []
        var relays: [Relay] = []
        var alarms: [DutyID] = []
        var since: Duration
        var askedAt: Duration?
    }

    /// A question or its answer may be lost, so it is repeated within the wait.
    private static let retryTime: Duration = .seconds(4)
    /// Derived series may be inputs of others.
    private static let depthLimit: Int = 4

    /// Sorted by name, so that the questions have a fixed order.
    private var needs: [Need] = []
    /// The number of series that patterns were compared with; `nil` after a change of the rules.
    private var knownSeries: Int?
    /// The places of the needs that time alone can make due. A pattern may add thousands of others.
    private var watched: [Int] = []
    /// The ``CurrentValues/doubtRevision`` for which those were found.
    private var watchedRevision: UInt64?

    mutating func noteNewRules() { knownSeries = nil }

    mutating func tick(_ values: CurrentValues, _ step: inout Step) {
        if exchange(&knownSeries, with: values.count) != values.count { findNeeds(values, step) }
        let now = step.now
        if exchange(&watchedRevision, with: values.doubtRevision) != values.doubtRevision {
            watched = Array(needs.indices)
        }
        watched = watched.filter { Self.mayBecomeDue(needs[$0], values, now: now) }
        for place in watched {
            let need = needs[place]
            let entry = values[need.name].first
            let halfAge = need.declaredAges.map { values.maximumAge(of: need.name, declared: $0) / 2 }.min()
            let expiry = entry?.current.flatMap { value in halfAge.map { value.time + $0 } }
            guard let doubt = values.doubt(about: entry, neededAt: need.since) ?? expiry, doubt <= now,
                need.relays.contains(where: step.switches) || need.alarms.contains(where: step.asksFor)
            else { continue }
            if let askedAt = need.askedAt {
                let isRecent = now < doubt + RuleTiming.answerTime
                let pause =
                    askedAt < doubt ? .seconds(1) : isRecent ? Self.retryTime : halfAge.map { max($0, Self.retryTime) }
                guard let pause, now - askedAt >= pause else { continue }
            }
            needs[place].askedAt = now
            step.directives.append(.askSensor(need.series))
        }
    }

    /// A value that no rule needs to be current is asked for only during the wait of each doubt.
    private static func mayBecomeDue(_ need: Need, _ values: CurrentValues, now: Duration) -> Bool {
        guard need.declaredAges.isEmpty else { return true }
        guard let doubt = values.doubt(about: values[need.name].first, neededAt: need.since) else {
            return false
        }
        return need.askedAt.map { $0 < doubt || now < doubt + RuleTiming.answerTime } ?? true
    }

    private mutating func findNeeds(_ values: CurrentValues, _ step: Step) {
        let rules = step.rules
        let earlier: [String: Need] = Dictionary(uniqueKeysWithValues: needs.map { ($0.name, $0) })
        var found: [String: Need] = [:]
        /// - Parameter rule: `nil` if it needs no current value.
        func add(
            _ name: String, of rule: (any AgeLimited)?, relays: [Relay] = [], alarms: [DutyID] = [], depth: Int = 0
        ) {
            guard let series = SiteSeries(description: name, board: nil)?.series else { return }
            if series.device == .derived {
                guard depth < Self.depthLimit,
                    let derived = rules.derived.first(where: { $0.rule.name == series.metric })?.rule
                else { return }
                for input in derived.inputs {
                    add(input, of: derived, relays: relays, alarms: alarms, depth: depth + 1)
                }
                return
            }
            let old = earlier[name]
            guard old != nil || !relays.isEmpty || rules.canAsk(series) else { return }
            var need =
                found[name] ?? Need(name: name, series: series, since: old?.since ?? step.now, askedAt: old?.askedAt)
            if let rule { need.declaredAges.append(rule.declaredAge) }
            need.relays += relays
            need.alarms += alarms
            found[name] = need
        }
        for rule in rules.controls {
            guard let series = rule.series else { continue }
            add(series, of: rule, relays: rules.relays.filter { rule.devices.contains($0.device) })
        }
        for relay in rules.relays {
            for comparison in relay.protections.comparisons {
                add(comparison.series, of: relay.protections, relays: [relay])
            }
        }
        for alarm in rules.alarms where alarm.rule.hasThreshold {
            let rule = alarm.rule
            for comparison in rule.when + rule.unless { add(comparison.series, of: rule, alarms: [alarm.duty]) }
            let names =
                rule.hasPattern ? values.heardSeries.filter(rule.matches).map(\.description) : [rule.series.pattern]
            for name in names { add(name, of: nil, alarms: [alarm.duty]) }
        }
        needs = found.values.sorted { $0.name < $1.name }
        watchedRevision = nil
    }
}

extension Step {
    /// Without a site, the series of an alarm may have different holders, so each gateway asks.
    fileprivate func asksFor(_ alarm: DutyID) -> Bool { !rules.isSite || decides(alarm) }
}
