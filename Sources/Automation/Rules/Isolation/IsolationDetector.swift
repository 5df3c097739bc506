import Duties
import Model

/// Follows the peers and the answers from the network, and computes the ``Isolation`` of this board.
///
/// | contact | event | next |
/// |---|---|---|
/// | with peers | the last peer is gone | alone |
/// | alone | an answer, at most 10 s after the last | alone, and it has heard everything until then |
/// | alone | an answer after a longer gap | learning: the network may have just returned, and peers may know better |
/// | learning | 15 s are over | alone, and it has heard everything until its last answer |
/// | any | the state of a peer has arrived | with peers |
///
/// | verdict | event | next |
/// |---|---|---|
/// | connected | no peer of the site is present | undecided |
/// | undecided | a fault check finds that it hears nothing, and that a device or the virtual IP has vanished | cut off |
/// | cut off | a fault check finds that a device has answered | undecided |
/// | any | a peer is present | connected |
struct IsolationDetector: Sendable {
    /// The transitions of one step. ``ProvisionalEntries`` acts on them.
    struct Change {
        /// `true` in the first step after a start or a suspension.
        var hasResumed: Bool = false
        /// When the process was suspended, if it has just resumed from that.
        var suspendedAt: Duration?
        /// `true` if a real or suspected isolation is over, so that the faults from that time are doubtful.
        var hasIsolationEnded: Bool = false
        /// `true` if a peer is present, and none was in the last step.
        var hasFirstPeer: Bool = false
    }

    private enum Contact {
        /// A gateway that has no peers to lose is in this state too.
        case withPeers
        case alone
        case learning(until: Duration)
    }

    private enum Verdict {
        case connected
        case undecided(since: Duration)
        case cutOff(since: Duration)
    }

    /// Gateways find each other again within this time.
    private static let learningTime: Duration = .seconds(15)
    /// All that is left of a site may be one board and its dead sensors. After this time it reports their silence.
    private static let longestDoubt: Duration = .seconds(3600)

    private var contact: Contact = .withPeers
    private var verdict: Verdict = .connected
    private var suspensions = SuspensionDetector()
    private var peersOfLastStep: [String] = []
    /// `true` if the board may have been isolated in the last step.
    private var wasSuspected: Bool = false
    /// Until this time the gateway reads the messages that have waited during a suspension.
    private var catchesUpUntil: Duration = .zero
    private var lostPeersAt: Duration = .zero
    private var lastAnswerAt: Duration = .zero
    /// The last answer of a sensor or relay. A notifier may answer over another network.
    private var lastDeviceAnswerAt: Duration = .zero
    private var heardUntil: Duration = .zero
    /// When ``heardUntil`` has last advanced without peers.
    private var confirmedAt: Duration?
    private var lastDeafAt: Duration?
    private var earlierListening: ClosedRange<Duration>?
    private var lastPeerLossAt: Duration?

    /// `true` if nothing was heard in the future.
    var isConsistent: Bool { max(heardUntil, lastAnswerAt) <= suspensions.lastStep ?? .zero }

    /// Returns the answers for a time that is not before the last step.
    func isolation(at now: Duration) -> Isolation {
        let hasPeers = if case .withPeers = contact { true } else { false }
        let isAlone = if case .alone = contact { true } else { false }
        let cutOffSince: Duration? = if case .cutOff(let since) = verdict { since } else { nil }
        let isConfirmed = confirmedAt.map { now - $0 <= RuleTiming.longestAnswerGap } == true
        let hasGivenUpOnPeers = now - heardUntil >= Self.longestDoubt
        let lacksAnswers = lastAnswerAt <= lostPeersAt && now - lostPeersAt > RuleTiming.longestAnswerGap
        return Isolation(
            now: now,
            lostPeersAt: lostPeersAt,
            heardUntil: max(heardUntil, now - Self.longestDoubt),
            isUnconfirmed: !hasPeers && heardUntil < lostPeersAt + Self.learningTime,
            isInTouch: hasPeers || isConfirmed || hasGivenUpOnPeers,
            hearsNothing: isAlone && lacksAnswers,
            cutOffSince: cutOffSince,
            lastDeafAt: lastDeafAt,
            earlierListening: earlierListening,
            lastPeerLossAt: lastPeerLossAt)
    }

    // MARK: Steps

    /// Begins a step, and returns what has changed since the last one.
    ///
    /// - Parameter hasInformedPeer: `true` if a present peer has sent its state, or that is no longer awaited.
    mutating func advance(to now: Duration, _ duties: DutyMachine, hasCommonSeries: Bool, hasInformedPeer: Bool)
        -> Change
    {
        var change = noticePause(now: now)
        let needsPeers = hasCommonSeries && !duties.knownPeers.isEmpty
        updateContact(hasPeers: hasInformedPeer || !needsPeers, now: now)
        let peers = duties.presentPeers
        if needsPeers, peers.isEmpty {
            if case .connected = verdict { verdict = .undecided(since: now) }
            wasSuspected = isolation(at: now).mayBeIsolated && !duties.isLearning
        } else {
            change.hasIsolationEnded = isolation(at: now).isCutOff || wasSuspected
            verdict = .connected
            wasSuspected = false
        }
        if change.hasIsolationEnded { resumeListening(lostAt: min(lostPeersAt, change.suspendedAt ?? now), now: now) }
        if change.hasResumed { resumeListening(lostAt: change.suspendedAt ?? now, now: now) }
        change.hasFirstPeer = peersOfLastStep.isEmpty && !peers.isEmpty
        if !peersOfLastStep.allSatisfy(peers.contains) { lastPeerLossAt = now }
        peersOfLastStep = peers
        return change
    }

    /// Records that this gateway can listen again, and for how long it had listened before the break.
    private mutating func resumeListening(lostAt start: Duration, now: Duration) {
        if let lastDeafAt, lastDeafAt < start { earlierListening = lastDeafAt...start }
        lastDeafAt = now
    }

    private mutating func noticePause(now: Duration) -> Change {
        let isStart = suspensions.lastStep == nil
        if isStart { heardUntil = now }
        let suspendedAt = suspensions.step(now: now)
        if suspendedAt != nil { catchesUpUntil = now + RuleTiming.suspension }
        return Change(hasResumed: isStart || suspendedAt != nil, suspendedAt: suspendedAt)
    }

    private mutating func updateContact(hasPeers: Bool, now: Duration) {
        switch contact {
        case _ where hasPeers:
            contact = .withPeers
            if now >= catchesUpUntil { heardUntil = now }
        case .withPeers:
            contact = .alone
            lostPeersAt = now
            lastAnswerAt = heardUntil
            confirmedAt = nil
        case .learning(let end) where end <= now:
            contact = .alone
            confirmNetwork(now: now)
        case .alone, .learning: break
        }
    }

    // MARK: Evidence

    /// Records that something on the network has answered at `time`.
    ///
    /// - Parameter isDevice: `true` for a sensor or a relay.
    mutating func recordAnswer(at time: Duration, isDevice: Bool, now: Duration) {
        if isDevice { lastDeviceAnswerAt = max(lastDeviceAnswerAt, time) }
        guard time >= lastAnswerAt else { return }
        let gap = time - lastAnswerAt
        lastAnswerAt = min(time, now)
        guard case .alone = contact else { return }
        if gap <= RuleTiming.longestAnswerGap {
            confirmNetwork(now: now)
        } else {
            contact = .learning(until: now + Self.learningTime)
            confirmedAt = nil
        }
    }

    private mutating func confirmNetwork(now: Duration) {
        heardUntil = lastAnswerAt
        confirmedAt = now
    }

    /// Decides in a fault check whether the board is cut off.
    ///
    /// - Parameter hasLostNetwork: Gets the time at which the peers have gone. Returns `true` if a device or the
    ///   virtual IP has vanished with them.
    mutating func updateVerdict(now: Duration, hasLostNetwork: (Duration) -> Bool) -> Change {
        switch verdict {
        case .undecided(let since) where isolation(at: now).hearsNothing && hasLostNetwork(since):
            verdict = .cutOff(since: since)
        case .cutOff(let since) where lastDeviceAnswerAt > since:
            verdict = .undecided(since: since)
            resumeListening(lostAt: since, now: now)
            return Change(hasIsolationEnded: true)
        case .connected, .undecided, .cutOff: break
        }
        return Change()
    }
}
