/// Tells a last survivor from a board without a network. Both have lost all peers, but only the survivor gets answers
/// from sensors, relays, polled devices or notifiers. The other must not conclude anything from what it does not hear.
///
/// | state | event | next |
/// |---|---|---|
/// | with peers | the last peer is gone | alone |
/// | alone | an answer, at most 10 s after the last | alone, and it has heard everything until then |
/// | alone | an answer after a longer gap | learning: the network may have just returned, and peers may know better |
/// | learning | 15 s are over | alone, and it has heard everything until its last answer |
/// | any | the state of a peer has arrived | with peers |
///
/// Invariant: ``heardUntil(now:)`` never goes back, and is never in the future.
struct Contact: Sendable {
    private enum State {
        /// Also that of a gateway that has no peers to lose.
        case withPeers
        case alone
        case learning(until: Duration)
    }

    /// Longer than a takeover and a poll.
    private static let longestGap = Duration.seconds(10)
    /// Gateways find each other again within this time.
    private static let learningTime = Duration.seconds(15)
    /// After the network has returned, the next ping to a dead peer may take 7.5 s, and the reports a moment.
    private static let reunionTime = Duration.seconds(8)
    /// All that is left of a site may be one board and its dead sensors. Their silence is reported late, but it is
    /// reported.
    private static let longestDoubt = Duration.seconds(3600)

    /// When a sensor or relay on the network has last answered.
    private(set) var deviceAnsweredAt = Duration.zero
    private var state = State.withPeers
    private var suspensions = SuspensionDetector()
    /// Until then the gateway reads the messages that have waited during a suspension.
    private var catchesUpUntil = Duration.zero
    private var lostPeersAt = Duration.zero
    private var lastAnswer = Duration.zero
    private var heard = Duration.zero
    /// When ``heard`` has last advanced without peers.
    private var confirmedAt: Duration?

    /// Returns the time at which the process was suspended, if it has just resumed.
    ///
    /// - Parameter hasPeers: `true` if a peer is present and has sent its state, or if the gateway needs none.
    mutating func update(hasPeers: Bool, now: Duration) -> Duration? {
        if suspensions.lastStep == nil { heard = now }
        let suspendedAt = suspensions.step(now: now)
        if suspendedAt != nil { catchesUpUntil = now + SuspensionDetector.threshold }
        switch state {
        case _ where hasPeers:
            state = .withPeers
            if now >= catchesUpUntil { heard = now }
        case .withPeers:
            state = .alone
            lostPeersAt = now
            lastAnswer = heard
            confirmedAt = nil
        case .learning(let end) where end <= now:
            state = .alone
            confirm(now: now)
        case .alone, .learning: break
        }
        return suspendedAt
    }

    /// Records that something on the network has answered at `time`.
    mutating func answered(at time: Duration, now: Duration) {
        guard time >= lastAnswer else { return }
        let gap = time - exchange(&lastAnswer, with: min(time, now))
        guard case .alone = state else { return }
        if gap <= Self.longestGap {
            confirm(now: now)
        } else {
            state = .learning(until: now + Self.learningTime)
            confirmedAt = nil
        }
    }

    mutating func deviceAnswered(at time: Duration, now: Duration) {
        deviceAnsweredAt = max(deviceAnsweredAt, time)
        answered(at: time, now: now)
    }

    var isConsistent: Bool { max(heard, lastAnswer) <= suspensions.lastStep ?? .zero }

    /// The time until which silence of a sensor was real silence.
    func heardUntil(now: Duration) -> Duration { max(heard, now - Self.longestDoubt) }

    /// `true` if no peer is likely to know more of the present.
    func isCurrent(now: Duration) -> Bool {
        if case .withPeers = state { return true }
        return confirmedAt.map { now - $0 <= Self.longestGap } == true || now - heard >= Self.longestDoubt
    }

    /// `true` if nothing at all has answered since the peers are gone.
    func isDeaf(now: Duration) -> Bool {
        guard case .alone = state else { return false }
        return lastAnswer <= lostPeersAt && now - lostPeersAt > Self.longestGap
    }

    /// `true` if a relay that is in reach since `time` may mean that this board's own network is back. A peer has then
    /// switched the relay meanwhile, and is about to appear.
    func expectsPeers(afterReturnAt time: Duration, now: Duration) -> Bool {
        !isCurrent(now: now) && time - lostPeersAt > Self.longestGap && now - time < Self.reunionTime
    }

    /// `true` if peers may have a later value than one from `time`, and may have switched a relay for it.
    func doubts(valueOf time: Duration) -> Bool {
        if case .withPeers = state { return false }
        return time < lostPeersAt && heard < lostPeersAt + Self.learningTime
    }

    private mutating func confirm(now: Duration) {
        heard = lastAnswer
        confirmedAt = now
    }
}
