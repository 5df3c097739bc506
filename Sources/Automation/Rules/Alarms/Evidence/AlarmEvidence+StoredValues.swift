import Catalogue
import Model

// Values that no gateway has received as current ones: from the ring, from a backlog, or retained by a broker. They may
// begin an alarm once a live reading has had its time to arrive.
extension AlarmEvidence {
    /// `true` if the ring's value is on the wrong side of the limit. It has ended, has arrived too late for an alarm,
    /// or was followed by one within its `deadband`.
    func isRingOutdated(for rule: AlarmRule, _ values: CurrentValues) -> Bool {
        if isLive, hold.start == nil, !isValueUnstored { return false }
        guard rule.window == nil, rule.hasThreshold, hasReading || stored != nil,
            let ringValue = number(of: values.lastValue(of: source)?.value, by: rule)
        else { return false }
        if case .inRing = stored, ringOutdatedAt != nil { return true }
        let isHoldRunning = hold.start != nil && !hasValueEnded
        return rule.isViolated(by: ringValue, isActive: false) != isHoldRunning
    }

    /// Gets the newest value of the ring, which counts until there is a better one.
    ///
    /// - Parameter earliest: The first time at which it may begin an alarm.
    mutating func recall(_ newest: Observation, by rule: AlarmRule, notBefore earliest: Duration, _ step: Step) {
        if hasReading { return }
        switch stored {
        case .history, .retained: return
        case .inRing, nil: break
        }
        // The sensor has sent after the silence was saved.
        if let savedAt = silenceSavedAt, newest.hasKnownAge,
            newest.time > step.timestamp.sinceBoot(at: savedAt)
        {
            heardAt = step.now
            silenceSavedAt = nil
        }
        if stored == nil { catchesUpUntil = earliest }
        source = newest.source
        stored = .inRing(hasKnownAge: newest.hasKnownAge)
        guard let number = number(of: newest.unendedValue, by: rule) else {
            return loseValue(at: max(step.now, heardAt), by: rule)
        }
        guard rule.window == nil else { return }
        if let ringOutdatedAt, newest.time < step.timestamp.sinceBoot(at: ringOutdatedAt) { return }
        ringOutdatedAt = nil
        adopt(number, measuredAt: newest.hasKnownAge ? newest.time : step.now, by: rule, step)
    }

    /// Records that the ring's value is outdated if a broker retains one within the limits. The age of a retained value
    /// is unknown, so it changes nothing once there is a later reading.
    mutating func noteRetained(_ retained: Value, by rule: AlarmRule, _ step: Step) {
        guard case .inRing = stored, rule.window == nil, hold.start != nil,
            let number = number(of: retained, by: rule),
            !rule.isViolated(by: number, isActive: false)
        else { return }
        ringOutdatedAt = step.timestamp.wall
        comparesValue = false
        stopHold()
    }

    /// Gets a retained value that differs from the newest reading. It can start a hold, but stops none.
    mutating func observeRetained(_ retained: Observation, by rule: AlarmRule, _ step: Step) {
        guard rule.window == nil, hold.start == nil, let number = number(of: retained.value, by: rule),
            rule.isViolated(by: number, isActive: false)
        else { return }
        stored = .retained
        hasValueEnded = false
        catchesUpUntil = step.now + RuleTiming.catchUpTime
        hold.endGap(at: step.now)
        adopt(number, measuredAt: retained.time, by: rule, step)
    }

    /// Gets a reading that is too old to be current, or that waits for the end of its burst. It starts and stops a
    /// hold. ``Backlog`` reports a violation without a hold.
    mutating func observeHistory(
        _ reading: Observation, _ change: ValueChange, by rule: AlarmRule, _ values: CurrentValues, _ step: Step
    ) {
        guard rule.window == nil, let number = number(of: reading.unendedValue, by: rule),
            change.last?.time == reading.time, !comparesValue || change.previous?.time != reading.time
        else { return }
        if case .retained = stored, reading.time <= values.contradictions[source]?.time ?? .zero { return }
        stored = .history
        hasValueEnded = false
        catchesUpUntil = step.now + RuleTiming.catchUpTime
        hold.endGap(at: step.now)
        if rule.hold == .zero, hold.start == nil {
            comparesValue = true
        } else {
            adopt(number, measuredAt: reading.time, by: rule, step)
        }
    }

    /// Compares a stored value with the limits. Its hold begins now.
    private mutating func adopt(_ number: Double, measuredAt: Duration, by rule: AlarmRule, _ step: Step) {
        comparesValue = true
        if rule.isViolated(by: number, isActive: false) {
            beginHold(at: step.now, measuredAt: measuredAt, by: rule, step)
        } else {
            stopHold()
        }
    }

    /// Replaces the window by one with the stored readings, and adds a live reading that is later than these.
    mutating func adopt(_ refill: HistoryRequest.Refill, by rule: AlarmRule, _ values: CurrentValues, _ step: Step) {
        guard let last = refill.lastReadingAt else { return }
        var refill = refill
        if window != nil, heardAt > last + CurrentValues.tolerance {
            refill.add(number(of: values.lastValue(of: source)?.value, by: rule), at: heardAt)
        }
        // The ring does not have the time of that end.
        if hasValueEnded { refill.window.add(nil, at: last) }
        refill.skipDowntime(before: step.now)
        window = refill.window
        followCorrections(step)
        if !hasReading { stored = .inRing(hasKnownAge: true) }
        // A result changes only with a reading, and not because earlier readings have left the window.
        guard isLive || savedHold != nil, let number = refill.window.result else { return }
        result = Compared(number: number, time: hasReading ? heardAt : last)
        adopt(number, measuredAt: step.now, by: rule, step)
    }
}
