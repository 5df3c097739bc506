/// How far this board is cut off from its network, at one moment. Rules read it as ``Step/isolation``.
///
/// A board that has lost all peers is either the last survivor, or has lost its own network. Only the survivor gets
/// answers from sensors, relays, polled devices or notifiers. The other must not conclude anything from silence.
/// The board also tries to connect to the sensors that use the virtual IP, as they may send too seldom to prove that
/// its network works. When that returns, it checks its unpublished values and unsent alarms against those of its peers.
///
/// The answers, from the weakest suspicion to the strongest:
///
/// | answer | the peers are gone, and | consequence |
/// |---|---|---|
/// | ``mayBeIsolated`` | the network has not worked for 15 s since | new alarms and faults are provisional |
/// | not ``isInTouch`` | nothing has confirmed the network in the last 10 s | totals wait, and duties yield to peers |
/// | ``hearsNothing`` | nothing has answered since, for more than 10 s | its own outputs get their safe state |
/// | ``isCutOff`` | a device or the virtual IP has vanished too | it reports one fault instead of many |
struct Isolation: Sendable {
    /// The time that peers need to find each other after the network has returned. The next ping to a dead peer may
    /// take 7.5 s, and the reports a moment.
    private static let reunionTime: Duration = .seconds(8)

    let now: Duration
    /// When the last peer has gone. It is zero if that has never happened.
    let lostPeersAt: Duration
    /// The time until which the silence of a sensor was real silence. It never goes back, and is never in the future.
    let heardUntil: Duration
    /// `true` if the peers are gone, and the network has not proved since that it works.
    let isUnconfirmed: Bool
    /// `true` if no peer is likely to know more of the present.
    let isInTouch: Bool
    /// `true` if nothing at all has answered since the peers are gone.
    let hearsNothing: Bool
    /// When this board has lost its peers, if it is cut off; otherwise `nil`.
    let cutOffSince: Duration?
    /// The last time at which this gateway could not listen: its start, a suspension, or the end of an isolation.
    /// Faults are recorded regardless, but the notification of a silence or of an end waits for some time after it.
    let lastDeafAt: Duration?
    /// The last period before ``lastDeafAt`` in which this gateway has listened without a break, if there is one.
    let earlierListening: ClosedRange<Duration>?
    /// The last time at which any peer has vanished; `nil` if none has.
    let lastPeerLossAt: Duration?

    /// `true` if the devices have vanished with the peers, so that the fault is probably this board's own.
    var isCutOff: Bool { cutOffSince != nil }

    /// `true` if this board has had peers, and may have lost its own network with them.
    var mayBeIsolated: Bool { mayLackValues(after: .zero) }

    /// Returns `true` if peers may have a later value than one from `time`, and may have switched a relay for it.
    func mayLackValues(after time: Duration) -> Bool { isUnconfirmed && time < lostPeersAt }

    /// Returns `true` if a relay that is in reach since `time` may mean that this board's own network is back. A peer
    /// has then switched the relay meanwhile, and is about to appear.
    func expectsPeers(afterReturnAt time: Duration) -> Bool {
        let wasOutOfReach = time - lostPeersAt > RuleTiming.longestAnswerGap
        return !isInTouch && wasOutOfReach && now - time < Self.reunionTime
    }
}
