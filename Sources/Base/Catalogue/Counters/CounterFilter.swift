package import Model

/// Finds how much a counter, a net meter or a daily total has counted, and credits each amount to a window.
///
/// A change is judged by the time that it took, by the meter's history, and by whether it lasts. A step like the one
/// before it is use. ``CounterStep`` judges any other when the next value is known. If the counter later returns to
/// where it was, all values in between were misreadings, and their use is taken back.
///
/// Invariant: it uses only values and whole hours, so ``Levels`` give the same result as the readings.
package struct CounterFilter: Sendable {
    /// When a value was read.
    package struct Place: Sendable {
        /// In milliseconds. It may be any time in the hour of the reading. The last moment of an hour is its end.
        let time: Int64
        let hour: Int64
        /// The window that gets the step to this value; `nil` outside of the query's range.
        let window: Int64?
        /// The time of the previous reading, if that is before the window and a gap follows it.
        package var gapStart: Int64?

        package init(time: Int64, window: Int64?) {
            self.time = time
            self.window = window
            hour = (time - 1).flooredDivision(by: CounterFilter.hourLength)
        }
    }

    /// In hours. A value that has lasted longer is no misreading.
    package static let horizon: Int64 = 7 * 24
    private static let hourLength: Int64 = 3_600_000
    private static let departureLimit = 32

    private let kind: SeriesKind
    private let rollover: Double?
    private let isZeroReset: Bool
    private let burstRate: Double?
    /// Set if the name of the series says that it begins again each day.
    private let dailyZone: TimeZoneRules?
    private let unit: String?
    /// The hours of the owner's corrections.
    private let exchanges: [ClosedRange<Int64>]
    private let countedLeaps: [ClosedRange<Int64>]

    private var history: MeterHistory
    private var credits = UseCredits()
    private var accepted: CounterMark?
    /// The newest value, which waits for the next one.
    private var candidate: CounterMark?
    /// See ``CounterStep/lastRate``.
    private var lastRate = 0.0
    /// `true` if the last use has brought the total closer to zero.
    private var isNearingZero: Bool = false
    private var totalBeforeReset: Double?
    private var departures: [Departure] = []
    private var markCount = 0
    private var rowOfLastLeap = 0
    /// The largest step so far of each exchange.
    private var exchangeSteps: [ClosedRange<Int64>: (size: Double, section: Int)] = [:]
    private var edits = PendingEdits()
    /// From a stale value that would have lowered the counter until the next live one, the lowest value.
    private var lowestSkipped: Double?
    /// The hour of the first value that has a window.
    private var entryHour: Int64?
    /// The first hour whose use the values from the first window on may have changed; `nil` if they rise evenly.
    package private(set) var revisedHour: Int64?

    /// - Parameter zone: That of the site; `nil` if the times are not Unix times.
    package init(
        _ kind: SeriesKind, of meaning: SeriesMeaning, corrections: [Correction] = [], zone: TimeZoneRules?
    ) {
        self.kind = kind
        rollover = meaning.rollover
        isZeroReset = meaning.isZeroReset
        burstRate = Allowance.burstRate(in: meaning.unit)
        dailyZone = meaning.isDaily ? zone : nil
        exchanges = corrections.filter { $0.action == .exchange && $0.edit == nil }.map { Self.hours(of: $0.times) }
        countedLeaps = corrections.filter { $0.action == .count }.map { Self.hours(of: $0.times) }
        history = MeterHistory(kind, burstRate: burstRate)
        unit = meaning.unit
        addEdits(among: corrections, origin: 0)
    }

    private static func hours(of times: Range<Int64>) -> ClosedRange<Int64> {
        (times.lowerBound - 1).flooredDivision(by: hourLength)...(times.upperBound - 1).flooredDivision(by: hourLength)
    }

    // MARK: Input

    /// Adds the edits that it lacks. They apply to the newest value, and to later ones.
    ///
    /// - Parameter origin: The Unix time at which the times of ``Place`` begin.
    package mutating func addEdits(among corrections: [Correction], origin: Int64) {
        for correction in corrections {
            guard var edit = correction.edit else { continue }
            if edit.unit != nil, let conversion = UnitConversion(from: edit.unit, to: unit) {
                edit.addend = conversion(edit.addend)
                edit.origin = edit.origin.map { conversion($0) }
            }
            let times = correction.times.lowerBound - origin..<correction.times.upperBound - origin
            edits.add(edit, id: correction.id, in: Self.hours(of: times))
        }
    }

    package mutating func add(_ level: Levels.Level, at place: Place) {
        guard level.value >= 0 || kind == .netCounter else { return }
        let previous = candidate ?? accepted
        let isStale = level.origin == .stale && kind != .netCounter
        if isStale, lowestSkipped != nil || level.value < previous?.value ?? 0 {
            return lowestSkipped = min(lowestSkipped ?? level.value, level.value)
        }
        // A live value confirms the fall, so the meter has counted up from the lowest one.
        if let lowest = lowestSkipped.take(), lowest <= level.value, level.value < previous?.value ?? 0 {
            add(Levels.Level(value: lowest), at: place)
            return add(Levels.Level(value: level.value, isGradual: true), at: place)
        }
        if let mark = candidate, place.hour - mark.firstHour > Self.horizon { judgeCandidate() }
        if place.window != nil, entryHour == nil { entryHour = place.hour }
        history.add(level.value, hour: place.hour)
        // A stale value does not show that time has passed.
        var next = CounterMark(
            level: level, place: place, row: history.position,
            lastHour: isStale ? previous?.lastHour ?? place.hour : place.hour, changedHour: place.hour)
        if let previous, previous.value == next.value, next.value > 0 { next.changedHour = previous.changedHour }
        guard let mark = candidate else { return candidate = next }
        if level.value == mark.value, !isReset(between: mark, and: next) {
            candidate?.lastHour = next.lastHour
            candidate?.isRepeated = true
            if !mark.hasLasted, let accepted, !isSteady(mark, after: accepted) { noteRevision(from: mark.firstHour) }
            return
        }
        // The fall of an input says nothing about the value before it.
        judge(mark, next: level.origin == .fallOfInput ? nil : next)
        candidate = next
    }

    /// The last value still holds.
    package mutating func confirm() { candidate?.isRepeated = true }

    /// Forgets the last value if it may be a spike. That is for those who cannot take back a result.
    package mutating func dropUnconfirmedLeap() {
        guard let mark = candidate, let last = accepted, !mark.isRepeated, !isSteady(mark, after: last) else { return }
        let allowance = allowance(from: last, to: mark)
        let isSuspect = allowance.isKnown ? (mark.value - last.value).magnitude > allowance.unusual : kind == .counter
        if isSuspect { candidate = nil }
    }

    /// Another meter begins.
    package mutating func restart() {
        judgeCandidate()
        accepted = nil
        departures = []
    }

    /// Returns the use of a window, which later values no longer change. Call it in the order of the windows.
    package mutating func report(_ window: Int64) -> WindowUse {
        if candidate?.place.window == window { judgeCandidate() }
        return credits.report(window)
    }

    // MARK: Steps

    private mutating func judgeCandidate() { if let mark = candidate.take() { judge(mark, next: nil) } }

    private mutating func judge(_ mark: CounterMark, next: CounterMark?) {
        markCount += 1
        guard var last = accepted else { return credit(0, to: mark) }
        if let dial = edits.take(from: last, to: mark) {
            credits.credit(0, from: last.value, to: dial, in: mark.place.window)
            noteRevision(from: mark.firstHour)
            last.level.value = dial
            accepted = last
            departures = []
        }
        // An edited dial says nothing about the value before it.
        let next = next.flatMap { edits.explainStep(from: mark, to: $0) ? nil : $0 }
        guard !exchanges.isEmpty, !mark.level.isGradual,
            let period = exchanges.first(where: { $0.lowerBound <= mark.firstHour && $0.upperBound >= last.lastHour })
        else { return judge(mark, after: last, next: next) }
        let rate = lastRate
        let section = credits.beginSection()
        judge(mark, after: last, next: next, isExchange: true)
        _ = credits.beginSection()
        let size = (mark.value - last.value).magnitude
        guard accepted?.value == mark.value, size > exchangeSteps[period]?.size ?? 0 else { return }
        // The owner knows the time only roughly, so the largest step of the period is the exchange.
        if let smaller = exchangeSteps.updateValue((size, section), forKey: period) {
            credits.voidSections.remove(smaller.section)
        }
        credits.voidSections.insert(section)
        lastRate = rate
        departures = []
    }

    private mutating func judge(
        _ mark: CounterMark, after last: CounterMark, next: CounterMark?, isExchange: Bool = false
    ) {
        let isTurning = kind != .netCounter && next.map { $0.value < mark.value && mark.value != last.value } == true
        if !isTurning, !departures.contains(where: { $0.mayEnd(from: last, to: mark) }), isSteady(mark, after: last) {
            return count(mark.value - last.value, to: mark, after: last)
        }
        let dips = kind == .netCounter ? [] : departures.filter { $0.mayJumpBack(from: last, to: mark) }
        let step = CounterStep(
            kind: kind, rollover: rollover, last: last, mark: mark, next: next, lastRate: lastRate,
            allowance: allowance(from: last, to: mark), totalBeforeDip: dips.map(\.origin.value).min(),
            isZeroReset: isZeroReset,
            resetTime: resetTime(before: mark), totalBeforeReset: totalBeforeReset)
        let verdict = step.verdict
        let departure = isExchange ? nil : departure(endedBy: step)
        noteRevision(from: departure.map { departures[$0].first.firstHour } ?? mark.firstHour)
        if let departure { return takeBack(from: departure, step) }
        switch verdict {
        case .ignored(let doubt):
            credits.credit(0, from: last.value, to: last.value, in: mark.place.window)
            note(doubt, step.size, at: mark)
            // The use during the misreading goes to the window of the next value.
            if let doubt, next?.place.window != mark.place.window {
                credits.note(mark.doubt(doubt, step.size), in: next?.place.window)
            }
            return
        case .restarted(let doubt):
            if last.value > 0 { totalBeforeReset = last.value }
            departures = []
            credit(mark.value, to: mark)
            note(doubt, step.size, at: mark)
        case .counted(var amount, let doubt):
            // Misreadings may have hidden a daily reset, and have counted a part of the new total.
            if kind == .resettingCounter, doubt == .reset, let leap = departures.last, leap.ownUse == 0,
                leap.first.value > leap.origin.value
            {
                amount = max(amount - leap.laterUse, 0)
            }
            if !isExchange { depart(by: step, use: amount) }
            count(amount, to: mark, after: last)
            note(doubt, step.size, at: mark)
        case .leap where countedLeaps.contains { $0.contains(mark.firstHour) }:
            credit(step.size > 0 || kind == .netCounter ? step.size : mark.value, to: mark)
        case .leap:
            if !isExchange { depart(by: step, use: 0) }
            rowOfLastLeap = mark.row
            credit(0, to: mark)
            note(.leap, step.size, at: mark)
        }
        if !isExchange { _ = credits.beginSection() }
    }

    /// `true` for a step like the last one, or like a usual hour. Nearly all are, so it is quick.
    private func isSteady(_ mark: CounterMark, after last: CounterMark) -> Bool {
        let size = kind == .netCounter ? (mark.value - last.value).magnitude : mark.value - last.value
        guard size >= 0, mark.level.origin != .fallOfInput, !isReset(between: last, and: mark) else { return false }
        if mark.level.isGradual { return true }
        // A total that runs backwards passes zero without a reset.
        if isZeroReset, mark.value == 0, !isNearingZero { return false }
        if kind == .resettingCounter, mark.firstHour > last.lastHour, last.value > 0,
            last.value <= Allowance.tolerance * size,
            resetTime(before: mark)?.isDue(from: last.lastHour, to: mark.firstHour, margin: 0) == true
        {
            return false
        }
        let hours = mark.hours(since: last)
        return size <= lastRate * max(Allowance.tolerance, 2 * min(hours, 24))
            || history.isUsual(size / hours.squareRoot(), before: mark.row)
    }

    private func allowance(from last: CounterMark, to mark: CounterMark) -> Allowance {
        let usual = history.usualRate(before: mark.row)
        let hours = mark.hours(since: last)
        return Allowance(
            hasHistory: usual != nil, usualRate: usual ?? lastRate, hours: hours,
            unchangedHours: hours + Double(max(last.lastHour - last.changedHour, 0)), burstRate: burstRate)
    }

    private func resetTime(before mark: CounterMark) -> ResetTime? {
        guard kind == .resettingCounter, mark.level.origin != .stale else { return nil }
        let offset = dailyZone.map { Int64($0.offset(at: mark.place.time / 1000)) }
        return history.resetTime(
            before: mark.row, midnight: offset.map { ResetTime.hourOfDay((-$0).flooredDivision(by: 3600)) })
    }

    private func isReset(between last: CounterMark, and mark: CounterMark) -> Bool {
        kind == .resettingCounter && last.value > 0 && mark.firstHour - last.lastHour >= ResetTime.leastSilence
            && resetTime(before: mark)?.isCertain(from: last.lastHour, to: mark.firstHour) == true
    }

    // MARK: Excursions

    private mutating func depart(by step: CounterStep, use: Double) {
        // The return of a net meter is use as well, unless it has leapt.
        let isFall = kind == .resettingCounter && step.size < 0
        guard kind == .counter || isFall || step.size.magnitude > step.allowance.unusual else { return }
        // The first step has nothing to be compared with, except for the next.
        if lastRate == 0, (0...step.allowance.unusual).contains(step.size), step.goesOn { return }
        departures.removeAll { !$0.isOpen(at: step.mark) }
        let usualStep = 2 * (kind == .resettingCounter ? lastRate : step.allowance.usualRate)
        if departures.count == Self.departureLimit {
            // The oldest has the true total before a long run of misreadings.
            let merged = departures.remove(at: Self.departureLimit / 2)
            departures[Self.departureLimit / 2 - 1].laterUse += merged.ownUse + merged.laterUse
        }
        departures.append(
            Departure(
                kind: kind, origin: step.last, first: step.mark, lastRate: lastRate, usualStep: usualStep,
                section: credits.beginSection(),
                marksBefore: markCount, steadyRows: step.mark.row - rowOfLastLeap, ownUse: use, laterUse: -use))
    }

    /// The departure that this step reverses, and of several the one from the highest total. A zero
    /// reverses none, as it is the most common misreading.
    private func departure(endedBy step: CounterStep) -> Int? {
        guard step.mark.value != 0, !step.isAtReset else { return nil }
        var use = 0.0
        var ended: [Int] = []
        for (place, departure) in departures.enumerated().reversed() {
            use += departure.laterUse
            let isEnded = departure.isEnded(by: step, useSince: use, marksSince: markCount - departure.marksBefore) {
                allowance(from: departure.origin, to: step.mark)
            }
            if isEnded || departure.isRegained(by: step, useSince: use) { ended.append(place) }
            use += departure.ownUse
        }
        return kind == .netCounter
            ? ended.first : ended.max { departures[$0].origin.value < departures[$1].origin.value }
    }

    private mutating func takeBack(from place: Int, _ step: CounterStep) {
        let departure = departures[place]
        let mark = step.mark
        let advance = mark.value - departure.origin.value
        let counted = departures[place...].reduce(0) { $0 + $1.ownUse + $1.laterUse }
        let doubt = departure.first.doubt(.misreading, departure.first.value - departure.origin.value)
        var use = advance - counted + departure.ownUse
        var dial = step.last.value
        if mark.firstHour - departure.first.firstHour > Self.horizon || departure.section <= credits.reportedSection {
            // A query that ends before this value has counted the excursion, and parts must add up to the whole.
            use = advance - counted
        } else if use >= (kind == .netCounter ? -step.allowance.ordinary : 0) {
            // The meter has counted correctly from a wrong base.
            dial = mark.value - use
            let steps: [Int] = [departure.section] + departures[place...].filter { $0.ownUse == 0 }.map(\.section)
            credits.takeBack(from: departure.section, where: steps.contains, as: doubt, dial: dial)
        } else {
            dial = departure.origin.value
            credits.takeBack(from: departure.section, where: { _ in true }, as: doubt, dial: dial)
            use = advance
        }
        credits.note(doubt, in: mark.place.window)
        departures.removeSubrange(place...)
        if place > 0 { departures[place - 1].laterUse += advance - use }
        lastRate = departure.lastRate
        rowOfLastLeap = departure.first.row - departure.steadyRows
        credit(kind == .netCounter ? use : max(use, 0), from: dial, to: mark)
        noteGap(before: mark, use: use)
    }

    // MARK: Results

    private mutating func count(_ amount: Double, to mark: CounterMark, after last: CounterMark) {
        if amount != 0, !mark.level.isGradual { lastRate = amount.magnitude / mark.hours(since: last) }
        isNearingZero = amount * mark.value < 0
        credit(amount, to: mark)
        noteGap(before: mark, use: amount)
    }

    /// - Parameter dial: The true value before the step, if that is not the last accepted one.
    private mutating func credit(_ amount: Double, from dial: Double? = nil, to mark: CounterMark) {
        credits.credit(amount, from: dial ?? accepted?.value ?? mark.value, to: mark.value, in: mark.place.window)
        if !departures.isEmpty { departures[departures.count - 1].laterUse += amount }
        if let last = accepted {
            for place in departures.indices { departures[place].follow(from: last, to: mark, use: amount) }
        }
        accepted = mark
    }

    /// A gap without use, such as the night of an inverter, moves nothing to another window.
    private mutating func noteGap(before mark: CounterMark, use: Double) {
        guard let start = mark.place.gapStart, use != 0, !history.isUsual(use.magnitude, before: mark.row) else {
            return
        }
        credits.note(mark.doubt(.gap, use, at: start), in: mark.place.window)
    }

    private mutating func note(_ doubt: Doubt.Kind?, _ amount: Double, at mark: CounterMark) {
        if let doubt { credits.note(mark.doubt(doubt, amount), in: mark.place.window) }
    }

    private mutating func noteRevision(from hour: Int64) {
        guard let entryHour, hour <= entryHour else { return }
        revisedHour = min(revisedHour ?? hour, hour)
    }
}
