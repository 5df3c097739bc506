import Model

/// Why a rule cannot use one of its inputs: a series, a limit from a bucket, or the time.
enum InputProblem: Equatable, Sendable {
    /// No gateway has had a value of the series since this one started.
    case notSeenYet(series: String)
    /// The last value is older than the rule's `max_age`.
    case silent(series: String, maximumAge: Duration)
    case noUsableValue(series: String)
    /// The rule names a state that the series does not have.
    case unknownState(series: String, name: String)
    /// The value is sent on change, and a change may have been missed.
    case mayHaveChanged(series: String)
    /// Several boards have a series of that name.
    case ambiguous(series: String)
    /// The sensor is offline, and that is only guessed to be a sleep.
    case mayBeAsleep(series: String)
    /// The series is on the network, and this board hears nothing from there.
    case noNetwork
    /// The key of a limit, as `BUCKET/KEY`, has no value.
    case limitMissing(key: String)
    case limitNotANumber(key: String)
    /// A control would have to stop before it starts.
    case limitsReversed
    /// A schedule needs the time.
    case clockNotSet

    /// The problem as a clause: `air/t has no usable value`.
    var text: String {
        switch self {
        case .notSeenYet(let series): "\(series) has not been seen yet"
        case .silent(let series, let maximumAge): "\(series) is silent for over \(maximumAge.text)"
        case .noUsableValue(let series): "\(series) has no usable value"
        case .unknownState(let series, let name): "\(series) has no state called \(name)"
        case .mayHaveChanged(let series): "\(series) may have changed unheard, and must report again"
        case .ambiguous(let series): "several boards have \(series)"
        case .mayBeAsleep(let series): "\(series) is offline; set `sleeps = true` if that sensor sleeps"
        case .noNetwork: "no peer and no sensor answers this board"
        case .limitMissing(let key): "its limit \(key) has no value"
        case .limitNotANumber(let key): "its limit \(key) is not a number"
        case .limitsReversed: "its limits are the wrong way round"
        case .clockNotSet: "the clock is not set"
        }
    }
}
