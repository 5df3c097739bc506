import Catalogue
import Model

/// Whether the value of a series holds. Rules and displays act on nothing else.
enum ValueState {
    /// The series has had no value of known age.
    case none
    /// The sensor may still answer, and relays stay as they are. The case has the last value, if that is recent.
    case checking(Observation?)
    /// The sensor is offline, or its last value was unusable.
    case failed
    case current(Observation)
    /// The value is recent, but a change may have been missed. It can keep a relay as it is, but not switch it on.
    case uncertain(Value)
    case old
}

extension CurrentValues {
    /// Returns the state of the first row that applies.
    ///
    /// | the series | state |
    /// |---|---|
    /// | has a value older than `maximumAge` | old |
    /// | has a value that may have changed unheard | uncertain |
    /// | has a usable value since the start | current |
    /// | has a recent one from before the start | uncertain for the wait, as a queue or a peer may have a later one, and then current |
    /// | has none since the start | checking for the wait, and then none |
    /// | has a value from a broker's queue since a recent loss | uncertain |
    /// | has lost a value that is not recent | failed |
    /// | is online again, and is sent regularly | current |
    /// | has lost its value within the wait | checking |
    /// | is online again | uncertain |
    /// | has lost its value | failed |
    ///
    /// A wait counts from the first loss after a value, so a sensor that comes and goes cannot extend it.
    ///
    /// - Parameter relayFoundAt: See ``RelayKnowledge/foundOnAt(now:)``. A sensor that has gone offline with that relay
    ///   gets a wait from then, too.
    func state(of entry: Entry?, maximumAge: Duration, relayFoundAt: Duration? = nil, now: Duration) -> ValueState {
        if let current = entry?.current, current.isUsable {
            guard now - current.time <= maximumAge else { return .old }
            guard let entry, mayHaveChanged(current, entry), let value = entry.value(after: current) else {
                return .current(current)
            }
            return .uncertain(value)
        }
        let last = entry?.lastUsable.flatMap { now - $0.time <= maximumAge ? $0 : nil }
        guard let entry, let end = entry.current else {
            guard let entry, let last, let value = entry.value(after: last) else {
                return now < firstValuesDueAt ? .checking(nil) : .none
            }
            let holds = now >= firstValuesDueAt && value == last.comparedValue && !mayHaveChanged(last, entry)
            return holds ? .current(last) : .uncertain(value)
        }
        // A broker that restarts sends the wills, and may then queue the values of the sensors that are back first.
        if entry.health.loss == nil, let queued = entry.undated, queued.time > end.time,
            now - end.time <= maximumAge
        {
            return .uncertain(queued.value)
        }
        guard let last, let loss = entry.health.loss else {
            return now - end.time <= maximumAge ? .failed : .old
        }
        let isOnlyOffline = loss.rejectedAt == nil
        let isBack = isOnlyOffline && loss.isOnline
        if isBack, last.origin != .ring, !isSentOnChange(last), entry.value(after: last) == last.comparedValue {
            return .current(last)
        }
        // The inputs of a result and the relay of `switched` have had their own waits.
        let hasWait = end.series.device != .derived && end.series.metric != RelaySeries.metric
        var waitStart = hasWait ? loss.since : nil
        if isOnlyOffline, let relayFoundAt, loss.since <= relayFoundAt { waitStart = relayFoundAt }
        if let waitStart, now < waitStart + RuleTiming.answerTime { return .checking(last) }
        guard isBack, let value = entry.value(after: last) else { return .failed }
        return .uncertain(value)
    }

    private func mayHaveChanged(_ value: Observation, _ entry: Entry) -> Bool {
        if !contradictions.isEmpty, let other = contradictions[value.source], other.time > value.time {
            return true
        }
        return entry.undoubted == nil && isSentOnChange(value)
    }

    /// Nothing says whether a sensor repeats a state, so each counts as sent on change.
    private func isSentOnChange(_ value: Observation) -> Bool {
        guard case .number = value.value else { return true }
        let traits = traits(value.source)
        return traits.isSentOnChange == true || traits.habit == .onChange
    }

    /// Returns for how long a value of the series is current. The longer default of a sensor that reports seldom lasts
    /// no more than the usual time into an outage of its bridge or broker.
    ///
    /// - Parameter declared: The `max_age` of the rule.
    func maximumAge(of name: String, declared: Duration?) -> Duration {
        if let declared { return declared }
        let usual = RuleTiming.usualMaximumAge
        guard let entry = self[name].first,
            let value = entry.lastUsable ?? entry.current ?? entry.newest
        else { return usual }
        let longest = RuleTiming.maximumAge(forReportsEvery: traits(value.source).reportInterval)
        return entry.unheardSince.map { min(longest, usual + max(.zero, $0 - value.time)) } ?? longest
    }

    /// Returns since when the value is in doubt, so that its sensor should be asked; `nil` if it is not.
    ///
    /// - Parameter neededAt: Since when a rule has needed the value.
    func doubt(about entry: Entry?, neededAt: Duration) -> Duration? {
        guard let entry, let current = entry.current else { return neededAt }
        guard current.isUsable else { return entry.health.loss.map { $0.onlineAt ?? $0.since } ?? current.time }
        return entry.lostAt(after: current.time)
    }
}

extension CurrentValues.Entry {
    /// A reading from a broker's queue is later than `last`, whatever its age.
    fileprivate func value(after last: Observation) -> Value? {
        undated.flatMap { $0.time > last.time ? $0.value : nil } ?? last.comparedValue
    }
}
