/// Finds how much a counter has counted, and credits each amount to the window of the reading that has shown it.
///
/// It judges each value when the next different one is known. A *step* is the rise before or after the value.
///
/// | values | meaning | counted |
/// |---|---|---|
/// | 1001, 65535, 1002 | a spike | 1 |
/// | 1001, 0, 0, 1002 | a false zero | 1 |
/// | 1001, 1000.9, 1002 | jitter | 1 |
/// | 1001, 1, 2 | a reset | 2 |
/// | 65534, 65535, 2 | a rollover | 4 |
/// | 1001, 950, 951 | another meter | 1 |
/// | 1000, 1001, 54000, 54001 | another meter, as no site consumes that much | 2 |
/// | 1001, 0, 0.1, 1002 | a false excursion; what it has counted is taken back | 1 |
/// | 100, 101, 130, 131, 102 | the same | 2 |
///
/// For a resetting counter, each fall by more than a tenth is a reset, unless a zero is taken back at once, or exactly.
///
/// Invariant: it uses only values and whole hours, so ``Levels`` give the same result as the readings.
package struct CounterFilter: Sendable {
    /// In hours. A value that has lasted longer is no glitch.
    package static let horizon: Int64 = 7 * 24

    private struct Mark: Sendable {
        let level: Levels.Level
        /// `nil` outside of the query's range.
        let window: Int64?
        let firstHour: Int64
        var lastHour: Int64
        var isRepeated = false

        var value: Double { level.value }
    }

    /// The state before a break, to which the counter may return.
    private struct Former: Sendable {
        let value: Double
        let step: Double?
        let hour: Int64
        /// What was credited from the break until the next one, by window.
        var credits: [Int64: Double] = [:]
        /// The window of the break, if that was a leap which has not counted.
        var leapWindow: Int64?

        func isNear(_ other: Double) -> Bool { value > 0 && (value...value * 1.1).contains(other) }
    }

    private static let formerLimit = 8
    private static let usualRollovers = [0x1p16, 0x1p24, 0x1p31, 0x1p32, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9]

    private let kind: SeriesKind
    private let rollover: Double?
    /// 50 kWh or 20 m³: an amount that a small site may consume in any hour. It is `nil` for other units.
    private let plausibleHour: Double?
    private var accepted: Mark?
    private var candidate: Mark?
    /// The last rise.
    private var step: Double?
    /// The hours that it took, at least 1.
    private var stepHours = 1.0
    private var formers: [Former] = []
    /// By the start of the window.
    private var credits: [Int64: Double] = [:]
    private var leaps: [Int64: Double] = [:]
    /// The size of the values, which limits the digits of their differences.
    private var size = 0.0
    /// The hour of the value that was not yet judged when the first window got a reading.
    private var entryHour: Int64?
    /// The first hour whose count the values from the first window on may have changed; `nil` if they rise evenly.
    package private(set) var revisedHour: Int64?

    package init(_ kind: SeriesKind, of meaning: SeriesMeaning) {
        self.kind = kind
        rollover = meaning.rollover
        let unit = kind == .counter ? meaning.unit : nil
        plausibleHour = UnitConversion(from: "kWh", to: unit)?(50) ?? UnitConversion(from: "m³", to: unit)?(20)
    }

    package mutating func add(_ level: Levels.Level, hour: Int64, window: Int64?) {
        guard level.value >= 0 || kind == .netCounter else { return }
        if window != nil, entryHour == nil { entryHour = max(candidate?.firstHour ?? hour, hour - Self.horizon) }
        if level.value == candidate?.value {
            candidate?.lastHour = hour
            confirm()
            return
        }
        let next = Mark(level: level, window: window, firstHour: hour, lastHour: hour)
        if let mark = candidate {
            noteRevision(judging: mark, by: next)
            judge(mark, next: hour - mark.firstHour <= Self.horizon ? next : nil)
        }
        candidate = next
    }

    /// Only a break changes what was counted: for the value beside it, or for an excursion that it ends.
    private mutating func noteRevision(judging mark: Mark, by next: Mark) {
        guard let entryHour, kind != .netCounter || mark.value == 0 else { return }
        for (from, to) in [(accepted ?? mark, mark), (mark, next)]
        where !to.level.isGradual && Levels.isBreak(from: from.value, to: to.value) {
            let excursion = formers.first { $0.isNear(to.value) && to.firstHour - $0.hour <= Self.horizon }
            revisedHour = min(revisedHour ?? entryHour, excursion?.hour ?? entryHour)
        }
    }

    /// The last value still holds.
    package mutating func confirm() { candidate?.isRepeated = true }

    /// Forgets the last value if it may be a spike. That is for those who cannot take back a result.
    package mutating func dropUnconfirmedLeap() {
        guard kind == .counter, let mark = candidate, let last = accepted, !mark.isRepeated else { return }
        if Levels.isBreak(from: last.value, to: mark.value) { candidate = nil }
    }

    /// Another meter begins.
    package mutating func restart() {
        if let mark = candidate.take() { judge(mark, next: nil) }
        accepted = nil
        step = nil
        formers = []
    }

    /// Returns what was counted in a window. Later values no longer change it.
    package mutating func takeIncrease(of window: Int64) -> Double {
        if let mark = candidate, mark.window == window {
            judge(mark, next: nil)
            candidate = Mark(level: mark.level, window: nil, firstHour: mark.firstHour, lastHour: mark.lastHour)
        }
        for index in formers.indices { formers[index].credits[window] = nil }
        let increase = (credits.removeValue(forKey: window) ?? 0).rounded(digits: 14, of: size)
        return kind == .netCounter ? increase : max(increase, 0)
    }

    /// Returns the last rise of a window that was too large to count. Call it after ``takeIncrease(of:)``.
    package mutating func takeLeap(of window: Int64) -> Double? {
        leaps.removeValue(forKey: window).map { $0.rounded(digits: 9, of: $0) }
    }

    private mutating func judge(_ mark: Mark, next: Mark?) {
        guard let last = accepted, mark.value != last.value else { return accepted = mark }
        guard kind != .netCounter else { return judgeNet(mark, after: last, next: next) }
        if !mark.level.isGradual, let next, isGlitch(mark, between: last, and: next) { return }
        let following = next.flatMap { $0.value > mark.value ? $0.value - mark.value : nil }
        let usual = step.map { max($0, following ?? 0) } ?? following
        let hours = Double(max(1, mark.firstHour - last.lastHour))
        let rise = mark.value - last.value
        if rise < 0, -rise < min(step ?? 0, last.value / 10) { return }
        let isBreak = !mark.level.isGradual && Levels.isBreak(from: last.value, to: mark.value)
        if isBreak, returns(to: mark, from: last, usual: usual) { return }
        accepted = mark
        if rise < 0 {
            remember(last, at: mark)
            credit(amountOfFall(from: last.value, to: mark.value, hours: hours, usual: usual), to: mark)
        } else if isBreak, isOtherMeter(from: last.value, to: mark.value, hours: hours, usual: usual) {
            remember(last, at: mark)
            formers[formers.count - 1].leapWindow = mark.window
            if let window = mark.window { leaps[window] = rise }
        } else {
            if isBreak, let step, rise > 20 * step { remember(last, at: mark) }
            step = rise
            stepHours = hours
            credit(rise, to: mark)
        }
    }

    /// A young meter doubles its total in ordinary use. So a leap must also be large for its unit, if that is known.
    private func isOtherMeter(from last: Double, to value: Double, hours: Double, usual: Double?) -> Bool {
        let perHour = (value - last) / hours
        let doubles = value > 2 * last
        guard let plausibleHour else { return doubles && perHour > 1000 * (usual ?? .infinity) }
        return perHour > (doubles ? 1 : 10) * plausibleHour && perHour > 20 * (usual ?? 0)
    }

    private mutating func judgeNet(_ mark: Mark, after last: Mark, next: Mark?) {
        if mark.value == 0, let next, (next.value - last.value).magnitude < last.value.magnitude / 10 { return }
        credit(mark.value - last.value, to: mark)
        size = max(size, last.value.magnitude)
        accepted = mark
    }

    /// `true` if the counter goes on as if this value had not been.
    private func isGlitch(_ mark: Mark, between last: Mark, and next: Mark) -> Bool {
        guard next.value >= last.value, last.value > 0 else { return false }
        if mark.value > last.value {
            guard next.value < mark.value else { return false }
            return kind == .counter || next.value >= 0.9 * mark.value || mark.value > 100 * next.value
        }
        if mark.value >= 0.9 * last.value { return true }
        if kind == .counter {
            // After a reset, a counter that was still small regains its value in one step.
            return next.value - mark.value > (mark.value == 0 ? 2 : 10) * (step ?? 0) || mark.value >= last.value / 2
        }
        guard mark.value == 0 else { return false }
        let hours = next.firstHour - mark.firstHour
        // An inverter that wakes up may repeat its last total.
        if next.value == last.value, last.value > (step ?? 0), hours <= 24 { return true }
        return hours <= 1 && last.value >= 10 * (step ?? 0) && next.value <= 1.1 * last.value
    }

    /// Takes back an excursion if the counter leaps back to where it was before.
    private mutating func returns(to mark: Mark, from last: Mark, usual: Double?) -> Bool {
        formers.removeAll { mark.firstHour - $0.hour > Self.horizon }
        let place = formers.lastIndex { former in
            former.isNear(mark.value)
                && (mark.value - last.value).magnitude > 20 * max(usual ?? 0, former.step ?? 0)
        }
        guard kind == .counter, let place else { return false }
        for (window, amount) in formers[place...].flatMap(\.credits) { credits[window, default: 0] -= amount }
        for case let window? in formers[place...].map(\.leapWindow) { leaps[window] = nil }
        let former = formers[place]
        formers.removeSubrange(place...)
        step = former.step
        credit(mark.value - former.value, to: mark)
        accepted = mark
        return true
    }

    private func amountOfFall(from last: Double, to value: Double, hours: Double, usual: Double?) -> Double {
        if let rollover, last < rollover, rollover - last + value < rollover / 2 { return rollover - last + value }
        guard kind == .counter else { return value < 0.9 * last ? value : 0 }
        let isSmall = value < last / 10 && value <= 100 * hours * (usual ?? .infinity)
        let expected = (usual ?? 0) * max(1, hours / stepHours)
        guard isSmall || value < last / 2 && value <= 3 * expected else { return 0 }
        let top = Self.usualRollovers.first { $0 > last && $0 - last <= min($0 / 100, 4 * (usual ?? $0 / 4000)) }
        return value + (rollover == nil ? (top ?? last) - last : 0)
    }

    private mutating func remember(_ last: Mark, at mark: Mark) {
        formers = formers.suffix(Self.formerLimit - 1) + [Former(value: last.value, step: step, hour: mark.firstHour)]
    }

    private mutating func credit(_ amount: Double, to mark: Mark) {
        guard let window = mark.window else { return }
        size = max(size, mark.value.magnitude, amount)
        credits[window, default: 0] += amount
        guard let hour = formers.last?.hour, mark.firstHour - hour <= Self.horizon else { return }
        formers[formers.count - 1].credits[window, default: 0] += amount
    }
}
