package import Catalogue
import History
import Model

/// What a ``WindowEngine`` must know of a series.
package struct SeriesDescription: Sendable {
    package let identity: SeriesIdentity
    package let meaning: SeriesMeaning
    /// The times at which another device has taken its place, ascending.
    var handovers: [Int64] = []
    /// When its device was retired.
    var retiredAt: Int64?

    package init(_ identity: SeriesIdentity, meaning: SeriesMeaning) {
        self.identity = identity
        self.meaning = meaning
    }
}

/// Follows one series through time, and fills its row of one window after the other.
///
/// A value holds until the next reading, and at most for:
///
/// | series | time |
/// |---|---|
/// | a flag that is true, and was repeated in both hours before that of its last reading | as other regular ones |
/// | with `max_hold`, a state, or sent on change | as its ``SeriesMeaning`` says |
/// | at zero, as an idle machine reports nothing | as one that is sent on change |
/// | with readings in both hours before that of its last | twelve of their intervals, and at least an hour |
/// | any other | two days |
struct SeriesCursor: Sendable {
    /// What the cursor still needs of a summary. It has no references, so it is cheap to copy.
    private struct Consumed: Sendable {
        let start: Int64
        let end: Int64
        let time: TimeTally
        let numbers: NumberSummary
        let storer: NodeID
    }

    private static let missedIntervals: Int64 = 12
    /// With fewer in an hour, a flag may have come along with other values of its device.
    private static let regularRepeats = 4
    private static let irregularHold = 48 * Hour.length

    let description: SeriesDescription
    private let query: WindowQuery
    private let recipe: Recipe
    private var handovers: ArraySlice<Int64>
    private var counter: CounterFilter?
    /// What has arrived and is not consumed. Both are in the order of time, and do not overlap.
    private var summaries: ArraySlice<Summary> = []
    private var points: ArraySlice<Point> = []
    /// The last consumed one, which may reach beyond ``position``.
    private var current: Consumed?
    private var lastNumber: Double?
    /// The readings in the hour of ``current``, and in the two before it. The changes of a flag are not counted.
    private var counts = (now: 0, before: 0, earlier: 0)
    /// The end of what is known of the series so far.
    private(set) var holdsUntil = Int64.min
    private var position = Int64.min
    private var row: WindowRow?
    /// The time of the next reading; the greatest if there is none.
    private(set) var nextTime = Int64.max

    init(_ description: SeriesDescription, _ query: WindowQuery) {
        self.description = description
        self.query = query
        let meaning = description.meaning
        recipe = query.recipe(for: meaning)
        handovers = description.handovers[...]
        if query.choice.aggregates(for: meaning.kind).contains(.increase) {
            counter = meaning.counterKind.map { CounterFilter($0, of: meaning) }
        }
    }

    var isOpen: Bool { row != nil }
    var hasCounter: Bool { counter != nil }

    mutating func enqueue(_ summaries: [Summary], _ points: [Point]) {
        self.summaries = self.summaries.isEmpty ? summaries[...] : self.summaries + summaries
        self.points = self.points.isEmpty ? points[...] : self.points + points
        updateNextTime()
    }

    private mutating func updateNextTime() {
        nextTime = min(summaries.first?.start ?? .max, points.first?.time ?? .max)
    }

    // MARK: Windows

    /// - Parameter part: The part of the window that is within the query's range.
    mutating func open(_ window: Range<UnixTime>, part: Range<Int64>) {
        position = part.lowerBound
        row = WindowRow(
            window: window, identity: description.identity, meaning: description.meaning,
            storer: current?.storer ?? NodeID(high: 0, low: 0),
            length: min(part.upperBound, query.now) - part.lowerBound)
    }

    /// Returns the row unless it says nothing. Its `increase` is still missing.
    mutating func close(at end: Int64) -> WindowRow? {
        advance(to: end)
        return row.take().flatMap { $0.count > 0 || query.choice.fillsWindows && $0.hasValues ? $0 : nil }
    }

    mutating func complete(_ row: inout WindowRow) {
        row.increase = counter?.takeIncrease(of: row.window.lowerBound.rawValue)
        row.leap = counter?.takeLeap(of: row.window.lowerBound.rawValue)
        row.revisesFrom = counter?.revisedHour.map { UnixTime($0 * Hour.length) }
    }

    /// Consumes what begins before `end`. Without an open window, that only changes the state of the series.
    mutating func consume(until end: Int64) {
        while nextTime < end {
            if summaries.first?.start == nextTime {
                consume(summaries.removeFirst())
            } else {
                let handover = handovers.first { $0 > nextTime } ?? .max
                let limit = min(end, (Hour.of(nextTime) + 1) * Hour.length, handover, summaries.first?.start ?? .max)
                let part = points.prefix { $0.time < limit }
                consume(Summary(part, recipe, limits: query.limits))
                points = points[part.endIndex...]
            }
            updateNextTime()
        }
    }

    private mutating func consume(_ summary: Summary) {
        advance(to: summary.start)
        while let handover = handovers.first, handover <= summary.start {
            handovers.removeFirst()
            counter?.restart()
        }
        let isStart = beginsWithStart(summary)
        row?.add(summary, beginsWithStart: isStart)
        noteRhythm(of: summary)
        if summary.hasNumbers {
            count(summary)
            lastNumber = summary.closing
        }
        current = Consumed(
            start: summary.start, end: summary.end, time: summary.time, numbers: summary.totals.good,
            storer: summary.storer)
        holdsUntil = summary.holds ? max(summary.end, min(endOfHold(after: summary), query.now)) : summary.end
    }

    private func beginsWithStart(_ summary: Summary) -> Bool {
        summary.hasNumbers && summary.opening > 0 && (lastNumber ?? 1) <= 0
    }

    private mutating func count(_ summary: Summary) {
        guard counter != nil else { return }
        let hour = summary.hour
        let window = row?.window.lowerBound.rawValue
        guard !recipe.keepsLevels || summary.levels.all.isEmpty else {
            for level in summary.levels.all { counter?.add(level, hour: hour, window: window) }
            return
        }
        counter?.add(Levels.Level(value: summary.opening), hour: hour, window: window)
        let isGradual = summary.totals.good.count > 2 && summary.closing > summary.opening
        counter?.add(Levels.Level(value: summary.closing, isGradual: isGradual), hour: hour, window: window)
    }

    // MARK: Time

    private mutating func noteRhythm(of summary: Summary) {
        let starts = summary.totals.starts + (beginsWithStart(summary) ? 1 : 0)
        let count = summary.count - (description.meaning.kind == .state ? 2 * starts : 0)
        switch current.map({ summary.hour - Hour.of($0.start) }) {
        case 0: counts.now += count
        case 1: counts = (count, counts.now, counts.before)
        default: counts = (count, 0, 0)
        }
    }

    private func endOfHold(after summary: Summary) -> Int64 {
        let rhythm = Int64(min(counts.before, counts.earlier))
        let isRepeatedFlag = summary.totals.good.areFlags && summary.closing > 0 && rhythm >= Self.regularRepeats
        var length = Self.irregularHold
        if let longest = description.meaning.longestHold, description.meaning.isHoldDeclared || !isRepeatedFlag {
            length = longest.nanoseconds / 1_000_000
        } else if summary.closing == 0, description.meaning.quantity != "temperature" {
            length = SeriesMeaning.longestHoldOfChanges.nanoseconds / 1_000_000
        } else if rhythm > 0 {
            length = max(Hour.length, Self.missedIntervals * Hour.length / rhythm)
        }
        let retiredAt = description.retiredAt.flatMap { $0 >= summary.end ? $0 : nil }
        return min(summary.end + length, retiredAt ?? .max)
    }

    /// Adds the time from ``position`` on to the row: what is left of the current summary, and then its last value.
    private mutating func advance(to time: Int64) {
        guard isOpen, time > position else { return }
        defer { position = time }
        guard let summary = current else { return }
        let start = summary.start
        let end = summary.end
        if end > position {
            let share = Double(min(end, time) - max(start, position)) / Double(end - start)
            row?.time.add(summary.time, share: share)
            if share < 1 { noteSplit(summary) }
        }
        let held = min(holdsUntil, time) - max(end, position)
        guard held > 0, let value = lastNumber else { return }
        let (recipe, limits) = (recipe, query.limits)
        row?.time.hold(value, for: Double(held), recipe, limits)
        row?.noteHeld(value...value)
    }

    /// A window has only a part of an hour whose readings are gone.
    private mutating func noteSplit(_ summary: Consumed) {
        row?.isApproximate = true
        if summary.numbers.count > 0 { row?.noteHeld(summary.numbers.least...summary.numbers.greatest) }
    }
}

extension WindowRow {
    fileprivate mutating func add(_ summary: Summary, beginsWithStart: Bool) {
        if count == 0 { first = summary.first }
        last = summary.last
        totals.add(summary.totals)
        if beginsWithStart { totals.starts += 1 }
        storer = summary.storer
        isApproximate = isApproximate || summary.isApproximate
    }

    fileprivate mutating func noteHeld(_ values: ClosedRange<Double>) {
        lowestHeld = min(lowestHeld, values.lowerBound)
        highestHeld = max(highestHeld, values.upperBound)
    }
}
