import Catalogue
import Model

/// A sliding window for the aggregates that follow values through time. It has 60 steps, and takes a share of the
/// oldest.
struct TimedWindow: Sendable {
    /// Times are seconds.
    private struct Step: Sendable {
        let number: Int64
        var known = 0.0
        /// The integral of the values, their time beyond the threshold, or their starts.
        var amount = 0.0
    }

    private static let stepCount = 60.0
    private static let usualHold = Duration.seconds(2 * 86_400)
    /// An unusual step of a meter waits for the next reading, unless readings are further apart than this.
    private static let longestConfirmation = 1200.0

    private let aggregate: AlarmRule.Aggregate
    private let threshold: Double
    private let length: Double
    private let longestHold: Double
    /// The time from which the window has watched the values.
    private var since: Double
    private var steps: [Step] = []
    /// The time up to which ``steps`` include the values.
    private var position: Double
    private var last: (value: Double, holdsUntil: Double)?
    private var counter: CounterFilter?
    /// The step in which a downtime has begun, until the next reading. It gets what the meter has counted meanwhile, so
    /// that this use leaves the window with the beginning of the downtime.
    private var stepOfDowntime: Int64?
    /// The time of the last reading, and its distance from the one before it.
    private var readAt = 0.0
    private var interval = 0.0

    init(_ rule: AlarmRule, meaning: SeriesMeaning, at time: Duration) {
        aggregate = rule.aggregate
        threshold = rule.aggregate == .timeOn ? 0 : rule.threshold
        length = (rule.window ?? .seconds(1)).inSeconds
        longestHold = (meaning.longestHold ?? Self.usualHold).inSeconds
        since = time.inSeconds
        position = since
        if aggregate == .increase {
            counter = CounterFilter(meaning.counterKind ?? .netCounter, of: meaning, zone: nil)
        }
    }

    private var stepLength: Double { length / Self.stepCount }

    /// - Parameter value: `nil` ends the last one.
    mutating func add(_ value: Double?, at time: Duration) {
        advance(to: time.inSeconds)
        guard let value else { return last = last.map { ($0.value, position) } }
        let place = place(of: position)
        if aggregate == .starts, let last, last.value <= 0, value > 0 { steps[place].amount += 1 }
        let credited = stepOfDowntime.take() ?? steps[place].number
        counter?.add(
            Levels.Level(value: value),
            at: CounterFilter.Place(time: Int64(position * 1000), window: credited < steps[0].number ? nil : credited))
        interval = position - readAt
        readAt = position
        last = (value, position + longestHold)
    }

    /// Leaves out a time in which no gateway has listened, unless it is shorter than a step. The window is not whole
    /// while it includes that time.
    mutating func skip(_ downtime: ClosedRange<Duration>) {
        let start = downtime.lowerBound.inSeconds
        let end = downtime.upperBound.inSeconds
        guard end - start > stepLength else { return }
        advance(to: start)
        stepOfDowntime = steps.last?.number
        position = max(position, end)
        // An average needs only half of its window, and that may be the time before.
        let watchedTime = aggregate == .average ? max(start - max(since, end - length), 0) : 0
        since = end - watchedTime
    }

    /// - Parameter bootTime: In Unix milliseconds.
    mutating func addEdits(among corrections: [Correction], bootTime: Int64) {
        counter?.addEdits(among: corrections, origin: bootTime)
    }

    /// The source has shown that the last value still holds.
    mutating func confirm(at time: Duration) {
        advance(to: time.inSeconds)
        counter?.confirm()
        if let last, last.holdsUntil > position { self.last = (last.value, position + longestHold) }
    }

    /// Returns the aggregate of the window that ends at this time; `nil` if too little is known. `isWhole` is `false`
    /// while the window has watched for less than its length. A sum may then be too small.
    mutating func result(at time: Duration) -> (value: Double, isWhole: Bool)? {
        advance(to: time.inSeconds)
        var counter = counter
        if interval <= Self.longestConfirmation { counter?.dropUnconfirmedLeap() }
        var sums = (known: 0.0, amount: 0.0)
        for step in steps {
            let share = min(1, (Double(step.number + 1) * stepLength - (position - length)) / stepLength)
            sums.known += step.known * share
            // A start is within the window or not.
            let weight = aggregate == .starts ? share.rounded(.down) : share
            sums.amount += (counter?.report(step.number).amount ?? step.amount) * weight
        }
        let isWhole = position - since >= length
        switch aggregate {
        case .average: return position - since >= length / 2 && sums.known > 0 ? (sums.amount / sums.known, true) : nil
        case .known: return (min(1, sums.known / length).rounded(digits: 9, of: 1), isWhole)
        default: return sums.known > 0 || sums.amount > 0 ? (sums.amount, isWhole) : nil
        }
    }

    private mutating func advance(to time: Double) {
        position = max(position, time - length)
        while let last, position < min(time, last.holdsUntil) {
            let place = place(of: position)
            let end = min(time, last.holdsUntil, max(Double(steps[place].number + 1) * stepLength, position.nextUp))
            steps[place].known += end - position
            steps[place].amount += amountPerSecond(of: last.value) * (end - position)
            position = end
        }
        position = max(position, time)
        while let first = steps.first, Double(first.number + 1) * stepLength <= position - length {
            _ = counter?.report(first.number)
            steps.removeFirst()
        }
    }

    private func amountPerSecond(of value: Double) -> Double {
        switch aggregate {
        case .average: value
        case .timeOn, .timeAbove: value > threshold ? 1 : 0
        case .timeBelow: value < threshold ? 1 : 0
        default: 0
        }
    }

    private mutating func place(of time: Double) -> Int {
        let number = Int64((time / stepLength + 1e-6).rounded(.down))
        if steps.last.map({ $0.number < number }) ?? true { steps.append(Step(number: number)) }
        return steps.count - 1
    }
}
