import Model

/// Converts edges, levels and ticks of one line to readings. Pure: no I/O and no clock. The caller passes all times as
/// `CLOCK_MONOTONIC` nanoseconds, and collects the readings with ``drainReadings()``.
///
/// In each round, the caller reads the clock, drains the edges, reads the level if ``isLevelReadDue(at:)``, ticks, and
/// collects the readings.
package struct LineMachine: Sendable {
    /// Limit of readings per round. No one can use more states than this one by one, so the newest state replaces the
    /// last one, and the surplus is counted as missed.
    package static let pendingLimit = 1024

    /// The plan for one line, derived from its settings and the features of the kernel.
    package struct Plan: Hashable, Sendable {
        let mode: GPIOSettings.Mode
        let wanted: GPIOSettings.Edge
        let watched: GPIOSettings.Edge
        /// Nanoseconds; 0 if the kernel debounces or no debounce is configured.
        let debounce: Int64
        let interval: Int64

        /// - Parameter isDebouncedByKernel: `true` if the kernel already debounces the edges.
        package init(_ settings: GPIOSettings, isDebouncedByKernel: Bool) {
            mode = settings.mode
            wanted = settings.edge
            watched = settings.watchedEdge
            debounce = isDebouncedByKernel ? 0 : settings.debounce.nanoseconds
            interval = settings.interval.nanoseconds
        }
    }

    /// The level of a line that has just been requested, and may still be charging through its pull resistor.
    private struct FirstLevel: Sendable {
        let level: Bool
        let readAt: Int64
        let dueAt: Int64
    }

    /// Nanoseconds. The level is read at least this often, which also shows that the chip is still present.
    private static let longestBetweenLevelReads: Int64 = 1_000_000_000

    /// Number of selected edges, debounced, with those that were counted before.
    package private(set) var count: UInt64
    /// Known number of edges that did not fit into the kernel's buffer or were too fast to be distinguished.
    package private(set) var missed: UInt64 = 0

    private let plan: Plan
    private var tracker: EdgeTracker
    private var debouncer: Debouncer?
    /// It is `nil` once the level is known.
    private var firstLevel: FirstLevel?
    private var meter = FrequencyMeter()
    private var pending: [LineReading] = []
    /// `true` if edges were missed since the last reading.
    private var hasUnreportedMisses: Bool
    private var reportedCount: UInt64?
    private var reportedZero = false
    private var intervalStart: Int64
    private var nextLevelRead: Int64
    private var lastContent: LineReading.Content?
    /// The last level read that agreed with the edges.
    private var confirmedAt: Int64?

    /// - Parameters:
    ///   - level: The level read right after the line was requested, between `from` and `until`.
    ///   - settlingTime: Nanoseconds after `until` in which a change only corrects `level`.
    ///   - count: The last count, if the line was read before.
    ///   - isResumed: `true` if the line was read before and then lost, so that edges may have been missed.
    package init(
        _ plan: Plan, level: Bool, from: Int64, until: Int64, settlingTime: Int64 = 0, count: UInt64 = 0,
        isResumed: Bool = false
    ) {
        precondition(from <= until, "the level was read from \(from) until \(until)")
        self.plan = plan
        self.count = count
        hasUnreportedMisses = isResumed && plan.mode != .level
        tracker = EdgeTracker(
            followsLevel: plan.watched == .both, allowsRepeats: plan.debounce > 0, level: level, from: from,
            until: until)
        debouncer = plan.debounce > 0 ? Debouncer(period: plan.debounce, level: level, at: until) : nil
        intervalStart = until
        nextLevelRead = until + min(plan.interval, Self.longestBetweenLevelReads)
        firstLevel = FirstLevel(level: level, readAt: until, dueAt: until + settlingTime)
        reportFirstLevel(at: until)
    }

    /// Returns the readings since the last call, sorted by time, at most ``pendingLimit``.
    package mutating func drainReadings() -> [LineReading] {
        let readings = pending
        pending.removeAll(keepingCapacity: true)
        return readings
    }

    /// Returns the last reading with the time of a later level read, once for each. A line that is read has not fallen
    /// silent.
    package mutating func takeConfirmation() -> LineReading? {
        guard let time = confirmedAt.take(), let last = lastContent else { return nil }
        // With one edge, the last reading says nothing of the present level.
        guard plan.mode != .level || plan.wanted == .both else { return nil }
        return LineReading(last, quality: .good, nanoseconds: time)
    }

    /// When the next debounce, report or level read is due.
    package var deadline: Int64 {
        var earliest = min(nextLevelRead, firstLevel?.dueAt ?? .max)
        if let debounceEnd = debouncer?.deadline { earliest = min(earliest, debounceEnd) }
        if reportsAtInterval { earliest = min(earliest, intervalStart + plan.interval) }
        return earliest
    }

    private var reportsAtInterval: Bool { plan.mode != .level || plan.wanted == .none }
}

// MARK: Inputs

extension LineMachine {
    /// Continues a frequency, so that a restart between two pulses does not read 0. Call it before the first edge.
    package mutating func resume(hertz: Double) {
        meter.resume(rate: plan.wanted == .both ? hertz * 2 : hertz, at: intervalStart)
    }

    package mutating func edge(_ edge: EdgeEvent) {
        reportFirstLevel(at: edge.nanoseconds)
        let verdict = tracker.edge(edge)
        miss(verdict.missed)
        // An edge before the first level read adds no state, but it counts as a pulse.
        if verdict.isInFirstLevel, plan.mode == .level { return }
        guard debouncer != nil else { return accept(edge.isRising, at: edge.nanoseconds) }
        if verdict.isInFirstLevel { return }
        if let change = debouncer?.edge(to: edge.isRising, at: edge.nanoseconds) {
            accept(change.level, at: change.nanoseconds)
        }
    }

    /// Records that the kernel's buffer was full, if its edges have no sequence numbers.
    package mutating func bufferWasFull() {
        miss(tracker.bufferWasFull())
    }

    package func isLevelReadDue(at now: Int64) -> Bool { now >= nextLevelRead }

    /// Records the level that was read at `now` or just after, when no edge was pending.
    package mutating func levelRead(_ level: Bool, at now: Int64) {
        nextLevelRead = now + min(plan.interval, Self.longestBetweenLevelReads)
        if plan.watched == .none {
            guard now >= intervalStart + plan.interval else { return }
            beginInterval(at: now)
            return append(.level(level), at: now)
        }
        switch tracker.levelRead(level, at: now) {
        case .agrees: confirmedAt = now
        case .disagrees(let readAgainAt): nextLevelRead = min(nextLevelRead, readAgainAt)
        case .adopted: adopt(level, at: now)
        }
    }

    /// Advances the time to `now`. All edges before `now` must have been passed.
    package mutating func tick(at now: Int64) {
        reportFirstLevel(at: now)
        if let change = debouncer?.stableChange(at: now) { accept(change.level, at: change.nanoseconds) }
        guard reportsAtInterval, plan.mode != .level, now >= intervalStart + plan.interval else { return }
        if firstLevel == nil { report(at: now) }
        beginInterval(at: now)
    }

    /// Reports the values of the unfinished interval, before the line is released.
    package mutating func finish(at now: Int64) {
        if plan.mode == .count { reportCount(at: now) }
    }
}

// MARK: Effects

extension LineMachine {
    /// Makes the first reading when the settling time is over.
    private mutating func reportFirstLevel(at now: Int64) {
        guard let first = firstLevel, first.dueAt <= now else { return }
        let change = debouncer?.stableChange(at: first.dueAt)
        begin(with: change?.level ?? first.level, at: change?.nanoseconds ?? first.readAt)
    }

    private mutating func begin(with level: Bool, at now: Int64) {
        firstLevel = nil
        switch plan.mode {
        case .level: append(.level(level), at: now)
        case .count: reportCount(at: now)
        case .frequency: break
        }
    }

    /// Processes a debounced change of the level.
    private mutating func accept(_ level: Bool, at now: Int64) {
        guard firstLevel == nil else { return begin(with: level, at: now) }
        guard isWanted(level) else { return }
        switch plan.mode {
        case .level: append(.level(level), at: now)
        case .count: count += 1
        case .frequency: meter.edge(at: now)
        }
    }

    /// Corrects the level after a missed edge. The missed pulse is not counted. If the driver debounces, the new level
    /// must first be stable and then counts like any other.
    private mutating func adopt(_ level: Bool, at now: Int64) {
        miss(1)
        if debouncer != nil {
            if let change = debouncer?.edge(to: level, at: now) { accept(change.level, at: change.nanoseconds) }
        } else if plan.mode == .level {
            accept(level, at: now)
        }
    }

    private mutating func report(at now: Int64) {
        if plan.mode == .count { return reportCount(at: now) }
        guard let edges = meter.endInterval(at: now) else { return }
        let frequency = plan.wanted == .both ? edges / 2 : edges
        if frequency == 0, reportedZero, !hasUnreportedMisses { return }
        reportedZero = frequency == 0
        append(.frequency(frequency), at: now)
    }

    private mutating func reportCount(at now: Int64) {
        if reportedCount == count, !hasUnreportedMisses { return }
        reportedCount = count
        append(.count(count), at: now)
    }

    /// Starts the next interval without drift. If the caller was late by more than one interval, it starts at `now`.
    private mutating func beginInterval(at now: Int64) {
        let next = intervalStart + plan.interval
        intervalStart = now - next < plan.interval && plan.mode != .frequency ? next : now
    }

    private mutating func miss(_ edges: UInt64) {
        guard edges > 0 else { return }
        missed += edges
        hasUnreportedMisses = true
    }

    private mutating func append(_ content: LineReading.Content, at now: Int64) {
        if pending.count == Self.pendingLimit {
            pending.removeLast()
            miss(1)
        }
        pending.append(LineReading(content, quality: hasUnreportedMisses ? .edgesMissed : .good, nanoseconds: now))
        hasUnreportedMisses = false
        lastContent = content
    }

    private func isWanted(_ level: Bool) -> Bool {
        switch plan.wanted {
        case .both: true
        case .rising: level
        case .falling: !level
        case .none: false
        }
    }
}
