import Catalogue
import History
import Model

/// Follows one series through time, and fills its row of one window after the other.
///
/// A value holds until the next reading, and at most as long as its ``Rhythm`` says. The rise of a counter belongs to
/// the moment before its reading, so a reading at midnight closes the earlier day.
///
/// It opens only windows that have input or get a row, so the number of empty windows in a range costs nothing.
struct SeriesCursor: Sendable {
    /// What the cursor still needs of a summary. It has no references, so it is cheap to copy.
    private struct Consumed: Sendable {
        let start: Int64
        let end: Int64
        let time: TimeTally
        let numbers: NumberSummary
        let storer: NodeID
    }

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
    private var lastNumberTime = Int64.min
    private var rhythm: Rhythm
    /// The end of what is known of the series so far.
    private var holdsUntil = Int64.min
    /// While a correction leaves a counter's readings out, it has rows without use. They replace uploaded ones.
    private var leftOutUntil = Int64.min
    private var position = Int64.min
    /// That of the window which is open.
    private var row: WindowRow?
    /// Reading it from the row would copy the row.
    private var openWindowStart: Int64?
    /// The rows of closed windows, which still lack their `increase`.
    private var closed: ArraySlice<WindowRow> = []
    private(set) var closedUntil: Int64
    /// The start of the window that ends at ``closedUntil``.
    private var lastClosedWindow: Int64?
    /// The time of the next reading; the greatest if there is none.
    private var nextTime = Int64.max
    private let fillsWindows: Bool
    /// A window is complete when all input before its end plus this has arrived, as a reading at its end may count.
    private let margin: Int64
    let hasCounter: Bool

    init(_ description: SeriesDescription, _ query: WindowQuery) {
        self.description = description
        self.query = query
        let meaning = description.meaning
        recipe = query.recipe(for: meaning)
        handovers = description.handovers[...]
        rhythm = Rhythm(meaning)
        closedUntil = query.range.lowerBound
        fillsWindows = query.choice.fillsWindows
        margin = query.choice.mayCount ? 1 : 0
        hasCounter = recipe.keepsLevels
        guard hasCounter, let kind = meaning.counterKind else { return }
        counter = CounterFilter(kind, of: meaning, corrections: description.corrections, zone: description.zone)
    }

    var rowCount: Int { closed.count }
    var firstWindow: Range<UnixTime>? { closed.isEmpty ? nil : closed[closed.startIndex].window }

    mutating func enqueue(_ summaries: [Summary], _ points: [Point]) {
        self.summaries = self.summaries.isEmpty ? summaries[...] : self.summaries + summaries
        self.points = self.points.isEmpty ? points[...] : self.points + points
        updateNextTime()
    }

    private mutating func updateNextTime() {
        nextTime = min(nextSummaryTime, points.isEmpty ? .max : points[points.startIndex].time)
    }

    private var nextSummaryTime: Int64 { summaries.isEmpty ? .max : summaries[summaries.startIndex].start }

    // MARK: Windows

    /// Closes the next window in which the series has anything. Returns `false` if that needs input from `horizon` on.
    mutating func closeWindow(knowing horizon: Int64) -> Bool {
        if row == nil { openWindow(before: horizon) }
        guard let window = row?.window else {
            if horizon > query.range.upperBound { closeRange() }
            consume(until: horizon)
            return false
        }
        let end = min(window.upperBound.rawValue, query.range.upperBound)
        consume(until: end)
        guard end + margin <= horizon else { return false }
        advance(to: end)
        if isCounting, nextTime == end || fillsWindows && leftOutUntil > window.lowerBound.rawValue {
            row?.hasUse = true
        }
        if let row = row.take(), row.count > 0 || row.hasUse || fillsWindows && row.hasValues { closed.append(row) }
        closedUntil = end
        lastClosedWindow = openWindowStart.take()
        return true
    }

    private var isCounting: Bool { hasCounter && lastNumber != nil }

    /// Skips the empty rest of the range. A counter still needs the readings after it, but their values must not hold
    /// in earlier windows.
    private mutating func closeRange() {
        guard closedUntil < query.range.upperBound else { return }
        closedUntil = query.range.upperBound
        lastClosedWindow = nil
    }

    /// The first time from ``closedUntil`` on that has a row without further input; the greatest if there is none.
    private var nextHeldTime: Int64 {
        guard fillsWindows, let current else { return .max }
        if isCounting, leftOutUntil > closedUntil { return closedUntil }
        // Strings and `bad` readings leave the time within their summary unknown.
        let start = current.time.known > 0 ? closedUntil : max(closedUntil, current.end)
        return start < holdsUntil ? start : .max
    }

    private mutating func openWindow(before horizon: Int64) {
        consume(until: closedUntil)
        let nextEvent = isCounting ? nextTime - 1 : nextTime
        let time = min(nextHeldTime, max(closedUntil, nextEvent))
        guard time < min(horizon, query.range.upperBound) else { return }
        let window = query.windows.window(of: UnixTime(time))
        position = max(window.lowerBound.rawValue, closedUntil)
        openWindowStart = window.lowerBound.rawValue
        row = WindowRow(
            window: window, identity: description.identity, meaning: description.meaning,
            storer: current?.storer ?? NodeID(high: 0, low: 0),
            length: min(window.upperBound.rawValue, query.range.upperBound, query.now) - position)
    }

    mutating func removeFirstRow() -> WindowRow {
        var row = closed.removeFirst()
        // A slice keeps the elements that were removed from it.
        if closed.startIndex > closed.count / 4 { closed = Array(closed)[...] }
        guard let use = counter?.report(row.window.lowerBound.rawValue) else { return row }
        row.increase = use.amount
        row.account = use.account
        row.doubts = use.doubts
        row.revisesFrom = counter?.revisedHour.map { UnixTime($0 * Hour.length) }
        return row
    }

    // MARK: Readings

    /// Consumes what begins before `end`. Without an open window, that only changes the state of the series.
    private mutating func consume(until end: Int64) {
        while nextTime < end {
            if nextSummaryTime == nextTime {
                consumeSummaries(until: min(end, points.isEmpty ? .max : points[points.startIndex].time + 1))
            } else {
                let handover = handovers.first { $0 > nextTime } ?? .max
                let limit = min(end, (Hour.of(nextTime) + 1) * Hour.length, handover, nextSummaryTime)
                let part = points.prefix { $0.time < limit }
                consume(Summary(part, recipe, limits: query.limits))
                points = points[part.endIndex...]
            }
            updateNextTime()
        }
        // The hours before the range may be most of a page, and a slice would keep them.
        if summaries.startIndex > summaries.count { summaries = Array(summaries)[...] }
        if points.isEmpty { points = [] }
    }

    /// It reads them in place, as copying a summary costs as much as using it.
    private mutating func consumeSummaries(until end: Int64) {
        let all = summaries
        var count = 0
        all.withUnsafeBufferPointer { rows in
            while count < rows.count, rows[count].start < end {
                consume(rows[count])
                count += 1
            }
        }
        summaries.removeFirst(count)
    }

    private mutating func consume(_ summary: Summary) {
        advance(to: summary.start)
        while let handover = handovers.first, handover <= summary.start {
            handovers.removeFirst()
            counter?.restart()
        }
        let isStart = summary.hasNumbers && summary.opening > 0 && (lastNumber ?? 1) <= 0
        row?.add(summary, beginsWithStart: isStart)
        // The changes of a flag say nothing about its rhythm.
        let changes = description.meaning.kind == .state ? 2 * (summary.totals.starts + (isStart ? 1 : 0)) : 0
        rhythm.add(count: summary.count - changes, from: summary.start, to: summary.end)
        if summary.hasNumbers {
            if hasCounter { count(summary) }
            lastNumber = summary.closing
            lastNumberTime = summary.end
        }
        current = Consumed(
            start: summary.start, end: summary.end, time: summary.time, numbers: summary.totals.good,
            storer: summary.storer)
        holdsUntil = summary.end
        if summary.holds {
            var end = min(
                summary.end + rhythm.hold(of: summary.closing, isFlag: summary.totals.good.areFlags), query.now)
            if let retiredAt = description.retiredAt, retiredAt >= summary.end { end = min(end, retiredAt) }
            holdsUntil = max(holdsUntil, end)
        }
        if !description.corrections.isEmpty { endHoldAtCorrection(after: summary.end) }
    }

    private mutating func count(_ summary: Summary) {
        let window = openWindowStart
        let firstWindow = summary.start == closedUntil ? lastClosedWindow : window
        var first = CounterFilter.Place(time: summary.start, window: firstWindow)
        if lastNumber != nil, summary.start > holdsUntil,
            lastNumberTime < max(firstWindow ?? .min, query.range.lowerBound)
        {
            first.gapStart = lastNumberTime
        }
        let levels = summary.levels
        let origin = levels.all.first?.origin ?? .live
        counter?.add(Levels.Level(value: summary.opening, origin: origin), at: first)
        guard summary.count > 1 else { return }
        // A reading may have been sent again with another value.
        let later = summary.end == summary.start ? first : CounterFilter.Place(time: summary.start + 1, window: window)
        if levels.all.count < 2 { counter?.add(Levels.Level(value: summary.closing, origin: origin), at: later) }
        for index in levels.all.indices.dropFirst() {
            var level = levels.all[index]
            level.isGradual = level.isGradual && levels.isEven(before: index, readings: summary.count)
            counter?.add(level, at: later)
        }
    }

    // MARK: Time

    /// Nothing is known of a time whose readings are left out.
    private mutating func endHoldAtCorrection(after time: Int64) {
        let reach = max(holdsUntil, time + Hour.length)
        for correction in description.corrections
        where correction.action == .leaveOut && (time...reach).contains(correction.times.lowerBound) {
            holdsUntil = min(holdsUntil, correction.times.lowerBound)
            if hasCounter {
                leftOutUntil = max(leftOutUntil, min(correction.times.upperBound + Hour.length, query.now))
            }
        }
    }

    /// Adds the time from ``position`` on to the row: what is left of the current summary, and then its last value.
    private mutating func advance(to time: Int64) {
        guard openWindowStart != nil, time > position else { return }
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
        if summary.hasUsableValues {
            let ends = summary.usableEnds
            if totals.good.count + totals.texts == 0 { first = ends.first }
            last = ends.last
        }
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
