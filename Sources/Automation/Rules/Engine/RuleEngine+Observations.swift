import Duties
import Model

// Gives an observation to the table of current values and to the rules that read it. It may come from a device, a peer
// or the ring.
extension RuleEngine {
    /// The shortest time between two readings that peers get of a series that is only watched for silence.
    private static let thinnedInterval = Duration.milliseconds(250)

    mutating func observeAndForward(_ observations: [Observation], _ step: inout Step) {
        var forwarded: [Observation] = []
        let peers = step.duties.presentPeers
        for observation in observations {
            guard let match = observe(observation, &step), !peers.isEmpty else { continue }
            if match.isThinned {
                let sentAt = thinnedAt[observation.source]
                if observation.kind == .held || sentAt.map({ observation.time - $0 < Self.thinnedInterval }) == true {
                    continue
                }
                if sentAt != nil || thinnedAt.count < Limits.series { thinnedAt[observation.source] = observation.time }
            }
            forwarded.append(observation)
        }
        for bytes in messages(.readings, of: forwarded, now: step.now) {
            step.directives += peers.map { .send(bytes, to: $0) }
        }
    }

    /// Returns the rules that read the series; `nil` if there are none.
    @discardableResult
    mutating func observe(_ observation: Observation, _ step: inout Step) -> Interests.Match? {
        let match = interests.match(observation.series, step.rules)
        if let value = observation.unendedValue, RelaySeries.isOfDevice(value, in: observation.series) {
            // It also goes to peers, one of which may switch the relay.
            step.devicesWithOwnSwitched.insert(observation.series.device)
        } else if !match.isWanted {
            return nil
        }
        let entry = step.rules.inTable(observation)
        if !observation.kind.isConfirmation || values[entry.source]?.current?.number == nil {
            derivation.inputWillChange(at: observation.time, for: match.duties, values)
        }
        var duties = match.duties
        if observation.kind == .sent, observation.actual == nil, case .number(let number) = observation.value {
            let subject =
                observation.source.board == nil ? match.name : step.rules.subject(of: observation.source)
            duties = alarms.observeCalm(observation, number: number, subject: subject, for: duties, now: step.now)
        }
        let previous = duties.isEmpty ? nil : values.lastValue(of: entry.source, named: match.name)
        values.observe(entry, named: match.name)
        if match.concernsRelays { hasNewValues = true }
        guard !duties.isEmpty else { return match }
        let change = ValueChange(previous: previous, last: values.lastValue(of: entry.source, named: match.name))
        let isCurrent =
            !observation.kind.isConfirmation || values[entry.source]?.current?.time == observation.time
        alarms.observe(observation, change, for: duties, isCurrent: isCurrent, values, &step)
        return match
    }

    /// Ends the values of a device that is gone. A series that only patterns match is forgotten, as nothing has failed.
    mutating func withdraw(_ ends: [Observation], _ step: inout Step) {
        for end in ends { observe(end, &step) }
        let named = Set(step.rules.inputs + step.rules.alarms.map(\.rule.series.pattern))
        let gone = Set(ends.map(step.rules.inTable).map(\.source))
        values.keepSeries { !gone.contains($0) || named.contains($0.series.description) }
    }

    mutating func observeHistory(_ history: [Observation], _ step: Step) {
        for reading in history {
            let match = interests.match(reading.series, step.rules)
            guard !match.duties.isEmpty else { continue }
            let previous = values.lastValue(of: reading.source, named: match.name)
            values.observeLate(reading)
            let change = ValueChange(previous: previous, last: values.lastValue(of: reading.source, named: match.name))
            alarms.observeHistory(reading, change, for: match.duties, values, step)
        }
    }

    mutating func noteOnline(_ returns: [Observation]) {
        for news in returns { values.noteOnline(news.source, at: news.time) }
    }

    mutating func noteRejected(_ rejections: [Observation], _ step: Step) {
        for rejection in rejections {
            values.reject(rejection.source, at: rejection.time)
            alarms.loseValue(of: rejection.source, at: rejection.time, step)
        }
    }

    mutating func noteGuessed(_ sleeps: [Observation]) {
        for sleep in sleeps { values.noteGuessedSleep(of: sleep.source, at: sleep.time) }
        hasNewValues = true
    }

    mutating func setKeptValues(_ kept: [Observation]) {
        for value in kept { values.keep(value) }
        if !kept.isEmpty { hasNewValues = true }
    }
}
