import Catalogue
import Model

// An alarm with a limit is *blind* while a sensor that it watches has failed. It would never begin, so that is a fault.
extension Diagnosis {
    /// Returns a problem for each of these alarms that is blind.
    func blindAlarms(among armed: [AlarmRule]) -> [RuleProblem] {
        guard !armed.isEmpty else { return [] }
        let lost = lostEntries
        return armed.compactMap { rule in
            failures(blinding: rule, among: lost).first.map { RuleProblem(rule.name, .alarmLacksSensor($0)) }
        }
    }

    /// Returns a problem for each of these alarms that gets only words, such as `offline`, or values that lack its
    /// state. Other rules can use those, so the sensor has not failed.
    func alarmsWithoutNumbers(among armed: [AlarmRule]) -> [RuleProblem] {
        guard !armed.isEmpty else { return [] }
        let namesStates = armed.contains { $0.state != nil }
        let words = values.all { $0.health.loss == nil && (namesStates || $0.current?.number == nil) }
            .compactMap(\.current)
        return armed.compactMap { rule -> RuleProblem? in
            let unusable = words.filter {
                watches(rule, $0.source) && rule.number(of: $0.value, states: values.states(of: $0.source)) == nil
            }.map(\.series)
            guard let first = unusable.first else { return nil }
            let hasOtherSeries = values.hasValues { rule.matches($0) && !unusable.contains($0) }
            guard !hasOtherSeries else { return nil }
            let problem: InputProblem? = rule.state.map { .unknownState(series: first.description, name: $0) }
            return RuleProblem(
                rule.name, problem.map { .alarmLacksLimit($0) } ?? .alarmLacksNumber(series: first.description))
        }
    }

    /// Returns the series that have been quiet for too long for an alarm, and whose ``Rhythm`` only their stored
    /// readings can show.
    func quietSeries(among armed: [AlarmRule]) -> [SiteSeries] {
        guard let shortestAge = armed.filter(\.expectsSigns).map(\.maximumAge).min() else { return [] }
        return values.all { $0.health.needsStoredRhythm(after: shortestAge, now: now) }.compactMap { entry in
            guard let source = entry.newest?.source else { return nil }
            return armed.contains { watches($0, source) && mayEstimate(entry, for: $0) } ? source : nil
        }
    }

    /// The series that have lost their value, whose regular readings have stopped, or whose device is silent.
    var lostEntries: [CurrentValues.Entry] {
        values.all { entry in
            entry.health.loss != nil || entry.health.hasStopped(now: now)
                || entry.newest.map { values.silences.isSilent($0.source, underPattern: false) } == true
        }
    }

    /// Returns the failures of the sensors that the alarm watches.
    func failures(blinding rule: AlarmRule, among lost: [CurrentValues.Entry]) -> [EquipmentFailure] {
        lost.flatMap { entry -> [EquipmentFailure] in
            guard let source = entry.newest?.source, watches(rule, source) else { return [] }
            let hasFailed = hasFailed(entry, of: source, for: rule)
            let isSilent = rule.expectsSigns && values.silences.isSilent(source, underPattern: rule.hasPattern)
            guard hasFailed || isSilent else { return [] }
            // A wide pattern may include texts beside the numbers that it is meant for.
            if entry.health.hasOnlyTexts, values.hasValues(where: rule.matches) { return [] }
            return failures(of: (source.series.description, rule.maximumAge), in: [entry]).map { found in
                var failure = found
                failure.isEstimate = entry.health.loss == nil || !hasFailed
                if !hasFailed { failure.initialDuration = max(failure.initialDuration, RuleTiming.longestSilence) }
                return failure
            }
        }
    }

    /// Returns `true` if the alarm needs values of this series. An alarm on the known share or only on silence reports
    /// a failed sensor itself.
    func watches(_ rule: AlarmRule, _ source: SiteSeries) -> Bool {
        let needsValues = rule.hasThreshold && rule.aggregate != .known
        guard needsValues, rule.matches(source.series), rules.exists(source) else { return false }
        return rule.namesRelaySeries || relay(withSeries: source.series.description) == nil
    }

    private func hasFailed(_ entry: CurrentValues.Entry, of source: SiteSeries, for rule: AlarmRule) -> Bool {
        guard let loss = entry.health.loss else {
            return entry.health.hasStopped(forAtLeast: rule.maximumAge, now: now) && mayEstimate(entry, for: rule)
        }
        let isAsleep = loss.rejectedAt == nil && rules.traits(of: source).habit == .sleeps
        return !isAsleep && entry.health.isLossLasting(maximumAge: rule.maximumAge, now: now)
    }

    /// Returns `true` if nothing is declared about the pauses of the series, so that its ``Rhythm`` may report it.
    private func mayEstimate(_ entry: CurrentValues.Entry, for rule: AlarmRule) -> Bool {
        guard rule.expectsSigns, let last = entry.newest else { return false }
        guard rules.traits(of: last.source).habit == nil else { return false }
        // A battery level comes along with every change of another value, so its repetition proves no timer. An
        // alarm that names one series may watch the monitor of a battery bank, though.
        let isNamed = rule.series.pattern == last.series.description
        guard isNamed || rules.meaning(of: last.source).role != .diagnostic else { return false }
        // A later value of the device that also fits the pattern may be the same probe under a new name.
        return !values.entries(of: last.series.device, on: last.source.board).compactMap(\.newest).contains {
            rule.matches($0.series) && $0.time > last.time + CurrentValues.tolerance
        }
    }
}
