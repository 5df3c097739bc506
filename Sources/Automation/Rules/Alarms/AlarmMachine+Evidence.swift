import Catalogue
import Duties
import Model

// Passes all that is learned about a series to its alarms. `duties` are always those of the rules that match the
// series.
extension AlarmMachine {
    // MARK: Readings

    /// Gives a new number to the alarms for which it changes nothing, and returns the duties of the others.
    mutating func observeCalm(
        _ reading: Observation, number: Double, subject: String, for duties: [DutyID], now: Duration
    )
        -> [DutyID]
    {
        var others: [DutyID] = []
        for index in groups.indices where duties.contains(groups[index].duty) {
            if !groups[index].observeCalm(reading, number: number, subject: subject, now: now) {
                others.append(groups[index].duty)
            }
        }
        return others
    }

    /// Gives a new reading, a confirmation or the end of a value to its alarms.
    ///
    /// - Parameter isCurrent: `false` for a confirmation of a value that is no longer the current one.
    mutating func observe(
        _ reading: Observation, _ change: ValueChange, for duties: [DutyID], isCurrent: Bool, _ values: CurrentValues,
        _ step: inout Step
    ) {
        if reading.kind.isConfirmation || reading.kind == .ended { followInWindows(reading, for: duties, step) }
        if reading.kind == .ended { return loseValue(of: reading.source, at: reading.time, step) }
        for index in groups.indices where duties.contains(groups[index].duty) {
            if step.isOfRelay(reading.series), !groups[index].matches(reading.source, step) { continue }
            let isTooOld = step.now - reading.time > groups[index].rule.maximumAge
            if isTooOld, !reading.kind.isConfirmation {
                observeHistory(reading, change, for: [groups[index].duty], values, step)
            } else if let place = place(of: reading.source, in: index, step) {
                groups[index].observe(reading, change, at: place, isCurrent: isCurrent, values, &announcer, &step)
            }
        }
    }

    private mutating func followInWindows(_ news: Observation, for duties: [DutyID], _ step: Step) {
        for index in groups.indices
        where groups[index].rule.aggregate.followsTime && duties.contains(groups[index].duty) {
            guard let place = groups[index].place(of: step.rules.subject(of: news.source)) else { continue }
            groups[index].update(place) { alarm, _ in alarm.evidence.follow(news) }
        }
    }

    /// Records that a series has no usable value from this time on.
    mutating func loseValue(of source: SiteSeries, at time: Duration, _ step: Step) {
        updateAlarms(of: source, step) { alarm, rule in alarm.evidence.loseValue(at: time, by: rule) }
    }

    /// Returns the message of an active alarm with its present value; `nil` if it has none.
    func presentMessage(about key: AlarmKey, _ values: CurrentValues, _ step: Step) -> NotificationMessage? {
        guard let group = groups.first(where: { $0.duty == key.duty }),
            let alarm = group.place(of: key.subject).map({ group.alarms[$0] }), alarm.evidence.isLive,
            alarm.evidence.isViolated(group.rule, values), !alarm.evidence.hasValueEnded
        else { return nil }
        return alarm.change(to: .beyondLimit, group.rule, group.conditions, lacksInput: false, values, step)
            .message(now: step.now, wall: step.wall)
    }

    // MARK: Stored values

    /// Gives the alarms a reading that is too old to be current, or that waits for the end of its burst.
    mutating func observeHistory(
        _ reading: Observation, _ change: ValueChange, for duties: [DutyID], _ values: CurrentValues, _ step: Step
    ) {
        updateLimitAlarms(of: reading.source, for: duties, step) { alarm, rule in
            alarm.evidence.observeHistory(reading, change, by: rule, values, step)
        }
    }

    /// Gives the alarms a retained value that differs from the newest reading.
    mutating func observeRetained(_ retained: Observation, for duties: [DutyID], _ step: Step) {
        updateLimitAlarms(of: retained.source, for: duties, step) { alarm, rule in
            alarm.evidence.observeRetained(retained, by: rule, step)
        }
    }

    /// Tells the alarms which value a broker retains for the series.
    mutating func noteRetained(_ value: Value, of source: SiteSeries, _ step: Step) {
        updateAlarms(of: source, step) { alarm, rule in alarm.evidence.noteRetained(value, by: rule, step) }
    }

    /// Gives the alarms that have had no reading their current values, or else the stored ones.
    ///
    /// - Parameters:
    ///   - stored: The newest value of each series in the ring.
    ///   - startedAt: The start of this process.
    mutating func recall(_ stored: [Observation], _ values: CurrentValues, startedAt: Duration, _ step: Step) {
        let bySubject: [String: Observation] = Dictionary(stored.map { (step.rules.subject(of: $0.source), $0) }) { $1 }
        let failed = Set(step.index.faults.compactMap(\.content.failure).filter(\.isOfSensor).map(\.name))
        // A stored value waits for a live one. After a reload, a GPIO line is read again within a second.
        let earliest = max(startedAt + RuleTiming.catchUpTime, step.now + .seconds(2))
        updateAllAlarms { alarm, rule in
            guard !alarm.evidence.hasReading else { return }
            let source = alarm.evidence.source
            if var newest = bySubject[alarm.key.subject] {
                if failed.contains(source.series.description) { newest.kind = .ended }
                alarm.evidence.recall(newest, by: rule, notBefore: earliest, step)
            }
            guard let current = values[source]?.current else { return }
            if current.kind == .ended { return alarm.evidence.loseValue(at: step.now, by: rule) }
            if step.now - current.time <= rule.maximumAge { alarm.confirm(current, after: nil, by: rule, step) }
        }
    }

    /// Returns the requests for the next rule whose windows lack their stored readings; none if no rule has such.
    ///
    /// - Parameter downtime: See ``HistoryRequest/Refill/downtime``.
    mutating func nextRefills(downtime: ClosedRange<Duration>?, _ step: Step) -> [HistoryRequest] {
        for index in groups.indices where groups[index].rule.window != nil {
            let places = groups[index].alarms.indices.filter { groups[index].alarms[$0].evidence.needsRefill }
            for place in places { groups[index].update(place) { alarm, _ in alarm.evidence.needsRefill = false } }
            let rule = groups[index].rule
            guard !places.isEmpty, let span = rule.armedPartOfWindow(before: step.wall) else { continue }
            return places.map { place in
                let alarm = groups[index].alarms[place]
                let window = AlarmWindow(rule, on: alarm.evidence.source, step)
                let refill = HistoryRequest.Refill(alarm.key, rule: rule, window: window, downtime: downtime)
                return HistoryRequest(alarm.evidence.source, for: .window(refill), span: span, at: step.timestamp)
            }
        }
        return []
    }

    /// Gives a window with stored readings to its alarm, unless an edit has changed the window meanwhile.
    mutating func adopt(_ refill: HistoryRequest.Refill, _ values: CurrentValues, _ step: Step) {
        guard let index = groups.firstIndex(where: { $0.duty == refill.key.duty }),
            groups[index].rule.hasSameWindow(as: refill.rule), let place = groups[index].place(of: refill.key.subject)
        else { return }
        groups[index].update(place) { alarm, rule in alarm.evidence.adopt(refill, by: rule, values, step) }
    }

    // MARK: Gaps

    /// Pauses the holds of the series that pass the test, and lets all others go on.
    mutating func pauseHolds(where isUnreachable: (SiteSeries) -> Bool, now: Duration) {
        updateAllAlarms { alarm, rule in
            if isUnreachable(alarm.evidence.source) {
                alarm.evidence.becameUnreachable(at: now, by: rule)
            } else {
                alarm.evidence.becameReachable(at: now)
            }
        }
    }

    /// Leaves out of all silences a time in which the gateway could not listen.
    mutating func discountSilence(by time: Duration) {
        updateAllAlarms { alarm, _ in alarm.evidence.discountSilence(by: time) }
    }

    // MARK: Peers

    /// Adds the evidence of a peer.
    mutating func merge(
        _ lists: [(duty: DutyID, evidence: [EvidenceReport])], _ values: inout CurrentValues, _ step: Step
    ) {
        for (duty, evidence) in lists {
            guard let index = groups.firstIndex(where: { $0.duty == duty }) else { continue }
            for other in evidence where groups[index].matches(other.source, step) && step.rules.exists(other.source) {
                guard step.rules.isCommon(other.source), let place = place(of: other.source, in: index, step)
                else { continue }
                groups[index].update(place) { alarm, rule in
                    alarm.evidence.merge(
                        other, by: rule, &values, heardUntil: step.heardUntil(other.source), now: step.now)
                }
            }
        }
    }

    /// Forgets the missed violations of the alarms that a peer's fact set has changed, as their holder has seen them
    /// too.
    ///
    /// - Parameter earlier: The index from before the merge.
    mutating func factsMerged(from earlier: FactIndex, _ step: Step) {
        updateAllAlarms { alarm, _ in
            guard alarm.evidence.missed != nil, step.index.alarm(alarm.key) != earlier.alarm(alarm.key) else { return }
            alarm.evidence.missed = nil
        }
    }

    // MARK: Finding alarms

    private mutating func updateAllAlarms(_ change: (inout Alarm, AlarmRule) -> Void) {
        for index in groups.indices { groups[index].updateAll(change) }
    }

    /// Changes the existing alarms of a series.
    private mutating func updateAlarms(of source: SiteSeries, _ step: Step, _ change: (inout Alarm, AlarmRule) -> Void)
    {
        let subject = step.rules.subject(of: source)
        for index in groups.indices {
            if let place = groups[index].place(of: subject) { groups[index].update(place, change) }
        }
    }

    /// Changes the alarms of a series whose rules have limits, and first adds those that are new.
    private mutating func updateLimitAlarms(
        of source: SiteSeries, for duties: [DutyID], _ step: Step, _ change: (inout Alarm, AlarmRule) -> Void
    ) {
        for index in groups.indices where duties.contains(groups[index].duty) && groups[index].rule.hasThreshold {
            guard groups[index].matches(source, step), let place = place(of: source, in: index, step) else {
                continue
            }
            groups[index].update(place, change)
        }
    }
}
