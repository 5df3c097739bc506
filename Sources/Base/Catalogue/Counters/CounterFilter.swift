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
/// | 1000, 1001, 54000, 54001 | another meter: the leap is more than the total, and than 1,000 steps | 2 |
/// | 1001, 0, 0.1, 1002 | a false excursion; what it has counted is taken back | 1 |
///
/// For a resetting counter, each fall by more than a tenth is a reset, unless a zero is taken back at once.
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

        var value: Double { level.value }
    }

    /// The state before a break, to which the counter may return.
    private struct Former: Sendable {
        let value: Double
        let step: Double?
        let hour: Int64
        /// What was credited from the break until the next one, by window.
        var credits: [Int64: Double] = [:]
    }

    private static let formerLimit = 8
    private static let usualRollovers = [0x1p16, 0x1p24, 0x1p31, 0x1p32, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9]

    private let kind: SeriesKind
    private let rollover: Double?
    private var accepted: Mark?
    private var candidate: Mark?
    /// The last rise.
    private var step: Double?
    private var formers: [Former] = []
    /// By the start of the window.
    private var credits: [Int64: Double] = [:]
    /// The size of the values, which limits the digits of their differences.
    private var size = 0.0

    package init(_ kind: SeriesKind, rollover: Double?) {
        self.kind = kind
        self.rollover = rollover
    }

    package mutating func add(_ level: Levels.Level, hour: Int64, window: Int64?) {
        guard level.value >= 0 || kind == .netCounter else { return }
        if level.value == candidate?.value {
            candidate?.lastHour = hour
            return
        }
        let next = Mark(level: level, window: window, firstHour: hour, lastHour: hour)
        if let mark = candidate { judge(mark, next: hour - mark.firstHour <= Self.horizon ? next : nil) }
        candidate = next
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

    private mutating func judge(_ mark: Mark, next: Mark?) {
        guard let last = accepted, mark.value != last.value else { return accepted = mark }
        guard kind != .netCounter else { return judgeNet(mark, after: last, next: next) }
        if !mark.level.isGradual, let next, isGlitch(mark, between: last, and: next) { return }
        let following = next.flatMap { $0.value > mark.value ? $0.value - mark.value : nil }
        let usual = step.map { max($0, following ?? 0) } ?? following
        // What the counter usually adds between two readings that far apart.
        let expected = usual.map { $0 * Double(max(1, mark.firstHour - last.lastHour)) }
        if mark.value < last.value, last.value - mark.value < min(step ?? 0, last.value / 10) { return }
        let isBreak = !mark.level.isGradual && Levels.isBreak(from: last.value, to: mark.value)
        if isBreak, returns(to: mark, from: last, usual: usual) { return }
        if mark.value < last.value {
            remember(last, at: mark)
            credit(amountOfFall(from: last.value, to: mark.value, expected: expected, usual: usual), to: mark)
        } else if isBreak, let expected, mark.value - last.value > 1000 * expected {
            remember(last, at: mark)
        } else {
            step = mark.value - last.value
            credit(mark.value - last.value, to: mark)
        }
        accepted = mark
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
        return mark.value == 0 && next.firstHour - mark.firstHour <= 1 && last.value >= 10 * (step ?? 0)
            && next.value <= 1.1 * last.value
    }

    /// Takes back an excursion if the counter leaps back to where it was before.
    private mutating func returns(to mark: Mark, from last: Mark, usual: Double?) -> Bool {
        formers.removeAll { mark.firstHour - $0.hour > Self.horizon }
        let place = formers.lastIndex { former in
            (former.value...former.value * 1.1).contains(mark.value) && former.value > 0
                && (mark.value - last.value).magnitude > 20 * max(usual ?? 0, former.step ?? 0)
        }
        guard kind == .counter, let place else { return false }
        for (window, amount) in formers[place...].flatMap(\.credits) { credits[window, default: 0] -= amount }
        let former = formers[place]
        formers.removeSubrange(place...)
        step = former.step
        credit(mark.value - former.value, to: mark)
        accepted = mark
        return true
    }

    private func amountOfFall(from last: Double, to value: Double, expected: Double?, usual: Double?) -> Double {
        if let rollover, last < rollover, rollover - last + value < rollover / 2 { return rollover - last + value }
        guard kind == .counter else { return value < 0.9 * last ? value : 0 }
        let isSmall = value < last / 10 && value <= 100 * (expected ?? .infinity)
        guard isSmall || value < last / 2 && value <= 3 * (usual ?? 0) else { return 0 }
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
