import Model

/// A list of conditions, compared with the current values. An unknown condition is never true.
struct Evaluation: Sendable {
    /// A condition that is neither true nor false.
    struct Unknown: Sendable {
        let comparison: Comparison
        let problem: InputProblem

        /// `true` if the first reading may still be on its way.
        var isUnseen: Bool { if case .notSeenYet = problem { true } else { mayHaveChanged } }
        var mayHaveChanged: Bool { if case .mayHaveChanged = problem { true } else { false } }
    }

    /// The first condition that is known to be false.
    private(set) var failed: Comparison?
    /// The first condition that is neither true nor false. One whose series has been seen goes first.
    private(set) var unknown: Unknown?
    /// The first condition that is false for the newest value, which may be of unknown age, as from a broker's queue.
    private(set) var doubted: Comparison?
    /// The time of the oldest value; `nil` if there is none.
    private(set) var oldest: Duration?
    /// `true` if a condition holds only by an ``Input/Grace``.
    private(set) var usesKeptValue = false

    var isTrue: Bool { failed == nil && unknown == nil }

    /// Makes the evaluation of an empty list, which is true.
    init() {}

    /// - Parameters:
    ///   - isRunning: `false` accepts only current values.
    ///   - foundOnAt: See ``RelayKnowledge/foundOnAt(now:)``.
    init(
        _ comparisons: [Comparison], declaredAge: Duration?, for relay: Relay?, isRunning: Bool = false,
        foundOnAt: Duration? = nil,
        _ values: CurrentValues, _ step: Step
    ) {
        // Most lists are empty, and this runs several times a second for each rule.
        guard !comparisons.isEmpty else { return }
        for comparison in comparisons {
            guard let limit = comparison.threshold.value(in: step.setpoints) else {
                if let problem = comparison.threshold.problem(in: step.setpoints) { addUnknown(comparison, problem) }
                continue
            }
            let scale = comparison.scale(limit: limit)
            let input = Input(
                comparison.series, scale: scale, declaredAge: declaredAge, for: relay, foundOnAt: foundOnAt, values,
                step)
            if isRunning, input.grace?.permits({ comparison.holds($0, against: limit) }) == true {
                usesKeptValue = true
                continue
            }
            // Such a value is enough for an alarm.
            if relay == nil, case .uncertain(let value) = input.grace {
                if !comparison.holds(value, against: limit) { failed = failed ?? comparison }
                continue
            }
            switch input.content {
            case .unseen: addUnknown(comparison, .notSeenYet(series: comparison.series))
            case .unusable(let problem): addUnknown(comparison, problem)
            case .value(_, let time) where relay != nil && Self.mayBeAsleep(comparison.series, after: time, values):
                addUnknown(comparison, .mayBeAsleep(series: comparison.series))
            case .value(let value, let time):
                oldest = min(oldest ?? time, time)
                if !comparison.holds(value, against: limit) { failed = failed ?? comparison }
                let later = values[comparison.series].filter { $0.current?.time == time }.compactMap(\.newest)
                    .compactMap { newest in
                        newest.comparedValue.flatMap { scale.number(of: $0, states: values.states(of: newest.source)) }
                    }
                if later.contains(where: { !comparison.holds($0, against: limit) }) { doubted = doubted ?? comparison }
            }
        }
    }

    private static func mayBeAsleep(_ series: String, after time: Duration, _ values: CurrentValues) -> Bool {
        values[series].compactMap(\.current).contains { $0.time == time && values.guessedSleep(after: $0) != nil }
    }

    private mutating func addUnknown(_ comparison: Comparison, _ problem: InputProblem) {
        let new = Unknown(comparison: comparison, problem: problem)
        let isMoreCertain = unknown?.isUnseen == true && !new.isUnseen
        if unknown == nil || isMoreCertain { unknown = new }
    }
}
