import Catalogue
import Model

/// Whether an alarm is active, and why.
enum AlarmState: Sendable {
    case normal
    case beyondLimit
    case silent
}

/// The timers and the window of one alarm. What people were told of it is in the ``RuleLedger``.
///
/// | announced | evidence | verdict |
/// |---|---|---|
/// | any | no reading for `silent`, while the gateway could hear | silent |
/// | not normal | only a stored value | unchanged, except as in ``mayEndByHistory(_:at:)`` |
/// | normal | beyond a limit for `hold`, as the ``HoldTimer`` counts it | beyond the limit |
/// | beyond the limit | back by the hysteresis | normal |
/// | silent | beyond a limit for `hold`, or within the hysteresis of the alarm from before the silence | beyond the limit |
/// | silent | beyond a limit for less than `hold` | unchanged |
/// | silent | within the limits | normal |
struct AlarmEvidence: Sendable {
    /// Without a site, who stores the series, and therefore decides.
    enum Reader: Sendable {
        case thisGateway
        case peer
        /// This gateway has just taken the series from a peer that has the alarm as active.
        case successor
    }

    /// A violation that began and ended while this gateway did not decide: between two looks at its conditions, or
    /// while its holder may have been dead already.
    struct Missed: Sendable {
        let detail: String
        let measurement: AlarmChange.Measurement?
        let since: Duration
        /// Its last reading.
        let heardAt: Duration
        let endedAt: Duration
    }

    /// Where the compared value comes from, if no gateway has received it as a current one.
    enum StoredValue: Sendable {
        /// The ring had it when the alarm was added.
        case inRing(hasKnownAge: Bool)
        /// It has arrived too late, or a later reading is about to replace it.
        case history
        /// A broker retains it. It may be the sensor's last message, or an old one after a rollback.
        case retained
    }

    private(set) var source: SiteSeries
    /// The last reading, or the beginning of the watch if there was none.
    private(set) var heardAt: Duration
    private(set) var hasReading = false
    /// That of the last reading, if it was live.
    private var lastLiveValue: Value?
    /// The last value within the `deadband`. It is no reading, but ends a silence.
    private var repeatedAt: Duration?
    /// The part of the present silence in which this gateway could not listen.
    private(set) var deafTime = Duration.zero
    /// The value that is compared, which may be that of a window.
    private var value: Double?
    /// When that value was measured.
    private var valueAt: Duration = .zero
    /// `nil` once a live reading has replaced or confirmed the value.
    private(set) var stored: StoredValue?
    /// Without hysteresis.
    private var hold: HoldTimer = HoldTimer()
    /// The time of the last live reading within the limits.
    private var withinLimitsAt: Duration?
    /// `true` if a live reading has shown the present violation. Only such a one is announced after its end.
    private var wasLiveViolation: Bool = false
    /// No limit alarm begins before this time, unless a live reading arrives.
    private var catchesUpUntil: Duration?
    /// The time between the last two readings.
    private var interval: Duration?
    /// `true` if the alarm was beyond its limit when the sensor fell silent.
    private var wasBeyondLimit = false
    /// `nil` until the rule's window has a reading.
    private var window: AlarmWindow?
    /// The last number that the window has got live.
    private var windowInput: Double?
    private var hasValueEnded: Bool = false
    /// `true` until the stored readings were requested for the window.
    var needsRefill: Bool = true
    var reader = Reader.thisGateway
    var missed: Missed?
    /// The hold of the last process, until there is a value. It counts if that is beyond the limit.
    private(set) var savedHold: SavedTimer?
    /// When the last process has counted the silence that this one continues.
    private var silenceSavedAt: UnixTime?
    /// The newest number of the series in the ring, which the next process will find.
    private var ringValue: Double?
    /// When a gateway has last known better than the ring. See ``isRingOutdated(for:)``.
    private var ringOutdatedAt: UnixTime?

    init(_ source: SiteSeries, now: Duration) {
        self.source = source
        heardAt = now
    }

    /// Continues the timers of the last process. The time since then is no silence, as no gateway may have listened.
    mutating func resume(_ timers: SavedTimers.Entries, by rule: AlarmRule) {
        savedHold = timers.hold
        ringOutdatedAt = timers.outdatedValue?.savedAt
        guard let saved: SavedTimer = timers.silence, let length: Duration = rule.silence else { return }
        heardAt -= max(min(saved.elapsed, length - RuleTiming.catchUpTime), .zero)
        silenceSavedAt = saved.savedAt
    }

    /// `true` if a gateway has received the compared value as a current one.
    var isLive: Bool { hasReading && stored == nil }

    /// The last reading, or a later value within the `deadband`.
    var lastSignOfLife: Duration { max(heardAt, repeatedAt ?? heardAt) }

    func accepts(_ reading: Observation, now: Duration) -> Bool {
        guard hasReading else { return true }
        // The successor of a dead gateway stores its last messages again, with their times.
        let isCopy =
            reading.value == lastLiveValue && now - reading.time > RuleTiming.liveReadingAge
            && reading.time <= heardAt + CurrentValues.tolerance
        return !isCopy && heardAt - CurrentValues.tolerance <= reading.time
    }

    /// `true` for an old reading that the site has had before. It comes again from a ring after a restart.
    func isRecalled(_ reading: Observation, now: Duration) -> Bool {
        guard now - reading.time > RuleTiming.liveReadingAge else { return false }
        return hasReading ? reading.time <= heardAt + CurrentValues.tolerance : reading.origin != .thisGateway
    }

    /// - Parameter mayBeMissed: `true` if the alarm is not active, and this reading leads to no verdict.
    mutating func observe(_ reading: Observation, by rule: AlarmRule, mayBeMissed: Bool, _ step: Step) {
        if reading.series.unit != source.series.unit { clearWindow() }
        let earlier = lastSignOfLife
        let beforeWatch = !hasReading && reading.origin == .peer ? heardAt - reading.time : .zero
        hear(reading)
        // Only the peer's state tells whether anybody has listened between its reading and the start of this gateway.
        deafTime = max(beforeWatch, .zero)
        lastLiveValue = step.now - reading.time <= RuleTiming.liveReadingAge ? reading.value : nil
        let number: Double? = (rule.window == nil ? reading.comparedValue : reading.unendedValue).flatMap(rule.number)
        ringValue = rule.number(of: reading.value)
        // A stored value in a window stays a stored one until the window has a usable reading.
        if number != nil { becomeLive(at: heardAt) } else { loseValue(at: heardAt, by: rule) }
        guard rule.window != nil else {
            if let number { compare(number, at: heardAt, by: rule, after: mayBeMissed ? earlier : nil, step) }
            return
        }
        if window == nil { window = AlarmWindow(rule, on: source, step) }
        window?.add(number, at: heardAt)
        windowInput = number
        if rule.aggregate.followsTime {
            valueAt = heardAt
            advance(to: heardAt, by: rule, step)
        } else if number != nil, let result: Double = window?.result {
            compare(result, at: heardAt, by: rule, after: mayBeMissed ? earlier : nil, step)
        }
    }

    /// Gets a sign that the current value still holds. That may be a value within the `deadband`, which is a reading
    /// for the limits, but not for a window.
    mutating func confirm(_ current: Observation, by rule: AlarmRule, mayBeMissed: Bool, _ step: Step) {
        guard let number: Double = current.comparedValue.flatMap(rule.number) else { return }
        let time: Duration = max(current.time, heardAt)
        let isKnown: Bool = isLive && (rule.window != nil || number == value)
        if !hasReading { source = current.source }
        ringValue = rule.number(of: current.value)
        hasReading = true
        becomeLive(at: time)
        if rule.window == nil, !isKnown {
            compare(number, at: time, by: rule, after: mayBeMissed ? valueAt : nil, step)
        } else if hold.start != nil {
            hold.confirm(at: time)
        }
    }

    private mutating func becomeLive(at time: Duration) {
        hold.endGap(at: time)
        hasValueEnded = false
        stored = nil
        catchesUpUntil = nil
        silenceSavedAt = nil
    }

    /// - Parameter previous: The time of the last reading, if a violation that ends now may have been missed.
    private mutating func compare(
        _ number: Double, at time: Duration, by rule: AlarmRule, after previous: Duration?, _ step: Step
    ) {
        if rule.isViolated(by: number, isActive: false) {
            beginHold(at: time, measuredAt: time, by: rule, step)
            hold.confirm(at: time)
        } else {
            if let previous, let since: Duration = hold.start, time - since >= rule.hold, wasLiveViolation {
                missed = Missed(
                    detail: detail(rule, isBeyond: true, now: step.now), measurement: measurement(rule), since: since,
                    heardAt: previous, endedAt: step.now)
            }
            stopHold()
            withinLimitsAt = time
        }
        value = number
        valueAt = time
        wasLiveViolation = hold.start != nil
    }

    /// Starts the hold unless it runs, and continues that of the last process. The time in which this process has not
    /// watched the value is a gap. With `when` or a schedule it never counts, as the alarm may not have been armed.
    private mutating func beginHold(at time: Duration, measuredAt: Duration, by rule: AlarmRule, _ step: Step) {
        var start: Duration = time
        var onset: Duration = measuredAt
        if let saved: SavedTimer = savedHold.take() {
            start -= saved.elapsed
            if step.stamp.isTrusted { onset = min(onset, step.stamp.sinceBoot(at: saved.savedAt) - saved.elapsed) }
        }
        hold.begin(at: start, uncounted: rule.when.isEmpty && rule.schedule == nil ? start - onset : .zero)
    }

    private mutating func stopHold() {
        hold.stop()
        savedHold = nil
        wasLiveViolation = false
    }

    /// Moves a window that follows the values through time. A part of the window proves only that a sum is too large.
    mutating func advance(to time: Duration, by rule: AlarmRule, _ step: Step) {
        guard let (number, isWhole) = window?.advance(to: time), number.isFinite,
            isWhole || number > rule.above ?? .infinity
        else { return }
        value = number
        if rule.isViolated(by: number, isActive: false) {
            beginHold(at: time, measuredAt: time, by: rule, step)
        } else {
            stopHold()
        }
    }

    /// Gets the end of the value, or a sign that it still holds.
    mutating func follow(_ news: Observation) { window?.follow(news) }

    mutating func repeated(at time: Duration) {
        repeatedAt = max(repeatedAt ?? time, time)
        deafTime = .zero
    }

    // MARK: Stored values

    /// `true` if the ring's value is on the wrong side of the limit. It has ended, has arrived too late for an alarm,
    /// or was followed by one within its `deadband`.
    func isRingOutdated(for rule: AlarmRule) -> Bool {
        guard rule.window == nil, let ringValue else { return false }
        if case .inRing = stored, ringOutdatedAt != nil { return true }
        let isHoldRunning: Bool = hold.start != nil && !hasValueEnded
        return rule.isViolated(by: ringValue, isActive: false) != isHoldRunning
    }

    /// Gets the newest value of the ring, which counts until there is a better one.
    ///
    /// - Parameter earliest: The first time at which it may begin an alarm.
    mutating func recall(_ newest: Observation, by rule: AlarmRule, notBefore earliest: Duration, _ step: Step) {
        if hasReading { return }
        switch stored {
        case .history, .retained: return
        case .inRing, nil: break
        }
        // The sensor has sent after the silence was saved.
        if let savedAt: UnixTime = silenceSavedAt, newest.hasKnownAge, newest.time > step.stamp.sinceBoot(at: savedAt) {
            heardAt = step.now
            silenceSavedAt = nil
        }
        if stored == nil { catchesUpUntil = earliest }
        source = newest.source
        stored = .inRing(hasKnownAge: newest.hasKnownAge)
        valueAt = newest.time
        ringValue = rule.number(of: newest.value)
        guard let number: Double = newest.unendedValue.flatMap(rule.number) else {
            return loseValue(at: max(step.now, heardAt), by: rule)
        }
        guard rule.window == nil else { return }
        if let ringOutdatedAt, newest.time < step.stamp.sinceBoot(at: ringOutdatedAt) { return }
        ringOutdatedAt = nil
        adopt(number, measuredAt: newest.hasKnownAge ? newest.time : step.now, by: rule, step)
    }

    /// A retained value within the limits shows that the ring's value is outdated. Its age is unknown, so it changes
    /// nothing once there is a later reading.
    mutating func noteRetained(_ retained: Value, by rule: AlarmRule, _ step: Step) {
        guard case .inRing = stored, rule.window == nil, hold.start != nil,
            let number: Double = rule.number(of: retained),
            !rule.isViolated(by: number, isActive: false)
        else { return }
        ringOutdatedAt = step.stamp.wall
        value = nil
        stopHold()
    }

    /// Gets a retained value that differs from the newest reading. It can start a hold, but stops none.
    mutating func observeRetained(_ retained: Observation, by rule: AlarmRule, _ step: Step) {
        guard rule.window == nil, hold.start == nil, let number: Double = rule.number(of: retained.value),
            rule.isViolated(by: number, isActive: false)
        else { return }
        stored = .retained
        hasValueEnded = false
        valueAt = retained.time
        catchesUpUntil = step.now + RuleTiming.catchUpTime
        hold.endGap(at: step.now)
        adopt(number, measuredAt: retained.time, by: rule, step)
    }

    /// Gets a reading that is too old to be current, or that waits for the end of its burst. It starts and stops a
    /// hold. ``Backlog`` reports a violation without a hold.
    mutating func observeHistory(_ reading: Observation, by rule: AlarmRule, _ step: Step) {
        guard rule.window == nil, let number: Double = reading.unendedValue.flatMap(rule.number) else { return }
        if case .inRing(false) = stored {
            // The time of that value means nothing.
        } else if value != nil, reading.time <= valueAt {
            return
        }
        stored = .history
        ringValue = number
        hasValueEnded = false
        valueAt = reading.time
        catchesUpUntil = step.now + RuleTiming.catchUpTime
        hold.endGap(at: step.now)
        if rule.hold == .zero, hold.start == nil {
            value = number
        } else {
            adopt(number, measuredAt: reading.time, by: rule, step)
        }
    }

    private mutating func adopt(_ number: Double, measuredAt: Duration, by rule: AlarmRule, _ step: Step) {
        value = number
        if rule.isViolated(by: number, isActive: false) {
            beginHold(at: step.now, measuredAt: measuredAt, by: rule, step)
        } else {
            stopHold()
        }
    }

    /// Replaces the window by one with the stored readings, and adds a live reading that is later than these.
    mutating func adopt(_ refill: HistoryRequest.Refill, by rule: AlarmRule, _ step: Step) {
        guard let last: Duration = refill.lastReadingAt else { return }
        var refill: HistoryRequest.Refill = refill
        if window != nil, heardAt > last + CurrentValues.tolerance { refill.add(windowInput, at: heardAt) }
        // The ring does not have the time of that end.
        if hasValueEnded { refill.window.add(nil, at: last) }
        refill.skipDowntime(before: step.now)
        window = refill.window
        followCorrections(step)
        if !hasReading {
            stored = .inRing(hasKnownAge: true)
            valueAt = last
        }
        // A result changes only with a reading, and not because earlier readings have left the window.
        guard isLive || savedHold != nil, let result: Double = refill.window.result else { return }
        adopt(result, measuredAt: step.now, by: rule, step)
    }

    // MARK: Gaps

    /// A window that follows the values through time has its own gaps.
    mutating func loseValue(at time: Duration, by rule: AlarmRule) {
        guard time >= heardAt else { return }
        hasValueEnded = true
        if !rule.aggregate.followsTime { hold.beginGap(.noValue, at: time) }
    }

    mutating func becameUnreachable(at time: Duration, by rule: AlarmRule) {
        if !rule.aggregate.followsTime { hold.beginGap(.outOfReach, at: max(time, heardAt)) }
    }

    /// A lost value returns only with a reading.
    mutating func becameReachable(at time: Duration) {
        guard hold.gap?.cause == .outOfReach else { return }
        hold.endGap(at: time)
        catchesUpUntil = time + RuleTiming.catchUpTime
    }

    // MARK: Silence

    /// The length of the present silence, without the times in which this gateway could not listen.
    ///
    /// - Parameter heardUntil: See ``Isolation/heardUntil``.
    func quietTime(heardUntil: Duration) -> Duration { heardUntil - deafTime - lastSignOfLife }

    /// The time until the alarm is silent, unless its sensor is known to be on time.
    func timeUntilSilent(after silence: Duration, now: Duration) -> Duration? {
        let quiet = now - lastSignOfLife
        return quiet > (interval ?? .zero) * 1.5 ? silence + deafTime - quiet : nil
    }

    mutating func discountSilence(by time: Duration) { deafTime += time }

    /// Without a site: a peer has stored the reading.
    mutating func handOver(_ reading: Observation) {
        hear(reading)
        reader = .peer
        stopHold()
    }

    private mutating func hear(_ reading: Observation) {
        if hasReading { interval = reading.time - heardAt }
        heardAt = hasReading ? max(heardAt, reading.time) : reading.time
        hasReading = true
        deafTime = .zero
        source = reading.source
    }

    /// Compares the last value with the limits of a rule that has replaced `old`.
    mutating func adapt(to rule: AlarmRule, from old: AlarmRule, now: Duration) {
        if !rule.hasSameWindow(as: old) {
            clearWindow()
            needsRefill = true
        }
        if isViolated(rule) { hold.begin(at: now) } else { hold.stop() }
    }

    mutating func followCorrections(_ step: Step) { window?.followCorrections(of: source, step) }

    mutating func clearWindow() {
        window = nil
        value = nil
        hold = HoldTimer()
    }

    private func isViolated(_ rule: AlarmRule, isActive: Bool = false) -> Bool {
        value.map { rule.isViolated(by: $0, isActive: isActive) } == true
    }

    /// The state that the alarm should have at `time`.
    ///
    /// - Parameter heardUntil: See ``Isolation/heardUntil``.
    mutating func verdict(_ rule: AlarmRule, announced: AlarmState, at time: Duration, heardUntil: Duration)
        -> AlarmState
    {
        if announced != .silent { wasBeyondLimit = announced == .beyondLimit }
        // A silence that is known does not end because this gateway cannot confirm it.
        let end = announced == .silent ? time : min(time, heardUntil) - deafTime
        if let silence = rule.silence, end - lastSignOfLife > silence { return .silent }
        let mayChange: Bool =
            switch announced {
            case .normal: true
            case .beyondLimit: !rule.lacksLimit && (isLive || mayEndByHistory(rule, at: time))
            case .silent: isLive
            }
        guard mayChange else { return announced }
        guard value != nil else { return announced == .beyondLimit && rule.hasThreshold ? .beyondLimit : .normal }
        if wasBeyondLimit, isViolated(rule, isActive: true) { return .beyondLimit }
        guard let violationTime = violationTime(at: time) else { return .normal }
        return violationTime >= rule.hold && !isCatchingUp(at: time) ? .beyondLimit : announced
    }

    /// `true` while a later reading than the compared one may be waiting.
    private func isCatchingUp(at time: Duration) -> Bool {
        catchesUpUntil.map { time < $0 } == true || !isLive && hold.gap != nil
    }

    /// `true` if the newest reading has arrived late, and may end the alarm. Some loggers are always late. The end of
    /// an alarm with a command may start a relay, and so needs a live reading.
    private func mayEndByHistory(_ rule: AlarmRule, at time: Duration) -> Bool {
        guard case .history = stored else { return false }
        return rule.command.isEmpty && rule.clearCommand.isEmpty && !isCatchingUp(at: time)
    }

    /// The earliest time at which an alarm that is not active needs a verdict without a further reading; `nil` for
    /// never.
    func deadline(silence: Duration?, hold: Duration, now: Duration) -> Duration? {
        guard reader != .peer else { return nil }
        if reader == .successor || missed != nil || wasBeyondLimit { return now }
        return self.hold.start.map { $0 + hold }.orEarlier(silence.map { lastSignOfLife + deafTime + $0 })
    }

    /// For how long the value is known to have been beyond its limit; `nil` if it is not.
    func violationTime(at time: Duration) -> Duration? { hold.elapsed(at: time) }

    /// The time from the first sign of an alarm in this state until it was due.
    func onset(of state: AlarmState, by rule: AlarmRule) -> ClosedRange<Duration> {
        let start = state == .silent ? lastSignOfLife : hold.start ?? heardAt
        return start...start + (state == .silent ? rule.silence ?? .zero : rule.hold)
    }

    /// A stored value states its age.
    func detail(_ rule: AlarmRule, isBeyond: Bool, now: Duration) -> String {
        let unit: String? = rule.unit(ofSeriesIn: source.series.unit)
        let text: String = rule.detail(of: value.map { ($0, unit) }, isBeyond: isBeyond)
        switch stored {
        case nil: return text
        case .inRing(hasKnownAge: false): return text + " (a stored value of unknown age)"
        case .retained: return text + " (a retained value)"
        case .inRing, .history: return text + " (measured \((now - valueAt).wholeUnits.text) ago)"
        }
    }

    func measurement(_ rule: AlarmRule) -> AlarmChange.Measurement? {
        let time: Duration? =
            switch stored {
            case .inRing(hasKnownAge: false), .retained: nil
            case .inRing, .history, nil: valueAt
            }
        return value.map {
            AlarmChange.Measurement(value: $0, unit: rule.unit(ofSeriesIn: source.series.unit), time: time)
        }
    }

    /// A violation that the holder may have missed. It is returned once.
    mutating func takeMissed(now: Duration) -> Missed? {
        missed.take().flatMap { now - $0.endedAt < RuleTiming.missedViolationMemory ? $0 : nil }
    }

    /// A copy whose ``deafTime`` includes a deafness that still lasts.
    func including(deafnessSince start: Duration, now: Duration) -> AlarmEvidence {
        var copy = self
        copy.deafTime += max(now - max(start, heardAt), .zero)
        return copy
    }

    /// Adds what another gateway knows: a later reading, or an earlier beginning of the present violation or silence.
    ///
    /// - Parameter heardUntil: That of this gateway, before it has learned from the other.
    mutating func merge(_ other: AlarmEvidence, by rule: AlarmRule, heardUntil: Duration, now: Duration) {
        // A peer vouches only for the time in which it could hear. It may have restarted while this gateway was deaf.
        let both = [including(deafnessSince: heardUntil, now: now), other]
        if let last = both.filter(\.hasReading).map(\.heardAt).max() {
            deafTime = both.map { $0.deafTime + max($0.heardAt - last, .zero) }.reduce(max(now - last, .zero), min)
        }
        guard other.hasReading else {
            if !hasReading { heardAt = min(heardAt, other.heardAt) }
            return
        }
        // A gateway that was away counts that gap, as it has missed the readings within the limits.
        var theirStart: Duration? = other.hold.start
        if let start = theirStart, let withinLimitsAt, start < withinLimitsAt { theirStart = hold.start }
        if !hasReading || other.heardAt > heardAt + CurrentValues.tolerance {
            hasReading = true
            heardAt = other.heardAt
            value = other.value
            ringValue = nil
            valueAt = heardAt
            becomeLive(at: heardAt)
            stopHold()
            // The other gateway may have other limits for a moment.
            if isViolated(rule) { hold.begin(at: theirStart ?? heardAt) }
        } else if let theirStart, heardAt - other.heardAt < CurrentValues.tolerance {
            hold.extend(to: theirStart)
        }
    }

    // MARK: Encoding

    /// The window is left out: a gateway that has just started fills its own.
    func write(to bytes: inout [UInt8]) {
        bytes.append(source: source)
        bytes.append(duration: heardAt)
        // A peer would take the value for a live one.
        if case .retained = stored { bytes.append(flag: false) } else { bytes.append(flag: hasReading) }
        bytes.append(optional: value) { $0.append(double: $1) }
        bytes.append(optional: hold.start) { $0.append(duration: $1) }
    }

    /// - Parameter offset: This gateway's clock minus that of the writer.
    init(from reader: inout ByteReader, offset: Duration) throws {
        source = try reader.siteSeries()
        heardAt = try reader.duration() + offset
        hasReading = try reader.flag()
        value = try reader.optional { try $0.double() }
        hold = HoldTimer(start: try reader.optional { try $0.duration() + offset })
    }
}
