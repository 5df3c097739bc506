/// A change of a counter that is unlike the one before it, with all that is needed to judge it. Pure.
struct CounterStep {
    enum Verdict {
        /// The counter goes on as if this value had not been.
        case ignored(Doubt.Kind?)
        case counted(Double, Doubt.Kind?)
        /// The counter goes on from this value, but the step is not consumption.
        case leap
        /// A daily total has begun again.
        case restarted(Doubt.Kind?)

        var isUse: Bool {
            switch self {
            case .counted, .restarted: true
            case .ignored, .leap: false
            }
        }
    }

    private static let usualRollovers = [0x1p16, 0x1p24, 0x1p31, 0x1p32, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9]

    let kind: SeriesKind
    let rollover: Double?
    let last: CounterMark
    let mark: CounterMark
    /// `nil` if no other value follows within the horizon.
    let next: CounterMark?
    /// The last step that was use, for each hour that it took; 0 if there is none.
    let lastRate: Double
    let allowance: Allowance
    /// Set if the step may be a jump back to that total. See ``Departure/mayJumpBack(from:to:)``.
    let totalBeforeDip: Double?
    /// See ``SeriesTraits/isZeroReset``.
    let isZeroReset: Bool
    /// Only a resetting counter has these two.
    let resetTime: ResetTime?
    let totalBeforeReset: Double?

    var size: Double { mark.value - last.value }
    var isAtReset: Bool { resetTime?.isDue(from: last.lastHour, to: mark.firstHour, margin: 0) ?? false }

    var verdict: Verdict {
        if mark.level.origin == .fallOfInput, !isAtReset, kind != .resettingCounter || size > 0 { return .leap }
        if let next, isMisreading(before: next) {
            return .ignored(mark.value == 0 || size.magnitude > allowance.ordinary ? .misreading : nil)
        }
        if isZeroReset, mark.value == 0 { return .counted(0, .reset) }
        if let rollover, kind != .netCounter, last.value < rollover, isRollover(at: rollover) {
            return .counted(rollover + size, nil)
        }
        if let resetTime, isRestart(by: resetTime) {
            if allowance.hasHistory, mark.value > allowance.impossible { return .leap }
            if !resetTime.hours.isEmpty && allowance.hours > 25 || hasLostItsEnd { return .restarted(.missing) }
            // A reading at the full hour may show that hour's reset already.
            let isExpected =
                resetTime.hours.isEmpty
                || resetTime.isDue(from: last.lastHour, to: mark.place.time / 3_600_000, margin: 1)
            return .restarted(isExpected ? nil : .reset)
        }
        if hasMissedItsFall { return .counted(size, .missing) }
        return size >= 0 || kind == .netCounter ? verdictOnUse : verdictOnFall
    }

    // MARK: Use

    private var verdictOnUse: Verdict {
        if totalBeforeDip != nil, size > allowance.impossible { return .leap }
        guard size.magnitude > allowance.unusual, !isPartOfBurst else { return .counted(size, nil) }
        // One unusual step that restores most of a lost total leads back to it, however small that total is.
        if let totalBeforeDip, kind == .counter, size > totalBeforeDip / 2 { return .leap }
        // A new net meter begins at zero.
        if kind == .netCounter, mark.value.magnitude <= allowance.afterReset { return .leap }
        guard size.magnitude > allowance.impossible else { return .counted(size, .unusual) }
        // A zero may mean that the device had not read its meter yet.
        if allowance.hasHistory || size < 0 || last.value == 0 { return .leap }
        // Without a known unit, a single earlier step is too little to call a lasting one impossible.
        let isUnproven = allowance.burstRate == nil && (next != nil || mark.hasLasted)
        return lastRate == 0 || isUnproven ? .counted(size, .unusual) : .leap
    }

    /// A burst pipe goes on running, whereas another meter leaps once.
    private var isPartOfBurst: Bool { lastRate / (size / allowance.hours).magnitude >= 0.1 || goesOn }

    /// `true` if the next step has a like rate.
    var goesOn: Bool {
        let nextRate = next.map { ($0.value - mark.value) / $0.hours(since: mark) } ?? 0
        return (0.1...10).contains(nextRate / (size / allowance.hours))
    }

    // MARK: Falls

    /// `false` if a reset explains the step, and the meter would have had to count far more than usual to roll over.
    private func isRollover(at limit: Double) -> Bool {
        let usual = max(allowance.unusual, Allowance.tolerance * max(nextRise, lastRate * allowance.hours))
        let isNearLimit = !Departure.isShare(limit - last.value, of: limit)
        let isReset =
            limit + size > max(usual, isNearLimit ? allowance.impossible : 0)
            && mark.value <= max(allowance.ordinary, Allowance.tolerance * nextRise)
        return -size > limit / 2 && (allowance.usualRate == 0 || !isReset)
    }

    private var nextRise: Double { next.map { $0.value - mark.value } ?? 0 }

    /// The highest value to which the meter can have counted since a reset.
    private var reachFromZero: Double {
        // A young plug may fall back to its total of midnight, which is the use of only a few hours.
        let mayBeEarlierTotal =
            allowance.hasHistory && allowance.hours == 1 && Departure.isShare(mark.value, of: last.value)
        let byTime = mayBeEarlierTotal ? max(allowance.usualRate, allowance.smallUse) : allowance.afterReset
        return max(byTime, Allowance.tolerance * max(min(nextRise, allowance.unusual), lastRate))
    }

    private var verdictOnFall: Verdict {
        let isNearZero = mark.value < -size
        let jitter = min(max(lastRate, allowance.usualRate / 10), allowance.usualRate)
        if !isNearZero, -size < jitter { return .ignored(nil) }
        guard isNearZero, mark.value <= reachFromZero else { return .leap }
        let top = Self.usualRollovers.first { $0 > last.value && $0 - last.value <= min($0 / 100, allowance.ordinary) }
        guard let top, rollover == nil else { return .counted(mark.value, .reset) }
        return .counted(top + size, nil)
    }

    private func isRestart(by resetTime: ResetTime) -> Bool {
        guard size < 0 else {
            return resetTime.isCertain(from: last.lastHour, to: mark.firstHour) && size <= allowance.impossible
                || hasMissedItsFall && (size >= last.value || isRisingInNextHour)
        }
        // A small fall between two close readings is jitter, also at midnight.
        let isDue = resetTime.isDue(from: last.lastHour, to: mark.firstHour) || resetTime.hours.isEmpty
        // A session may begin at any hour.
        if mark.value < -size, isDue || !resetTime.isDaily { return true }
        return isAtReset && -size > lastRate
            || isDue && (allowance.hours > 1 || mark.value <= Allowance.tolerance * lastRate)
    }

    /// The first reading of a day exceeds yesterday's total, as when it pours at midnight after a day of drizzle.
    private var hasMissedItsFall: Bool {
        let fallsSoon = next.map { $0.value < mark.value && $0.firstHour - mark.firstHour <= 2 } ?? false
        return isAtReset && resetTime?.isDaily == true && resetTime?.hours.count == 1 && last.value > 0
            && (0...allowance.impossible).contains(size) && !fallsSoon
    }

    /// Then the reset has not merely moved by an hour, as at the end of summer time.
    private var isRisingInNextHour: Bool {
        next.map { $0.firstHour > mark.firstHour } == true && size > Allowance.tolerance * lastRate
    }

    /// The readings have stopped earlier than on other days, while the total was rising.
    private var hasLostItsEnd: Bool {
        mark.place.gapStart != nil && !last.isRepeated && resetTime?.usuallyReports(in: last.lastHour + 2) == true
    }

    // MARK: Misreadings

    private func isMisreading(before next: CounterMark) -> Bool {
        if let resetTime { return isMisreading(before: next, resetTime) }
        let advance = next.value - last.value
        if isZeroReset, mark.value == 0 {
            return advance.magnitude < size.magnitude / Allowance.tolerance
                || last.value > 0 && advance >= 0 && !Self.isRegained(last.value, from: mark, to: next, allowance)
        }
        guard kind == .counter else {
            let isFarOff = size.magnitude > (mark.value == 0 ? allowance.ordinary : allowance.unusual)
            return isFarOff && advance.magnitude < size.magnitude / Allowance.tolerance
        }
        guard advance >= 0, next.value > 0 else { return false }
        guard size > 0 else { return !Self.isRegained(last.value, from: mark, to: next, allowance) }
        // A counter that is reset often falls below its last reading, but not always below the one before that.
        return next.value < mark.value && (next.value > allowance.ordinary || size > allowance.ordinary)
    }

    /// `true` if a counter that was still small may have been reset, and has passed its total again by ordinary use.
    static func isRegained(_ total: Double, from low: CounterMark, to high: CounterMark, _ allowance: Allowance) -> Bool
    {
        let rise = high.value - low.value
        return low.value < rise && rise <= 2 * allowance.usualRate * min(high.hours(since: low), 24)
            && high.value - total >= rise / Allowance.tolerance
    }

    private func isMisreading(before next: CounterMark, _ resetTime: ResetTime) -> Bool {
        let isBrief = next.firstHour - mark.firstHour <= 1
        let isResetNext = resetTime.isDue(from: mark.lastHour, to: next.firstHour)
        let isSameDay = !isResetNext && (isBrief || !resetTime.hours.isEmpty)
        guard size >= 0 else {
            // A daily total does not begin again twice in a day, so this value is a part of one fall.
            if next.value < mark.value, resetTime.isDaily, !resetTime.hours.isEmpty, next.firstHour - last.lastHour < 23
            {
                return true
            }
            guard isBrief || !resetTime.hours.isEmpty,
                !resetTime.isDue(from: last.lastHour, to: next.firstHour, margin: 0)
            else { return false }
            let isFalseZero =
                mark.value == 0 && (next.value > lastRate || !resetTime.hours.isEmpty && next.value > last.value)
            return next.value >= last.value && (isFalseZero || mark.value > -size)
        }
        guard next.value < mark.value else { return false }
        // An inverter that wakes up may repeat yesterday's total.
        if size == 0 { return isBrief || isSameDay }
        if mark.value == totalBeforeReset, size > max(lastRate, last.value), isSameDay || isBrief && size > 2 * lastRate
        {
            return true
        }
        return size > allowance.impossible
            || isSameDay && next.value >= last.value && (last.value > 0 || next.firstHour == mark.firstHour)
    }
}
