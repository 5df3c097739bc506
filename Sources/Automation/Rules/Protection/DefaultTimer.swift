import Model

/// A message about the default timer of a relay.
package enum TimerOrder: Hashable, Sendable {
    /// Ask whether the device supports the timer, and whether it has one of its own.
    case probe
    /// Start the timer anew. That also switches the relay on.
    case start
    /// End the timer, and leave the relay in this state.
    case cancel(isOn: Bool)
}

/// What a device has said about its timers.
package enum TimerNews: Hashable, Sendable {
    case supported(Bool)
    /// Whether the owner has set a timer in the device.
    case own(Bool)
}

/// The timer of a relay, as people are shown it.
package enum RelayTimer: Hashable, Sendable {
    case length(Duration)
    /// The device has a timer among its own settings.
    case own
    /// The firmware lacks the default timer.
    case unsupported
}

/// Decides when a relay without a `dead_man_timer` has the default one. ``DeadManTimer`` paces its renewals.
///
/// Invariant: it runs from when a control or an active alarm wants the relay on, until that demand has ended and the
/// relay is off or may stay on. A timer of the device itself takes its place, as each renewal would restart that.
struct DefaultTimer: Sendable {
    enum Action {
        case ask
        case send(TimerOrder)
    }

    /// A report of `on` proves the state for this time.
    private static let reportLife: Duration = .seconds(1)
    private static let questionInterval: Duration = .seconds(30)

    private(set) var isSupported: Bool = true
    private(set) var hasOwnTimer: Bool = false
    private var isDemanded: Bool = false
    /// `true` until the timer is cancelled. An `off` does not end that of a Tasmota.
    private var mayRun: Bool = false
    private var needsProbe: Bool = true
    private var askedAt: Duration?
    private var reportedOnAt: Duration?

    var isWanted: Bool { isDemanded && !hasOwnTimer }

    mutating func receive(_ news: RelayReport, now: Duration) {
        switch news {
        case .timer(.supported(let isSupported)): self.isSupported = isSupported
        case .timer(.own(let isSet)): hasOwnTimer = isSet
        case .state(let isOn): reportedOnAt = isOn ? now : nil
        case .presenceChanged, .notReadyReason(.some): needsProbe = true
        case .notReadyReason(nil), .refused, .postponed, .commanded, .tripped, .tripEnded: break
        }
    }

    /// Call it at each step while a peer switches the relay.
    mutating func leaveToPeer() { (isDemanded, mayRun) = (false, false) }

    /// Records that the rules send `off`. A peer or an earlier process may have started the timer.
    mutating func noteStop(of relay: Relay) { if relay.defaultTimer != nil { mayRun = true } }

    /// Follows the demand, and returns what must be sent before any state.
    mutating func step(_ decision: RelayDecision?, wishes: [Wish], _ known: RelayKnowledge, now: Duration) -> Action? {
        let isStopping = decision?.isOn == false
        let wasDemanded = isDemanded
        isDemanded =
            known.relay.defaultTimer != nil
            && (isStopping ? wasDemanded && known.level != false : wishes.contains(where: \.isOn))
        // The owner may have set a timer since the last run.
        if isDemanded, !wasDemanded { needsProbe = true }
        if isWanted { (mayRun, askedAt) = (true, nil) }
        guard known.hasLink else { return nil }
        if needsProbe, known.relay.defaultTimer != nil, !wishes.isEmpty {
            needsProbe = false
            return .send(.probe)
        }
        // A timer may be left from before the owner declined it.
        if needsProbe, known.relay.mayKeepOldTimer, decision?.isOn == true {
            needsProbe = false
            return .send(.cancel(isOn: true))
        }
        guard mayRun, !isWanted, known.unanswered == nil, let isOn = known.level else { return nil }
        if isOn, isStopping { return nil }
        // For a Shelly, the cancellation is an `on`, which would start a relay whose report of off was lost.
        if isOn, reportedOnAt.map({ now - $0 > Self.reportLife }) ?? true {
            guard askedAt.map({ now - $0 >= Self.questionInterval }) ?? true else { return nil }
            askedAt = now
            return .ask
        }
        (mayRun, askedAt) = (false, nil)
        return .send(.cancel(isOn: isOn))
    }
}
