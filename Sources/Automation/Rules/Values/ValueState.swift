import Model

/// Whether the value of a series holds. Controls, protections and derived series act on nothing else.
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
    /// | has a usable value since the start | current, or old after `maximumAge` |
    /// | has only a recent one from before the start | uncertain |
    /// | has none since the start | checking for the wait, and then none |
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
        if let current: Observation = entry?.current, current.isUsable {
            return now - current.time <= maximumAge ? .current(current) : .old
        }
        let last: Observation? = entry?.lastUsable.flatMap { now - $0.time <= maximumAge ? $0 : nil }
        guard let entry, let end: Observation = entry.current else {
            guard let value: Value = last.flatMap({ entry?.value(after: $0) }) else {
                return now < firstValuesDueAt ? .checking(nil) : .none
            }
            return .uncertain(value)
        }
        guard let last, let loss: SeriesHealth.Loss = entry.health.loss else {
            return now - end.time <= maximumAge ? .failed : .old
        }
        let isOnlyOffline: Bool = loss.rejectedAt == nil
        let isBack: Bool = isOnlyOffline && loss.isOnline
        if isBack, last.origin != .ring, !isSentOnChange(last), entry.value(after: last) == last.comparedValue {
            return .current(last)
        }
        // The inputs of a result and the relay of `switched` have had their own waits.
        let hasWait: Bool = end.series.device != .derived && end.series.metric != RelaySeries.metric
        var waitStart: Duration? = hasWait ? loss.since : nil
        if isOnlyOffline, let relayFoundAt, loss.since <= relayFoundAt { waitStart = relayFoundAt }
        if let waitStart, now < waitStart + RuleTiming.answerTime { return .checking(last) }
        guard isBack, let value: Value = entry.value(after: last) else { return .failed }
        return .uncertain(value)
    }

    /// Returns since when the sensor should be asked for its value; `nil` if there is no need.
    ///
    /// - Parameter neededAt: Since when a rule has needed the value.
    func doubt(about entry: Entry?, maximumAge: Duration, neededAt: Duration, now: Duration) -> Duration? {
        guard let entry, let current: Observation = entry.current else { return neededAt }
        guard current.isUsable else { return entry.health.loss.map { $0.onlineAt ?? $0.since } ?? current.time }
        if let lostAt: Duration = entry.doubtedAt, lostAt > current.time, isSentOnChange(current) { return lostAt }
        let halfAge: Duration = current.time + maximumAge / 2
        return halfAge <= now ? halfAge : nil
    }
}

extension CurrentValues.Entry {
    /// A reading from a broker's queue is later than `last`, whatever its age.
    fileprivate func value(after last: Observation) -> Value? {
        undated.flatMap { $0.time > last.time ? $0.value : nil } ?? last.comparedValue
    }
}
