import Duties
import Model

/// Compares the recorded faults of all gateways with those that each notifier has got. The holder of the notifier
/// announces the difference.
///
/// | situation | message | where |
/// |---|---|---|
/// | a fault has lasted for `fault_delay` | one, which also has the faults that are still within that delay | ``FaultBeginnings`` |
/// | a message has named the device and the kind of a new fault, and what it stops | none | ``FaultBeginnings`` |
/// | a fault is over, and the faults of the same event have had their time to follow | one for all that are over; it names the others | ``FaultEnds`` |
struct FaultMachine: Sendable {
    /// A gateway reports lost messages for this time. The fault lasts as long if that gateway dies.
    private static let lossTime: Duration = .seconds(86_400)

    /// The notified faults that are over, by notifier, with the time at which each has ended.
    private(set) var recoveries: [DutyID: [Fault.ID: Duration]] = [:]
    private var history = DutyHistory()

    /// Announces the beginnings and ends that are due.
    mutating func tick(_ recorder: FaultRecorder, _ diagnosis: Diagnosis, _ step: inout Step) {
        history.update(step)
        let earlier: [DutyID: [Fault.ID: Duration]] = exchange(&recoveries, with: [:])
        guard !step.index.faults.isEmpty || !step.index.notifiedFaults.isEmpty else { return }
        FaultRecorder.removeRepaired(diagnosis, &step)
        let current = Self.reviewRecordedFaults(diagnosis, &step)
        step.remove(step.index.notifiedFaults.filter { step.isRemoved(notifier: $1.notifier, of: $0) }.map(\.entry))
        for notifier in step.rules.notifiers where step.decides(notifier.duty) {
            let ends = FaultEnds(notifier, current: current.map(\.content), diagnosis, history)
            recoveries[notifier.duty] = ends.announce(overSince: earlier[notifier.duty] ?? [:], &step)
            let confirmed = current.filter {
                recorder.isConfirmed($0.entry, step) && !history.isOfRemovedRelay($0.content)
            }
            FaultBeginnings(notifier).announce(confirmed, &step)
        }
    }

    /// Returns the recorded faults that still count, and removes the others of dead gateways.
    ///
    /// What a dead gateway has seen of other equipment is out of date. But nobody knows whether its own card is well
    /// again, and the messages that it has found missing stay lost. The survivors inherit the failures of sensors, as
    /// one that has started later may never hear of them.
    private static func reviewRecordedFaults(_ diagnosis: Diagnosis, _ step: inout Step) -> [FactIndex.Item<Fault>] {
        let members = step.duties.knownPeers
        var current: [FactIndex.Item<Fault>] = []
        for (entry, fault) in step.index.faults {
            let isRecentLoss = fault.kind == .messagesLost && step.age(of: entry) < lossTime
            let outlastsAuthor = fault.gateway != nil || isRecentLoss
            let isAuthorMember = members.isEmpty || members.contains(entry.author)
            if step.isPresent(entry.author) || outlastsAuthor && isAuthorMember {
                if !fault.isOfReturnedPeer(step) { current.append((entry, fault)) }
            } else if step.isDead(entry.author) {
                if inherits(fault, age: step.facts.watchedAge(of: entry.id, now: step.now), diagnosis, step) {
                    step.replace(entry, with: .fault(fault))
                    step.facts.commit()
                } else {
                    step.remove([entry])
                }
            }
        }
        return current
    }

    private static func inherits(_ fault: Fault, age: Duration, _ diagnosis: Diagnosis, _ step: Step) -> Bool {
        guard let failure = fault.failure, failure.isOfSensor, failure.board == nil else {
            return false
        }
        return diagnosis.isWatched(fault) && !diagnosis.isRepaired(failure, age: age)
            && !step.ownFaults.contains { $0.content.isSame(as: fault) }
    }
}

/// What a gateway remembers of its peers and their duties, to tell the end of a fault from a change of its reporter.
struct DutyHistory: Sendable {
    /// The gateway that holds the duty of each shared relay, and the time at which it took that duty.
    private var holders: [String: (gateway: String?, since: Duration)] = [:]
    /// When an edit has removed or renamed each shared relay. Its last holder takes a while to withdraw its fault.
    private var removals: [String: Duration] = [:]
    /// All peers that the duties have known in this run. A peer of an early version has no duties, and is never here.
    private var formerPeers: Set<String> = []

    mutating func update(_ step: Step) {
        formerPeers.formUnion(step.duties.knownPeers)
        let earlier = exchange(&holders, with: [:])
        for relay in step.rules.relays where relay.isShared {
            let holder = step.duties.holders(of: relay.duty).first
            if let known = earlier[relay.device], known.gateway == holder {
                holders[relay.device] = known
            } else {
                holders[relay.device] = (holder, step.now)
            }
        }
        for device in earlier.keys.sorted() where holders[device] == nil { removals[device] = step.now }
        guard !removals.isEmpty else { return }
        removals = removals.filter { holders[$0] == nil && step.now - $1 < RuleTiming.faultHandoverTime }
    }

    /// Returns `true` for the failure of a relay that has just left the configuration.
    func isOfRemovedRelay(_ fault: Fault) -> Bool {
        fault.failure.map { !$0.isOfSensor && $0.board == nil && removals[$0.name] != nil } ?? false
    }

    /// Returns `true` if the relay has a new holder, which may not have recorded its fault yet.
    func isChangingHands(_ relay: Relay, _ step: Step) -> Bool {
        guard !step.duties.knownPeers.isEmpty, let since = holders[relay.device]?.since else { return false }
        return step.now - since < RuleTiming.faultHandoverTime
    }

    /// Returns `true` if the peer was removed from the cluster during this run.
    func wasRemoved(_ peer: String, _ step: Step) -> Bool {
        formerPeers.contains(peer) && !step.duties.knownPeers.contains(peer)
    }
}

extension Fault {
    /// Returns `true` if the fault says that a peer is missing, and that peer is present.
    func isOfReturnedPeer(_ step: Step) -> Bool { kind == .peerMissing && failure == nil && step.isPresent(subject) }
}

extension RuleSet.Notifier {
    /// Uplinks often fail for some minutes, and nothing is lost by that.
    private static let uplinkDelayFactor: Int = 10
    /// A board that is cut off outwaits the restart of a router. If only its cable is out, its peers report that.
    private static let cutOffDelayFactor: Int = 5

    /// Returns how long the fault must last before this notifier gets it.
    func delay(of fault: Fault) -> Duration {
        let delay = faultDelay ?? .zero
        if fault.isOfUplink { return delay * Self.uplinkDelayFactor }
        if fault.isCutOff { return delay * Self.cutOffDelayFactor }
        // The next crash may come before any delay has passed.
        return fault.kind == .gatewayCrashing ? .zero : delay
    }
}
