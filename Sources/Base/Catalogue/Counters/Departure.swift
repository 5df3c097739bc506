/// A step after which a counter may return to its earlier value. The values in between are then an *excursion*.
///
/// The way back from a *dip* may have several jumps, as in 1000, 0, 800, 1003.
struct Departure: Sendable {
    /// Up to so many values may be misreadings, however short the history before them is.
    private static let briefExcursion = 3
    /// In usual steps. A smaller rise of a lifetime counter may be the use of a busy hour.
    private static let leastJump: Double = 10
    /// In hours with readings. A longer dip of a resetting counter is a reset.
    private static let longestDipBetweenResets: Int = 4

    let kind: SeriesKind
    let origin: CounterMark
    let first: CounterMark
    let lastRate: Double
    /// A smaller change within an hour is no jump.
    let usualStep: Double
    /// In the ``UseCredits``. It has this step alone.
    let section: Int
    /// The number of values before it, and the hours with readings for which they had been without a leap.
    let marksBefore: Int
    let steadyRows: Int
    /// The use of the step itself, and that until the next departure.
    let ownUse: Double
    var laterUse = 0.0
    /// The part of the later use of a resetting counter that came in jumps.
    private(set) var jumps: Double = 0
    /// The rises within the dip of a lifetime counter that were counted, although they may be its way back.
    private(set) var countedJumps: (number: Int, use: Double) = (0, 0)
    /// `true` if a rise within the dip was too large to be use.
    private(set) var hasLeapt: Bool = false

    /// Hours without readings do not count, as a misreading cannot end in them.
    func isOpen(at mark: CounterMark) -> Bool { mark.row - first.row <= MeterHistory.length }
    func isDip(at mark: CounterMark) -> Bool { max(first.value, mark.value) < origin.value && isOpen(at: mark) }

    /// Returns `true` if a step may be one of several jumps back. It is not if the dial has counted since its fall.
    func mayJumpBack(from last: CounterMark, to mark: CounterMark) -> Bool {
        isDip(at: last) && isDip(at: mark) && laterUse == 0 && Self.isShare(mark.value - last.value, of: origin.value)
    }

    /// Returns `true` if an amount is a considerable part of a meter's total, which an hour's use seldom is.
    static func isShare(_ amount: Double, of total: Double) -> Bool { amount > total / 20 }

    /// Returns `true` if a step may lead back although it is as small as usual.
    func mayEnd(from last: CounterMark, to mark: CounterMark) -> Bool {
        (kind == .resettingCounter || countedJumps.number > 0) && isDip(at: last) && mark.value >= origin.value
    }

    mutating func follow(from last: CounterMark, to mark: CounterMark, use: Double) {
        guard isDip(at: last), mark.value > last.value else { return }
        if use == 0 { hasLeapt = true }
        if kind == .resettingCounter, isJump(use, after: last, in: mark.hours(since: last)) { jumps += use }
        if kind == .counter, Self.isShare(use, of: origin.value),
            use > Self.leastJump * usualStep * mark.hours(since: last).squareRoot()
        {
            countedJumps = (countedJumps.number + 1, countedJumps.use + use)
        }
    }

    /// Returns `true` if a few jumps have led to where the dial would be without the dip, and it stays there. A burst
    /// after a reset would pass that value, or run on.
    func isRegained(by step: CounterStep, useSince counted: Double) -> Bool {
        guard (1...Self.briefExcursion).contains(countedJumps.number), isDip(at: step.last), !step.goesOn else {
            return false
        }
        let usualUse = max(2 * usualStep * step.mark.hours(since: origin), origin.value / 100)
        let margin = min(usualUse, origin.value / 10)
        return (0...margin).contains(step.mark.value - origin.value) && counted - countedJumps.use <= margin
    }

    private func isJump(_ size: Double, after last: CounterMark, in hours: Double) -> Bool {
        size > max(usualStep * min(hours, 24), (origin.value - min(first.value, last.value)) / 8)
    }

    /// - Parameter allowance: Returns that for the time from the origin to the step.
    func isEnded(by step: CounterStep, useSince counted: Double, marksSince marks: Int, allowance: () -> Allowance)
        -> Bool
    {
        let use = counted - jumps
        let offset = step.last.value - origin.value - use
        guard isOpen(at: step.mark), offset != 0, -step.size / offset >= 0.5, leadsBack(step, offset: offset)
        else { return false }
        let allowance = allowance()
        let rows = step.mark.row - first.row
        // A meter that has stood still, or has been down for less than a day, needs no further proof.
        let isBriefOrStuck = rows < 24 || use < allowance.ordinary / 100
        // A reset and a burst look alike, unless a rise is beyond any use.
        let isJumping = kind == .resettingCounter || hasLeapt || step.size > step.allowance.impossible
        let isDip = kind != .netCounter && isDip(at: step.last) && isBriefOrStuck && isJumping
        // A true value between two dropouts, or before a reset, looks like a spike.
        if case .ignored = step.verdict, !isDip, step.kind != .resettingCounter { return false }
        guard marks > Self.briefExcursion else {
            return (step.mark.value - origin.value).magnitude <= allowance.impossible
        }
        // Between two equal misreadings, the true values would look like an excursion.
        let size = first.value - origin.value
        guard isDip || rows <= steadyRows && size / offset >= 0.5 && size.magnitude > usualStep else { return false }
        let miss = (offset + step.size).magnitude
        // A counter that was stuck, or had a wrong scale, returns less closely.
        guard step.kind == .netCounter || (allowance.ordinary / 100...allowance.ordinary).contains(use) else {
            let hidden = use.magnitude + allowance.ordinary
            return miss <= step.allowance.ordinary + (isDip ? hidden : min(offset.magnitude / 10, hidden))
        }
        // A meter that has counted on as usual for a day after a leap is another meter.
        if !step.verdict.isUse, ownUse == 0, rows >= 24 { return false }
        // The first step of a burst may happen to equal the total before a reset.
        if step.size > step.allowance.unusual, step.goesOn { return false }
        // A gap before the return may add use, but takes none away.
        let isShort = step.kind != .netCounter && offset + step.size < -Allowance.tolerance * allowance.usualRate
        // A dropout that has shown a share of the total has hidden the rest of the use.
        let isJumpBack = isDip && !step.verdict.isUse
        return miss <= (isJumpBack ? allowance : step.allowance).ordinary && !isShort
    }

    /// `false` if a reset, or the use after one, explains the step as well.
    private func leadsBack(_ step: CounterStep, offset: Double) -> Bool {
        let advance = step.mark.value - origin.value
        if step.kind == .netCounter { return advance.magnitude < step.size.magnitude }
        guard advance >= 0 else { return false }
        if step.size < 0 { return step.mark.value > step.allowance.ordinary || offset > step.allowance.unusual }
        guard step.last.value < origin.value else { return false }
        guard step.kind == .resettingCounter else {
            return !CounterStep.isRegained(origin.value, from: step.last, to: step.mark, step.allowance)
        }
        // A total that is far higher at once has begun again, as in a downpour after a reboot.
        return step.mark.row - first.row <= Self.longestDipBetweenResets && advance <= origin.value / 2
            && (jumps > 0 || isJump(step.size, after: step.last, in: step.allowance.hours))
    }
}
