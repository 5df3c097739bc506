import Duties
import Model

/// Withdraws what this gateway has entered in the fact set while it may have been isolated. It runs at the beginning of
/// a step, so that a peer that returns never gets these entries.
///
/// | provisional entry | event | result |
/// |---|---|---|
/// | the unsent notifications of an alarm from old readings | a peer is present | withheld; the owner decides anew |
/// | a fault that isolation can cause | the process resumes | its `fault_delay` begins again |
/// | the same, except that of a sensor from before | the isolation ends | removed |
/// | an unsent notification of such faults | the first peer is present | removed; people get the end of the outage |
struct ProvisionalEntries: Sendable {
    /// The alarms that this gateway has raised without its peers, from readings of the time before.
    private var alarms: [AlarmKey] = []

    mutating func add(alarm key: AlarmKey) {
        if !alarms.contains(key) { alarms.append(key) }
    }

    /// Applies the table above.
    static func withdraw(after change: IsolationDetector.Change, _ step: inout Step) {
        if !step.provisional.alarms.isEmpty { reviewAlarms(&step) }
        if change.hasResumed { restartFaultDelays(&step) }
        if change.hasIsolationEnded { withdrawFaults(&step) }
        if change.hasFirstPeer { withdrawFaultNotifications(&step) }
    }

    private static func reviewAlarms(_ step: inout Step) {
        if !step.duties.presentPeers.isEmpty {
            for key in exchange(&step.provisional.alarms, with: []) { withholdNotifications(of: key, &step) }
        } else if !step.isolation.mayBeIsolated {
            step.provisional.alarms = []
        }
    }

    /// Takes back the notifications of an active alarm, unless one has been delivered. An acknowledged alarm would not
    /// be announced again, so it keeps them.
    private static func withholdNotifications(of key: AlarmKey, _ step: inout Step) {
        guard let alarm = step.index.alarm(key), !step.index.has(.acknowledged, key) else { return }
        let waiting = step.index.pending.filter { $0.content.alarm == key }
        let unsent = waiting.reversed().prefix(while: \.content.saysActive)
        let isUnsentToAll = unsent.count { !$0.content.isFallbackCopy } >= alarm.notifiers.count
        guard !unsent.isEmpty, isUnsentToAll else { return }
        step.remove(unsent.map(\.entry))
        step.add(.mark(AlarmMark(key: key, kind: .withheld)))
        step.facts.commit()
    }

    /// The time of a pause must not count towards `fault_delay`, which is measured by the age of the entry.
    private static func restartFaultDelays(_ step: inout Step) {
        for (entry, var fault) in step.ownFaults where fault.mayComeFromIsolation {
            fault.failure?.initialDuration += step.facts.watchedAge(of: entry.id, now: step.now)
            step.remove([entry])
            step.add(.fault(fault))
        }
        step.facts.commit()
    }

    /// Removes the faults of this gateway that its isolation may have caused. A sensor that had failed before
    /// keeps its fault, as no later check would find one that has not been heard since the start.
    static func withdrawFaults(_ step: inout Step) {
        let longestIsolation = step.now - step.isolation.lostPeersAt + DutyMachine.peerTimeout
        let doubtful = step.ownFaults.filter { entry, fault in
            let isEarlier = step.facts.watchedAge(of: entry.id, now: step.now) > longestIsolation
            if isEarlier, fault.failure?.isOfSensor == true { return false }
            return fault.mayComeFromIsolation || fault.isCutOff
        }
        step.remove(doubtful.map(\.entry))
        step.facts.commit()
    }

    private static func withdrawFaultNotifications(_ step: inout Step) {
        for (entry, unsent) in step.index.pending where unsent.notes.isProvisional && entry.author == step.name {
            let incidents = Set(unsent.faults.map(\.incident))
            let notified = step.index.faults(notifiedTo: unsent.notifier).filter {
                $0.entry.author == step.name && incidents.contains($0.content.incident)
            }
            let attempts = step.index.sent.filter { $0.content.isSameDelivery(as: unsent) }
            step.remove([entry] + notified.map(\.entry) + attempts.map(\.entry))
            if !unsent.isFallbackCopy {
                let outage: Fault = .cutOff(step.name, for: step.age(of: entry) + (unsent.notes.lasted ?? .zero))
                step.add(.notifiedFault(outage, notifier: unsent.notifier))
            }
            step.facts.commit()
        }
    }
}
