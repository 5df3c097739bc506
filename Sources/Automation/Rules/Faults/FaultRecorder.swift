import Duties
import Model

/// Keeps the faults of this gateway in the fact set, where the holders of the notifiers find them.
///
/// | a fault | is removed |
/// |---|---|
/// | of a sensor or relay | when that has worked again, or no rule needs it any more |
/// | any other | when two fault checks have not found it |
/// | that isolation can cause | also by ``ProvisionalEntries`` |
struct FaultRecorder: Sendable {
    /// A further device of a condition gets an entry only while this gateway has fewer entries than this.
    static let faultLimit: Int = 256
    /// The first entry of a condition has a higher limit, so that the sensors of one rule cannot hide another rule.
    private static let conditionLimit: Int = 4 * faultLimit

    /// `true` if the last check has found more faults than fit into the fact set.
    private(set) var isOverLimit: Bool = false
    private var lastCheckAt: Duration = .zero
    /// The time of the last check that found each fault of this gateway.
    private var lastSeenAt: [FactSet.EntryID: Duration] = [:]

    /// Returns `false` for a fault of this gateway that the last check has not found.
    func isConfirmed(_ entry: FactSet.Entry, _ step: Step) -> Bool {
        entry.author != step.name || lastSeenAt[entry.id] == lastCheckAt
    }

    /// Makes the fact set agree with the faults that a check has found.
    mutating func record(_ found: [Fault], _ diagnosis: Diagnosis, _ step: inout Step) {
        assert(found.distinct(by: \.id).count == found.count, "a check has found one fault twice")
        lastCheckAt = step.now
        // A control that has waited for its sensor may now lack the time. Its entry is then made anew.
        let outdated = step.ownFaults.filter { _, old in
            guard old.kind == .controlUnable, old.failure == nil else { return false }
            return found.contains { $0.isSame(as: old) && $0 != old }
        }
        step.remove(outdated.map(\.entry))
        step.facts.commit()
        let recorded = step.ownFaults
        removeEnded(among: recorded, found: found, diagnosis, &step)
        addNew(among: found, recorded: recorded.map(\.content), &step)
    }

    private mutating func removeEnded(
        among recorded: [FactIndex.Item<Fault>], found: [Fault], _ diagnosis: Diagnosis, _ step: inout Step
    ) {
        let foundIDs = Set(found.map(\.id))
        let notifiedIDs = Set(step.index.notifiedFaults.map(\.content.fault.id))

        func lasts(_ fault: Fault) -> Bool {
            if foundIDs.contains(fault.id) { return true }
            let isNotified = notifiedIDs.contains(fault.id)
            guard let failure = fault.failure else {
                // A condition that was notified without equipment has not ended because a sensor has failed as well.
                return isNotified && found.contains(where: fault.hasSameCondition)
            }
            // A slow sensor may send its next value long after a short loss of its connection.
            let wasBrief = !isNotified && diagnosis.isBackOnline(failure)
            return !wasBrief && diagnosis.isWatched(fault)
        }

        let earlier: [FactSet.EntryID: Duration] = exchange(&lastSeenAt, with: [:])
        for (entry, fault) in recorded {
            // An entry from before the start counts as just missed, so that it gets two checks too.
            let justMissed = step.now - .milliseconds(1)
            let seenAt = lasts(fault) ? step.now : earlier[entry.id, default: justMissed]
            if step.now - seenAt >= RuleTiming.faultEndTime {
                step.remove([entry])
            } else {
                lastSeenAt[entry.id] = seenAt
            }
        }
    }

    private mutating func addNew(among found: [Fault], recorded: [Fault], _ step: inout Step) {
        let recordedIDs = Set(recorded.map(\.id))
        var conditions = Set(recorded.map(\.conditionID))
        isOverLimit = false
        for fault in found where !recordedIDs.contains(fault.id) {
            let isFirstOfCondition = conditions.insert(fault.conditionID).inserted
            if lastSeenAt.count < (isFirstOfCondition ? Self.conditionLimit : Self.faultLimit) {
                lastSeenAt[step.add(.fault(fault))] = step.now
            } else {
                isOverLimit = true
            }
        }
    }

    /// Removes the faults of this gateway whose equipment has worked again.
    static func removeRepaired(_ diagnosis: Diagnosis, _ step: inout Step) {
        for (entry, fault) in step.ownFaults {
            let age = step.facts.watchedAge(of: entry.id, now: step.now)
            if let failure = fault.failure, diagnosis.isRepaired(failure, age: age) { step.remove([entry]) }
        }
        step.facts.commit()
    }

    // MARK: Consequences of the recorded faults

    /// Returns the relays and alarms that wait for a repair, for the status. Their rules may have no complaint at
    /// present.
    static func unrepaired(in index: FactIndex, of gateway: String) -> [RuleProblem] {
        index.faults.compactMap { entry, fault in
            guard entry.author == gateway, let failure = fault.failure else { return nil }
            switch fault.kind {
            case .relayNotFollowing: return RuleProblem(failure.name, .relayUnrepaired(failure))
            case .alarmUnable: return RuleProblem(fault.subject, .alarmLacksSensor(failure))
            default: return nil
            }
        }
    }

    /// Returns a test for the series whose broker all present gateways have lost, or from which this board is cut off.
    ///
    /// A device whose entries use different brokers has no single route, so the loss of one pauses none of its holds.
    func unreachableSeries(_ step: Step) -> (SiteSeries) -> Bool {
        let outages = step.index.faults.filter { $0.content.kind == .brokerUnavailable }
        let lostBrokers: [RuleSet.Route] = outages.filter { entry, fault in
            guard entry.author == step.name, isConfirmed(entry, step) else { return false }
            return step.duties.presentPeers.allSatisfy { peer in
                outages.contains { $0.entry.author == peer && $0.content.subject == fault.subject }
            }
        }.map { .broker($0.content.subject) }
        return { [isCutOff = step.isolation.isCutOff, route = step.rules.route, gateway = step.name] source in
            guard source.series.device != .derived, [nil, gateway].contains(source.board) else { return false }
            if isCutOff, source.board == nil { return true }
            return lostBrokers.contains { $0 == route(source.series.device.rawValue) }
        }
    }

    /// Returns a test for the series whose silence says nothing about their sensors. Besides the unreachable series,
    /// these are the ones of a dead gateway or bridge.
    func unheardSeries(_ step: Step) -> (SiteSeries) -> Bool {
        let isUnreachable = unreachableSeries(step)
        let bridges = step.index.faults.map(\.content).filter { $0.kind == .bridgeOffline }.map(\.subject)
        let peers = step.duties.presentPeers
        return { [bridge = step.rules.bridge, gateway = step.name] source in
            if let board = source.board, board != gateway { return !peers.contains(board) }
            return isUnreachable(source) || bridges.contains { $0 == bridge(source.series.device.rawValue) }
        }
    }
}
