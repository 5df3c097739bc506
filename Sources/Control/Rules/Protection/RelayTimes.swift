/// The level of a relay, and for how long it has had that. In doubt the time is too short, so that no relay starts
/// early.
///
/// | the time off counts from | as |
/// |---|---|
/// | the first report of off after one of on | it may have stopped just then |
/// | the end of a gap that began while it was on, or before it had answered an `on` | it may have run until then |
/// | the end of a gap of more than a minute, and the start of this gateway | nobody knows what it did meanwhile |
/// | the ``RelayRecord`` of a peer | that peer has watched it |
///
/// A gap is a time in which the level is known neither to this gateway nor to the peer that switches the relay.
struct RelayTimes: Sendable {
    /// A relay with a poor radio link must not wait after each reconnection.
    private static let longestGap = Duration.seconds(60)
    /// A record is not renewed for less.
    private static let tolerance = Duration.seconds(1)

    /// `nil` unless the relay has reported since it was last out of reach.
    private(set) var level: Bool?
    /// When the level last became known; `nil` if it never was.
    private(set) var returnedAt: Duration?
    /// The last state that was sent, until the relay has answered it.
    private(set) var unanswered: (isOn: Bool, sentAt: Duration)?
    /// `true` until a report shows that it is off.
    private(set) var mayBeOn = false
    private var lastOnAt: Duration?
    /// When the level was last known; `nil` if it never was.
    private var watchedAt: Duration?
    /// The end of the last long gap; `nil` if the record of a peer includes that.
    private var unwatchedUntil: Duration?

    init(now: Duration) { unwatchedUntil = now }

    /// `true` if it is off, and no `on` can still reach it.
    var isConfirmedOff: Bool { level == false && unanswered == nil }

    /// `true` if it has this level, and the other one is not on its way.
    func stays(_ isOn: Bool) -> Bool { level == isOn && unanswered?.isOn != !isOn }

    // MARK: Events

    /// - Parameter timeout: A report before that may have crossed the last state that was sent.
    mutating func report(isOn: Bool, timeout: Duration, now: Duration) {
        if level == nil {
            extendGap(until: now)
            returnedAt = now
        }
        if isOn || mayBeOn { lastOnAt = now }
        if let sent = unanswered, sent.isOn == isOn || now - sent.sentAt >= timeout { unanswered = nil }
        mayBeOn = isOn
        level = isOn
        watchedAt = now
    }

    mutating func send(isOn: Bool, now: Duration) {
        if !isOn, unanswered?.isOn == true { mayBeOn = true }
        unanswered = (isOn, now)
    }

    /// The last state that was sent is known to have had no effect.
    mutating func cancelSending() { unanswered = nil }

    mutating func markLevelUnknown(now: Duration) {
        if unanswered?.isOn == true { mayBeOn = true }
        if mayBeOn { lastOnAt = now }
        level = nil
        extendGap(until: now)
    }

    private mutating func extendGap(until now: Duration) {
        if watchedAt.map({ now - $0 > Self.longestGap }) != false { unwatchedUntil = now }
    }

    /// Call it at each step while a peer switches the relay.
    ///
    /// - Parameter shown: The level that this peer has of it.
    mutating func follow(_ relay: Relay, shown: Bool?, _ step: Step) {
        // Only the gateway that polls a relay gets its reports.
        if relay.isPolled { level = nil }
        if level != nil { watchedAt = step.now }
        guard let shown, !step.records(shown ? .started : .stopped, of: relay).isEmpty else { return }
        watchedAt = step.now
        unwatchedUntil = nil
        guard level == nil else { return }
        unanswered = nil
        mayBeOn = shown
        if shown { lastOnAt = step.now }
    }

    /// Call it at each step while this gateway switches the relay. It keeps the relay's record true.
    mutating func record(_ relay: Relay, _ step: inout Step) {
        if level != nil { watchedAt = step.now }
        let starts = step.records(.started, of: relay).map(\.entry)
        let stops = step.records(.stopped, of: relay).map(\.entry)
        guard relay.protections.needsTimes else { return step.remove(starts + stops) }
        // A peer has seen it on.
        if !starts.isEmpty, level == false || !mayBeOn { lastOnAt = step.now }
        switch level {
        case nil: if !starts.isEmpty { mayBeOn = true }
        case true?:
            guard starts.count != 1 || !stops.isEmpty else { return }
            step.remove(stops)
            step.addRecord(.started, of: relay)
        case false?:
            let time = timeOff(relay, step)
            let recorded = recordedTimeOff(relay, step)
            guard stops.count != 1 || !starts.isEmpty || recorded ?? time > time + Self.tolerance else { return }
            step.remove(starts)
            step.addRecord(.stopped, of: relay, delay: time)
        }
    }

    // MARK: Times

    /// The least time for which the relay has been off, if it is.
    func timeOff(_ relay: Relay, _ step: Step) -> Duration {
        guard level != true else { return .zero }
        let own = [lastOnAt, unwatchedUntil].compactMap { $0.map { step.now - $0 } }
        return (own + [recordedTimeOff(relay, step)].compactMap(\.self)).min() ?? .zero
    }

    /// It does not use wall clocks, as those of two boards may differ.
    private func recordedTimeOff(_ relay: Relay, _ step: Step) -> Duration? {
        step.records(.stopped, of: relay).map {
            $0.content.delay + step.ledger.watchedAge(of: $0.entry.id, now: step.now)
        }
        .min()
    }

    /// `nil` if the relay was off when a gateway has last seen it.
    func timeOn(_ relay: Relay, _ step: Step) -> Duration? {
        step.records(.started, of: relay).last.map { step.age(of: $0.entry) }
    }
}
