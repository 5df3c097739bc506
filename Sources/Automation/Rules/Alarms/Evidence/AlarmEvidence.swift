import Catalogue
import Model

/// Whether an alarm is active, and why.
enum AlarmState: Sendable {
    case normal
    case beyondLimit
    case silent
}

/// The timers and the window of one alarm. Its value is in ``CurrentValues``, and its notifications in the ``FactSet``.
///
/// This file follows the live readings. The extensions add stored values and the evidence of peers, and draw the
/// verdict. Only these four files change the properties, except ``needsRefill`` and ``missed``.
struct AlarmEvidence: Sendable {
    /// A violation that began and ended while this gateway did not decide: between two looks at its conditions, or
    /// while its holder may have been dead already.
    struct Missed: Sendable {
        let detail: String
        let measurement: AlarmChange.Measurement?
        let since: Duration
        /// The time of its last reading.
        let heardAt: Duration
        let endedAt: Duration
    }

    /// Where the compared value comes from, if no gateway has received it as a current one.
    enum StoredValue: Sendable {
        /// The ring had it when the alarm was added.
        case inRing(hasKnownAge: Bool)
        /// The reading has arrived too late, or a later one is about to replace it.
        case history
        /// A broker retains it. It may be the sensor's last message, or an old one after a rollback.
        case retained
    }

    /// A number that the limits are compared with, and the time of its measurement.
    struct Compared: Sendable {
        let number: Double
        let time: Duration
        /// The value that the number stands for; `nil` for the result of a window.
        var value: Value?
    }

    /// The part of a rule that shows whether a reading can change anything. A rule is too large to be copied for each.
    struct CalmLimits: Sendable {
        fileprivate let lowest: Double
        fileprivate let highest: Double
        fileprivate let maximumAge: Duration
        let silence: Duration?

        /// Returns `nil` for a rule with a window or a state.
        init?(_ rule: AlarmRule) {
            guard rule.window == nil, rule.state == nil else { return nil }
            lowest = rule.below ?? -.infinity
            highest = rule.above ?? .infinity
            maximumAge = min(rule.maximumAge, RuleTiming.liveReadingAge)
            silence = rule.silence
        }
    }

    var source: SiteSeries
    var states: StateNames
    /// The time of the last reading, or the beginning of the watch if there was none.
    var heardAt: Duration
    var hasReading = false
    private var wasLastReadingLive: Bool = false
    /// `true` if the compared value is one within the `deadband`, which the ring does not have.
    private(set) var isValueUnstored: Bool = false
    /// The time of the last value within the `deadband`. That is not a reading, but it ends a silence.
    private var repeatedAt: Duration?
    /// The part of the present silence in which this gateway could not listen.
    var deafTime = Duration.zero
    /// `false` while the last value of the series does not count, as it has ended or was outdated before the start.
    var comparesValue: Bool = false
    /// Where the value comes from; `nil` once a live reading has replaced or confirmed it.
    var stored: StoredValue?
    /// Counts the time beyond the limit. It ignores the hysteresis.
    var hold = HoldTimer()
    /// The time of the last live reading within the limits.
    var withinLimitsAt: Duration?
    /// `true` if a live reading has shown the present violation. Only such a violation is announced after its end.
    private var wasLiveViolation: Bool = false
    /// No limit alarm begins before this time, unless a live reading arrives.
    var catchesUpUntil: Duration?
    /// The time between the last two readings.
    private var interval: Duration?
    /// `true` if the alarm was beyond its limit when the sensor fell silent.
    var wasBeyondLimit = false
    /// The sliding window; `nil` if the rule has none, or until it has a reading.
    var window: AlarmWindow?
    /// The last result of the window.
    var result: Compared?
    /// `true` from the end of the value until the next usable reading.
    var hasValueEnded: Bool = false
    /// `true` until the stored readings were requested for the window.
    var needsRefill: Bool = true
    /// A violation that no gateway may have announced.
    var missed: Missed?
    /// The hold of the last process, until there is a value. It counts if that is beyond the limit.
    var savedHold: SavedTimer?
    /// When the last process has counted the silence that this one continues.
    var silenceSavedAt: UnixTime?
    /// When a gateway has last known better than the ring. See ``isRingOutdated(for:_:)``.
    var ringOutdatedAt: UnixTime?

    init(_ source: SiteSeries, states: StateNames, now: Duration) {
        self.source = source
        self.states = states
        heardAt = now
    }

    /// Continues the timers of the last process. The time since then is no silence, as no gateway may have listened.
    mutating func resume(_ timers: SavedTimers.Entries, by rule: AlarmRule) {
        savedHold = timers.hold
        ringOutdatedAt = timers.outdatedValue?.savedAt
        guard let saved = timers.silence, let length = rule.silence else { return }
        heardAt -= max(min(saved.elapsed, length - RuleTiming.catchUpTime), .zero)
        silenceSavedAt = saved.savedAt
    }

    /// `true` if a gateway has received the compared value as a current one.
    var isLive: Bool { hasReading && stored == nil }

    /// The time of the last reading, or of a later value within the `deadband`.
    var lastSignOfLife: Duration { max(heardAt, repeatedAt ?? heardAt) }

    /// Returns the number that the rule compares; `nil` if it cannot use the value.
    func number(of value: Value?, by rule: AlarmRule) -> Double? {
        value.flatMap { rule.number(of: $0, states: states) }
    }

    /// Returns what the limits are compared with: the result of the window, or else the last value of the series.
    func compared(by rule: AlarmRule, _ values: CurrentValues) -> Compared? {
        guard rule.window == nil else { return result }
        if case .retained = stored { return compared(values.contradictions[source], by: rule) }
        return compared(values.lastValue(of: source), by: rule)
    }

    /// - Parameter value: A value of the table.
    private func compared(_ value: Observation?, by rule: AlarmRule) -> Compared? {
        guard rule.window == nil else { return result }
        guard comparesValue, let value, let number = number(of: value.comparedValue, by: rule) else {
            return nil
        }
        return Compared(number: number, time: value.time, value: value.comparedValue)
    }

    /// Returns `false` for a reading that is older than the last one, or a copy of it.
    func accepts(_ reading: Observation, after previous: Observation?, now: Duration) -> Bool {
        guard hasReading else { return true }
        // The successor of a dead gateway stores its last messages again, with their times.
        let isCopy =
            wasLastReadingLive && reading.value == previous?.value && now - reading.time > RuleTiming.liveReadingAge
            && reading.time <= heardAt + CurrentValues.tolerance
        return !isCopy && heardAt - CurrentValues.tolerance <= reading.time
    }

    /// `true` for an old reading that the site has had before. It comes again from a ring after a restart.
    func isRecalled(_ reading: Observation, now: Duration) -> Bool {
        guard now - reading.time > RuleTiming.liveReadingAge else { return false }
        return hasReading ? reading.time <= heardAt + CurrentValues.tolerance : reading.origin != .thisGateway
    }

    /// Gets a new reading if it is live and within the limits, as the last one was. Returns `false` for any other.
    mutating func observeCalm(_ reading: Observation, number: Double, _ limits: CalmLimits, now: Duration) -> Bool {
        guard number >= limits.lowest, number <= limits.highest, now - reading.time <= limits.maximumAge,
            hasReading, stored == nil, comparesValue, !hasValueEnded, !wasBeyondLimit, hold.start == nil,
            hold.gap == nil,
            savedHold == nil, reading.time > heardAt, limits.silence.map({ now - heardAt < $0 }) ?? true,
            reading.series == source.series
        else { return false }
        hear(reading)
        wasLastReadingLive = true
        withinLimitsAt = heardAt
        catchesUpUntil = nil
        return true
    }

    /// Gets a new reading.
    ///
    /// - Parameter mayBeMissed: `true` if the alarm is not active, and this reading leads to no verdict.
    mutating func observe(
        _ reading: Observation, _ change: ValueChange, by rule: AlarmRule, mayBeMissed: Bool, _ step: Step
    ) {
        if reading.series.unit != source.series.unit { clearWindow() }
        let earlier = lastSignOfLife
        let beforeWatch = !hasReading && reading.origin == .peer ? heardAt - reading.time : .zero
        hear(reading)
        // Only the peer's state tells whether anybody has listened between its reading and the start of this gateway.
        deafTime = max(beforeWatch, .zero)
        wasLastReadingLive = step.now - reading.time <= RuleTiming.liveReadingAge
        let number = self.number(of: reading.unendedValue, by: rule)
        // A stored value in a window stays a stored one until the window has a usable reading.
        if number != nil { becomeLive(at: heardAt) } else { loseValue(at: heardAt, by: rule) }
        let previous = mayBeMissed ? compared(change.previous, by: rule) : nil
        guard rule.window != nil else {
            guard number != nil, let last = self.number(of: change.last?.comparedValue, by: rule) else {
                return
            }
            return compare(last, at: heardAt, by: rule, replacing: previous.map { ($0, earlier) }, step)
        }
        if window == nil { window = AlarmWindow(rule, on: source, step) }
        window?.add(number, at: heardAt)
        if rule.aggregate.followsTime {
            advance(to: heardAt, by: rule, step)
        } else if number != nil, let new = window?.result {
            compare(new, at: heardAt, by: rule, replacing: previous.map { ($0, earlier) }, step)
            result = Compared(number: new, time: heardAt)
        }
    }

    /// Gets a sign that the current value still holds. That may be a value within the `deadband`, which is a reading
    /// for the limits, but not for a window.
    mutating func confirm(
        _ current: Observation, after previous: Observation?, by rule: AlarmRule, mayBeMissed: Bool, _ step: Step
    ) {
        guard let number = number(of: current.comparedValue, by: rule) else { return }
        let time = max(current.time, heardAt)
        let previous = compared(previous, by: rule)
        let isKnown = isLive && number == previous?.number
        if !hasReading { source = current.source }
        isValueUnstored = current.actual != nil
        hasReading = true
        becomeLive(at: time)
        if rule.window == nil, !isKnown {
            compare(number, at: time, by: rule, replacing: mayBeMissed ? previous.map { ($0, $0.time) } : nil, step)
        } else if hold.start != nil {
            hold.confirm(at: time)
        }
    }

    /// Records that a gateway has received the value as a current one.
    mutating func becomeLive(at time: Duration) {
        hold.endGap(at: time)
        hasValueEnded = false
        stored = nil
        catchesUpUntil = nil
        silenceSavedAt = nil
    }

    /// Compares a live value with the limits, and starts or stops the hold.
    ///
    /// - Parameter previous: The last value and when it was heard, if a violation that ends now may have been missed.
    private mutating func compare(
        _ number: Double, at time: Duration, by rule: AlarmRule,
        replacing previous: (value: Compared, heardAt: Duration)?, _ step: Step
    ) {
        if rule.isViolated(by: number, isActive: false) {
            beginHold(at: time, measuredAt: time, by: rule, step)
            hold.confirm(at: time)
        } else {
            if let previous, let since = hold.start, time - since >= rule.hold, wasLiveViolation {
                missed = Missed(
                    detail: detail(of: previous.value, rule, isBeyond: true, now: step.now),
                    measurement: measurement(of: previous.value, rule), since: since, heardAt: previous.heardAt,
                    endedAt: step.now)
            }
            stopHold()
            withinLimitsAt = time
        }
        comparesValue = true
        wasLiveViolation = hold.start != nil
    }

    /// Starts the hold unless it runs, and continues that of the last process. The time in which this process has not
    /// watched the value is a gap. With `when` or a schedule it never counts, as the alarm may not have been armed.
    mutating func beginHold(at time: Duration, measuredAt: Duration, by rule: AlarmRule, _ step: Step) {
        var start = time
        var onset = measuredAt
        if let saved = savedHold.take() {
            start -= saved.elapsed
            if step.timestamp.isTrusted {
                onset = min(onset, step.timestamp.sinceBoot(at: saved.savedAt) - saved.elapsed)
            }
        }
        hold.begin(at: start, uncounted: rule.when.isEmpty && rule.schedule == nil ? start - onset : .zero)
    }

    mutating func stopHold() {
        hold.stop()
        savedHold = nil
        wasLiveViolation = false
    }

    /// Moves a window that follows the values through time. A part of the window proves only that a sum is too large.
    mutating func advance(to time: Duration, by rule: AlarmRule, _ step: Step) {
        guard let (number, isWhole) = window?.advance(to: time), number.isFinite,
            isWhole || number > rule.above ?? .infinity
        else { return }
        result = Compared(number: number, time: hasReading ? heardAt : result?.time ?? time)
        if rule.isViolated(by: number, isActive: false) {
            beginHold(at: time, measuredAt: time, by: rule, step)
        } else {
            stopHold()
        }
    }

    /// Gets the end of the value, or a sign that it still holds.
    mutating func follow(_ news: Observation) { window?.follow(news) }

    /// Records that a value within the `deadband` has arrived.
    mutating func repeated(at time: Duration) {
        repeatedAt = max(repeatedAt ?? time, time)
        deafTime = .zero
    }

    // MARK: Gaps

    /// Records the end of the value, which pauses the hold. A window that follows its values through time has its own
    /// gaps.
    mutating func loseValue(at time: Duration, by rule: AlarmRule) {
        guard time >= heardAt else { return }
        hasValueEnded = true
        if !rule.aggregate.followsTime { hold.beginGap(.noValue, at: time) }
    }

    /// Pauses the hold, as no gateway can get the readings.
    mutating func becameUnreachable(at time: Duration, by rule: AlarmRule) {
        if !rule.aggregate.followsTime { hold.beginGap(.outOfReach, at: max(time, heardAt)) }
    }

    /// Continues a hold that was paused because the series was out of reach. A lost value returns only with a reading.
    mutating func becameReachable(at time: Duration) {
        guard hold.gap?.cause == .outOfReach else { return }
        hold.endGap(at: time)
        catchesUpUntil = time + RuleTiming.catchUpTime
    }

    // MARK: Silence

    /// Returns the length of the present silence, without the times in which this gateway could not listen.
    ///
    /// - Parameter heardUntil: See ``Isolation/heardUntil``.
    func quietTime(heardUntil: Duration) -> Duration { heardUntil - deafTime - lastSignOfLife }

    /// Returns the time until the alarm is silent; `nil` if its sensor is on time.
    func timeUntilSilent(after silence: Duration, now: Duration) -> Duration? {
        let quiet = now - lastSignOfLife
        return quiet > (interval ?? .zero) * 1.5 ? silence + deafTime - quiet : nil
    }

    /// Leaves out of the present silence a time in which the gateway could not listen.
    mutating func discountSilence(by time: Duration) { deafTime += time }

    private mutating func hear(_ reading: Observation) {
        if hasReading { interval = reading.time - heardAt }
        heardAt = hasReading ? max(heardAt, reading.time) : reading.time
        hasReading = true
        isValueUnstored = reading.actual != nil
        deafTime = .zero
        source = reading.source
    }

    // MARK: Edits

    /// Compares the last value with the limits of a rule that has replaced `old`.
    mutating func adapt(to rule: AlarmRule, from old: AlarmRule, _ values: CurrentValues, now: Duration) {
        if !rule.hasSameWindow(as: old) {
            clearWindow()
            needsRefill = true
        }
        if isViolated(rule, values) { hold.begin(at: now) } else { hold.stop() }
    }

    /// Adopts edits of the series' `scale` and `offset`, so that they do not count as an increase.
    mutating func followCorrections(_ step: Step) { window?.followCorrections(of: source, step) }

    /// Forgets the window, its result and the hold.
    mutating func clearWindow() {
        window = nil
        result = nil
        comparesValue = false
        hold = HoldTimer()
    }

    /// Returns `true` if the value is beyond a limit. It ignores the hysteresis.
    func isViolated(_ rule: AlarmRule, _ values: CurrentValues) -> Bool {
        compared(by: rule, values).map { rule.isViolated(by: $0.number, isActive: false) } == true
    }
}
