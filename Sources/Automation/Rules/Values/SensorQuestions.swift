import Model

/// Asks the sensors on which this gateway's relays depend, while their values are in doubt or about to expire. An
/// answer is an ordinary reading, and nothing follows from the lack of one.
struct SensorQuestions: Sendable {
    private struct Need: Sendable {
        let source: SiteSeries
        var maximumAge: Duration
        var relays: [Relay] = []
        var since: Duration
        var askedAt: Duration?
    }

    /// A question or its answer may be lost, so it is repeated within the wait.
    private static let retryTime: Duration = .seconds(4)
    /// Derived series may be inputs of others.
    private static let depthLimit: Int = 4

    /// The series on which relays depend, sorted by name so that the questions have a fixed order.
    private var needs: [Need] = []

    mutating func setRules(_ rules: RuleSet, now: Duration) {
        let earlier: [SiteSeries: Need] = Dictionary(uniqueKeysWithValues: needs.map { ($0.source, $0) })
        var found: [String: Need] = [:]
        func add(_ name: String, maximumAge: Duration, for relays: [Relay], depth: Int = 0) {
            guard let source = SiteSeries(description: name, board: nil) else { return }
            if source.series.device == .derived {
                guard depth < Self.depthLimit,
                    let rule: DerivedSeries = rules.derived.first(where: { $0.rule.name == source.series.metric })?.rule
                else { return }
                for input in rule.inputs { add(input, maximumAge: rule.maximumAge, for: relays, depth: depth + 1) }
                return
            }
            let old: Need? = earlier[source]
            var need: Need =
                found[name]
                ?? Need(source: source, maximumAge: maximumAge, since: old?.since ?? now, askedAt: old?.askedAt)
            need.maximumAge = min(need.maximumAge, maximumAge)
            need.relays += relays
            found[name] = need
        }
        for rule in rules.controls {
            guard let series: String = rule.series else { continue }
            add(series, maximumAge: rule.maximumAge, for: rules.relays.filter { rule.devices.contains($0.device) })
        }
        for relay in rules.relays {
            for comparison in relay.protections.comparisons {
                add(comparison.series, maximumAge: relay.protections.maximumAge, for: [relay])
            }
        }
        needs = found.sorted { $0.key < $1.key }.map(\.value)
    }

    mutating func tick(_ values: CurrentValues, _ step: inout Step) {
        let now: Duration = step.now
        for (place, need) in needs.enumerated() where need.relays.contains(where: step.switches) {
            let entry: CurrentValues.Entry? = values[need.source.series.description].first
            guard let doubt = values.doubt(about: entry, maximumAge: need.maximumAge, neededAt: need.since, now: now)
            else { continue }
            if let askedAt: Duration = need.askedAt {
                let isRecent: Bool = now < doubt + RuleTiming.answerTime
                let pause: Duration =
                    askedAt < doubt ? .seconds(1) : isRecent ? Self.retryTime : max(need.maximumAge / 2, Self.retryTime)
                if now - askedAt < pause { continue }
            }
            needs[place].askedAt = now
            step.directives.append(.askSensor(need.source.series))
        }
    }
}
