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
/// | any | no reading since the start | unchanged |
/// | normal | beyond a limit for `hold`, without the times in which the value was not known | beyond the limit |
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

    /// Why the value is not known at present.
    enum Gap: Sendable {
        case noValue, outOfReach
    }

    /// Longer than a takeover.
    private static let missedTime = Duration.seconds(10)
    /// A reading is live if it gets here within this time. That is longer than a commit, and shorter than a takeover.
    private static let liveTime = Duration.seconds(3)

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
    /// Without hysteresis.
    private var violatedSince: Duration?
    private var gap: (cause: Gap, since: Duration)?
    /// The time between the last two readings.
    private var interval: Duration?
    /// `true` if the alarm was beyond its limit when the sensor fell silent.
    private var wasBeyondLimit = false
    private var window = Window()
    private var timed: TimedWindow?
    var reader = Reader.thisGateway
    var missed: Missed?
    /// It counts if the first reading after a restart is still beyond the limit.
    var savedHold: SavedHold?

    init(_ source: SiteSeries, now: Duration) {
        self.source = source
        heardAt = now
    }

    /// The last reading, or a later value within the `deadband`.
    var lastSignOfLife: Duration { max(heardAt, repeatedAt ?? heardAt) }

    func accepts(_ reading: Observation, now: Duration) -> Bool {
        guard hasReading else { return true }
        // The successor of a dead gateway stores its last messages again, with their times.
        let isCopy =
            reading.value == lastLiveValue && now - reading.time > Self.liveTime
            && reading.time <= heardAt + CurrentValues.tolerance
        return !isCopy && heardAt - CurrentValues.tolerance <= reading.time
    }

    /// `true` for an old reading that the site has had before. It comes again from a ring after a restart.
    func isRecalled(_ reading: Observation, now: Duration) -> Bool {
        guard now - reading.time > Self.liveTime else { return false }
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
        lastLiveValue = step.now - reading.time <= Self.liveTime ? reading.value : nil
        if rule.aggregate.followsTime {
            if timed == nil { timed = TimedWindow(rule, meaning: step.rules.meaning(of: source), at: heardAt) }
            timed?.add(reading.unendedValue.flatMap(rule.number), at: heardAt)
            return advance(to: heardAt, by: rule)
        }
        guard var number = reading.unendedValue.flatMap(rule.number) else { return beginGap(.noValue, at: heardAt) }
        endGap(at: heardAt)
        if let length = rule.window {
            guard let aggregate = window.add(number, at: heardAt, length: length, rule.aggregate), aggregate.isFinite
            else { return }
            number = aggregate
        }
        let credit = savedHold.take()?.credit(at: step.stamp.wall, maximumAge: rule.maximumAge) ?? .zero
        if rule.isViolated(by: number, isActive: false) {
            violatedSince = violatedSince ?? heardAt - credit
        } else if let since = violatedSince.take(), mayBeMissed, heardAt - since >= rule.hold {
            missed = Missed(
                detail: detail(rule, isBeyond: true), measurement: measurement(rule), since: since, heardAt: earlier,
                endedAt: step.now)
        }
        value = number
    }

    /// Moves a window that follows the values through time. A part of the window proves only that a sum is too large.
    mutating func advance(to time: Duration, by rule: AlarmRule) {
        guard let (number, isWhole) = timed?.result(at: time), number.isFinite,
            isWhole || number > rule.above ?? .infinity
        else { return }
        value = number
        violatedSince = rule.isViolated(by: number, isActive: false) ? violatedSince ?? time : nil
    }

    /// Gets the end of the value, or a sign that it still holds.
    mutating func follow(_ news: Observation) {
        if news.kind == .ended { timed?.add(nil, at: news.time) } else { timed?.confirm(at: news.time) }
    }

    mutating func repeated(at time: Duration) {
        repeatedAt = max(repeatedAt ?? time, time)
        endGap(at: time)
        deafTime = .zero
    }

    /// A window that follows the values through time has its own gaps.
    mutating func beginGap(_ cause: Gap, at time: Duration) {
        guard timed == nil, time >= heardAt, gap?.cause != .noValue else { return }
        gap = (cause, gap?.since ?? time)
    }

    /// A lost value returns only with a reading.
    mutating func becameReachable(at time: Duration) {
        if gap?.cause == .outOfReach { endGap(at: time) }
    }

    /// Moves the beginning of the violation, so that the gap does not count towards `hold`.
    private mutating func endGap(at time: Duration) {
        guard let gap, time >= gap.since else { return }
        self.gap = nil
        violatedSince = violatedSince.map { min($0, gap.since) + (time - gap.since) }
    }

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
        violatedSince = nil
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
        if rule.window != old.window || rule.aggregate != old.aggregate || rule.threshold != old.threshold {
            clearWindow()
        }
        violatedSince = isViolated(rule) ? violatedSince ?? now : nil
    }

    mutating func clearWindow() {
        window = Window()
        timed = nil
        gap = nil
        value = nil
        violatedSince = nil
    }

    private func isViolated(_ rule: AlarmRule, isActive: Bool = false) -> Bool {
        value.map { rule.isViolated(by: $0, isActive: isActive) } == true
    }

    /// The state that the alarm should have at `time`.
    ///
    /// - Parameter heardUntil: See ``Contact/heardUntil(now:)``.
    mutating func verdict(_ rule: AlarmRule, announced: AlarmState, at time: Duration, heardUntil: Duration)
        -> AlarmState
    {
        if announced != .silent { wasBeyondLimit = announced == .beyondLimit }
        // A silence that is known does not end because this gateway cannot confirm it.
        let end = announced == .silent ? time : min(time, heardUntil) - deafTime
        if let silence = rule.silence, end - lastSignOfLife > silence { return .silent }
        guard hasReading, announced != .beyondLimit || !rule.lacksLimit else { return announced }
        guard value != nil else { return announced == .beyondLimit && rule.hasThreshold ? .beyondLimit : .normal }
        if wasBeyondLimit, isViolated(rule, isActive: true) { return .beyondLimit }
        guard let violationTime = violationTime(at: time) else { return .normal }
        return violationTime >= rule.hold ? .beyondLimit : announced
    }

    /// The earliest time at which an alarm that is not active needs a verdict without a further reading; `nil` for
    /// never.
    func deadline(silence: Duration?, hold: Duration, now: Duration) -> Duration? {
        guard reader != .peer else { return nil }
        if reader == .successor || missed != nil || wasBeyondLimit { return now }
        return violatedSince.map { $0 + hold }.orEarlier(silence.map { lastSignOfLife + deafTime + $0 })
    }

    /// For how long the value is known to have been beyond its limit; `nil` if it is not.
    func violationTime(at time: Duration) -> Duration? {
        guard let violatedSince else { return nil }
        let knownUntil = gap.map { max($0.since, violatedSince) } ?? time
        return min(time, knownUntil) - violatedSince
    }

    /// The time from the first sign of an alarm in this state until it was due.
    func onset(of state: AlarmState, by rule: AlarmRule) -> ClosedRange<Duration> {
        let start = state == .silent ? lastSignOfLife : violatedSince ?? heardAt
        return start...start + (state == .silent ? rule.silence ?? .zero : rule.hold)
    }

    func detail(_ rule: AlarmRule, isBeyond: Bool) -> String {
        rule.detail(of: value.map { ($0, rule.unit(ofSeriesIn: source.series.unit)) }, isBeyond: isBeyond)
    }

    func measurement(_ rule: AlarmRule) -> AlarmChange.Measurement? {
        value.map { AlarmChange.Measurement(value: $0, unit: rule.unit(ofSeriesIn: source.series.unit), time: heardAt) }
    }

    /// A violation that the holder may have missed. It is returned once.
    mutating func takeMissed(now: Duration) -> Missed? {
        missed.take().flatMap { now - $0.endedAt < Self.missedTime ? $0 : nil }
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
        if !hasReading || other.heardAt > heardAt + CurrentValues.tolerance {
            hasReading = true
            heardAt = other.heardAt
            value = other.value
            savedHold = nil
            endGap(at: heardAt)
            // The other gateway may have other limits for a moment.
            violatedSince = isViolated(rule) ? other.violatedSince ?? heardAt : nil
        } else if let ours = violatedSince, let theirs = other.violatedSince,
            heardAt - other.heardAt < CurrentValues.tolerance
        {
            violatedSince = min(ours, theirs)
        }
    }

    // MARK: Encoding

    /// The window is left out: a gateway that has just started fills its own.
    func write(to bytes: inout [UInt8]) {
        bytes.append(source: source)
        bytes.append(duration: heardAt)
        bytes.append(flag: hasReading)
        bytes.append(optional: value) { $0.append(double: $1) }
        bytes.append(optional: violatedSince) { $0.append(duration: $1) }
    }

    /// - Parameter offset: This gateway's clock minus that of the writer.
    init(from reader: inout ByteReader, offset: Duration) throws {
        source = try reader.siteSeries()
        heardAt = try reader.duration() + offset
        hasReading = try reader.flag()
        value = try reader.optional { try $0.double() }
        violatedSince = try reader.optional { try $0.duration() + offset }
    }
}
