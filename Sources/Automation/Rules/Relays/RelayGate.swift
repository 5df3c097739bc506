import Model

/// Decides when a state may be sent to a relay. It can delay the state of a ``RelayDecision``, but never changes it.
///
/// Invariant: a relay that is not known to be on gets an `on` only while all that are interlocked with it have
/// confirmed off.
struct RelayGate {
    enum Verdict: Sendable {
        case open
        /// The state is sent only if the relay has not reported it. An `on` could cross the `off` of a peer, or that of
        /// the device.
        case unlessReported
        /// The state is sent after a question and one timeout. Its answer would hide whether the relay was on until
        /// now.
        case afterQuestion
        case held(RelayHold)

        var hold: RelayHold? { if case .held(let hold) = self { hold } else { nil } }
    }

    /// All gateways have a new site file within this time.
    private static let spreadTime: Duration = .seconds(5)

    private let managed: ManagedRelay
    /// The interlocked relays that this gateway switches.
    private let partners: [ManagedRelay]

    init(of managed: ManagedRelay, partners: [ManagedRelay]) {
        self.managed = managed
        self.partners = partners
    }

    private var relay: Relay { managed.relay }
    private var known: RelayKnowledge { managed.knowledge }

    /// Returns when the decision may be sent; `nil` if it must not be pursued at all yet, as a peer may know better.
    ///
    /// - Parameter peersDifferSince: Since when a peer has had other protections for the relay; `nil` if none has.
    func verdict(on decision: RelayDecision, _ requests: RelayRequests, peersDifferSince: Duration?, _ step: Step)
        -> Verdict?
    {
        switch decision.cause {
        // Only this board may have missed the sensor, while a peer runs the relay rightly.
        case .protection(.unknownRequirement) where expectsPeers(step): return nil
        // An `off` would hide that the device has begun a new day while it was out of reach.
        case .protection(.trip(TripKind.energyLimitCause, _)) where known.level == nil: return .afterQuestion
        case _ where decision.isForced: return .open
        case .rule where requests.awaitsRunOfPeer: return nil
        default: break
        }
        let bases = requests.supporters(of: decision).map(\.basis)
        let leavesSafeState = decision.isOn != relay.safeLevel
        if relay.isShared, leavesSafeState, Self.mayBeOutdated(bases, step) { return nil }
        let restsOnKeptValues = !bases.isEmpty && bases.allSatisfy { $0 == .keptValue }
        if decision.isOn, restsOnKeptValues || managed.protection.requirements.usesKeptValue {
            // A value from before an outage may keep the relay on, but must not start it.
            if known.stays(true) { return .unlessReported }
            return .held(.needsReportOrCurrentValue(hasEverReported: known.levelKnownSince != nil))
        }
        if let hold = hold(isOn: decision.isOn, step) { return .held(hold) }
        if expectsPeers(step) { return .held(.peerMayKnowBetter) }
        // While a site file spreads, a second holder may stop the relay at the same moment.
        let isFileSpreading = peersDifferSince.map { step.now - $0 < Self.spreadTime } == true
        if decision.isOn, !known.stays(true), isFileSpreading { return .held(.peerMayKnowBetter) }
        if decision.isOn, known.stays(true), relay.protections.minimumOff > .zero { return .unlessReported }
        return !bases.isEmpty && requests.runs.contains(where: \.awaitsReport) ? .afterQuestion : .open
    }

    /// Returns `true` if only controls want the state, by values that peers may have replaced.
    private static func mayBeOutdated(_ bases: [Wish.Basis], _ step: Step) -> Bool {
        guard !bases.isEmpty else { return false }
        return bases.allSatisfy { basis in
            guard case .controlValue(let time) = basis else { return false }
            return step.isolation.mayLackValues(after: time)
        }
    }

    /// Returns `true` while the relay must wait for peers. A board whose cable returns often reaches a shared relay
    /// before its peers, and must not undo what they have switched.
    private func expectsPeers(_ step: Step) -> Bool {
        guard relay.isShared, let time = known.reachableSince else { return false }
        return step.isolation.expectsPeers(afterReturnAt: time)
    }

    // MARK: Minimum times and interlocks

    /// Returns why the protections hold a level back; `nil` if it may be sent. Commands obey this too.
    func hold(isOn: Bool, _ step: Step) -> RelayHold? {
        if known.isCatchingUp(now: step.now) { return .peerMayKnowBetter }
        if known.stays(isOn) { return nil }
        return isOn ? holdOfStart(step) : holdOfStop(step)
    }

    private func holdOfStart(_ step: Step) -> RelayHold? {
        let rest = relay.protections.minimumOff - known.timeOff(step)
        if rest > .zero {
            return known.level == false ? .minimumTime(isOn: false, rest: rest) : .minimumOffWithoutReport(rest: rest)
        }
        let requirements = managed.protection.requirements
        if let doubted = requirements.doubted { return .requirementDoubted(doubted) }
        if relay.isShared, let time = requirements.oldest, step.isolation.mayLackValues(after: time) {
            return .peerMayKnowBetter
        }
        return relay.protections.interlock.lazy.compactMap { holdOfInterlock(with: $0, step) }.first
    }

    private func holdOfStop(_ step: Step) -> RelayHold? {
        let minimumOn = relay.protections.minimumOn
        if let time = known.timeOn(step), time < minimumOn {
            return .minimumTime(isOn: true, rest: minimumOn - time)
        }
        guard minimumOn > .zero else { return nil }
        // The relay may have just started: by an `on` that it has not answered yet, or by a peer while this gateway had
        // no network.
        let isStarting = known.unanswered?.isOn == true && !known.isAnswerOverdue(now: step.now)
        // When the network returns, the first poll must come before the first write. A needless `off` over MQTT would
        // wait in its connection, and arrive then too.
        let couldCrossPeer = relay.isPolled || relay.isShared && !known.mayBeOn
        let awaitsNetwork = couldCrossPeer && !step.isolation.isInTouch
        let awaitsReport = known.level == nil && (awaitsNetwork || !known.isQuestionOverdue(now: step.now))
        return isStarting || awaitsReport ? .minimumOnWithoutReport : nil
    }

    private func holdOfInterlock(with name: String, _ step: Step) -> RelayHold? {
        guard let partner = partners.first(where: { $0.relay.device == name }) else {
            return .partnerUnconfirmed(name)
        }
        if partner.knowledge.isOnOrStarting { return .partnerIsOn(name, isStopping: partner.isWantedOff) }
        guard partner.knowledge.isConfirmedOff else { return .partnerUnconfirmed(name) }
        let pause = max(relay.protections.interlockPause, partner.relay.protections.interlockPause)
        let rest = pause - partner.knowledge.timeOff(step)
        return rest > .zero ? .interlockPause(partner: name, rest: rest) : nil
    }
}
