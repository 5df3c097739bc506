import Duties
import Model

/// Carries out the verdicts of the ``AlarmMachine``: in the fact set, in the ring, to notifiers and to devices.
struct AlarmAnnouncer: Sendable {
    /// The metrics of the device `(alarms)` whose last reading in this gateway's log is `true`; `nil` until the ring
    /// was read.
    private var stored: Set<String>?
    /// The revision of the fact set with which ``stored`` was last compared.
    private var comparedRevision: UInt64?
    /// The notifiers to which the rules from before the last reload escalate. They must get the end of a removed
    /// rule.
    var formerEscalations: [DutyID: [String]] = [:]
    /// The new names of renamed rules, by their former duties.
    var newNames: [DutyID: String] = [:]
    /// The names of the derived series that lack an input. The announcements of their alarms say so.
    var incompleteResults: Set<String> = []

    /// Sets the alarms that are active by the ring. Only the first call counts,
    /// as later states may still be on their way to the ring.
    mutating func restore(stored: Set<String>) { self.stored = self.stored ?? stored }

    /// Returns `true` if this gateway's log has the alarm as active.
    func isStored(_ metric: String) -> Bool { stored?.contains(metric) == true }

    /// Begins an alarm, or announces its new cause. That is news to somebody who has acknowledged the old one.
    mutating func raise(
        _ change: AlarmChange, _ key: AlarmKey, of source: SiteSeries?, as state: AlarmState, _ step: inout Step
    ) {
        let isNew = step.index.alarm(key) == nil
        let wasNotified = !isNew && !step.index.has(.withheld, key)
        let wasEscalated = step.index.has(.escalated, key)
        let isServed = !isNew && step.index.isConfirmed(key)
        let needsCommand = isNew || step.index.alarm(key)?.isCommandWaiting == true
        step.facts.end(key)
        let alarm = enter(change, key, of: source, as: state, isServed: isServed, &step)
        if wasEscalated { step.add(.mark(AlarmMark(key: key, kind: .escalated))) }
        if isNew { store(alarm.metric, isActive: true, &step) }
        if needsCommand, alarm.demand == nil, !change.command.isEmpty {
            step.directives.append(.command(change.command))
        }
        step.directives.append(.alarm(change))
        step.record(alarm.message)
        if !step.index.isSilenced(alarm) {
            let escalation = wasEscalated ? step.rules.duties(ofNotifiers: change.rule.escalation) : []
            let notifiers = alarm.notifiers + escalation.filter { !alarm.notifiers.contains($0) }
            var notes = NotificationNotes()
            notes.digest = change.digestHints
            Outbox.notify(notifiers, alarm.message, about: key, notes: notes, &step)
        } else if !wasNotified {
            step.add(.mark(AlarmMark(key: key, kind: .withheld)))
        }
    }

    /// Sends the command of an alarm from a stored value, which a live reading has now confirmed.
    func sendWaitingCommand(of key: AlarmKey, by rule: AlarmRule, _ step: inout Step) {
        guard let (entry, waiting) = step.index.alarms.first(where: { $0.content.key == key }) else { return }
        var alarm = waiting
        alarm.isCommandWaiting = false
        alarm.demand = Demand(rule.command, of: rule, preferring: alarm.source?.board ?? step.defaultBoard, step)
        alarm.demand?.maintains = rule.maintains
        if alarm.demand == nil, !rule.command.isEmpty { step.directives.append(.command(rule.command)) }
        step.replace(entry, with: .alarm(alarm))
    }

    /// Enters an alarm that is active by the ring, and that the fact set lacks. Its command is not repeated.
    func resume(_ key: AlarmKey, of source: SiteSeries, by rule: AlarmRule, _ step: inout Step) {
        let change = AlarmChange(rule: rule, series: key.subject, isActive: true, detail: "is still active")
        _ = enter(change, key, of: source, as: rule.hasThreshold ? .beyondLimit : .silent, isServed: true, &step)
    }

    /// Gives an active alarm another key. It keeps its age, its marks and its notifications, and nobody is told.
    mutating func move(_ old: AlarmKey, to key: AlarmKey, of source: SiteSeries?, _ step: inout Step) {
        // A peer may have moved its own alarm of that series first.
        guard step.index.alarm(key) == nil else { return step.facts.end(old) }
        let isServed = step.index.isConfirmed(old)
        for entry in step.facts.set.entries {
            switch entry.content {
            case .alarm(var alarm) where alarm.key == old:
                alarm.key = key
                alarm.source = source
                let id = step.replace(entry, with: .alarm(alarm))
                if isServed { step.add(.confirmed(id)) }
                if !isStored(alarm.metric) { store(alarm.metric, isActive: true, &step) }
            case .mark(let mark) where mark.key == old:
                step.replace(entry, with: .mark(AlarmMark(key: key, kind: mark.kind)))
            case .notification(var notification) where notification.alarm == old:
                notification.alarm = key
                step.replace(entry, with: .notification(notification))
            case .sent(var record) where record.alarm == old:
                record.alarm = key
                if key.isCommon || record.isFallbackCopy {
                    step.replace(entry, with: .sent(record))
                } else {
                    step.remove([entry])
                }
            default: break
            }
        }
    }

    /// Ends an alarm, and notifies all who have got its beginning.
    mutating func clear(_ change: AlarmChange, _ key: AlarmKey, _ step: inout Step) {
        let alarm = step.index.alarm(key)
        let escalation = !step.index.has(.escalated, key) ? [] : change.rule.escalation
        var notifiers = step.rules.duties(ofNotifiers: change.rule.notify + escalation + (alarm?.notifierNames ?? []))
        notifiers += (alarm?.notifiers ?? []).filter { former in
            !notifiers.contains(former)
                && (step.duties.isOffered(former) || step.rules.notifiers.contains { $0.duty == former })
        }
        let wasNotified = !step.index.has(.withheld, key)
        var notes = NotificationNotes(digest: change.digestHints)
        notes.digest.wasAcknowledged = step.index.has(.acknowledged, key)
        if [nil, step.name].contains(key.owner) { store(change.metric, isActive: false, &step) }
        step.facts.end(key)
        step.directives.append(.alarm(change))
        let board = key.owner ?? alarm?.source?.board ?? alarm?.demand?.board ?? step.defaultBoard
        if let demand = Demand(change.command, of: change.rule, preferring: board, step) {
            Demands.release(demand, &step)
        } else if !change.command.isEmpty {
            step.directives.append(.command(change.command))
        }
        if let claim = alarm?.demand { Self.releaseFormerRelay(of: claim, at: change, &step) }
        let message = change.message(now: step.now, wall: step.wall)
        step.record(message)
        if wasNotified { Outbox.notify(notifiers, message, about: key, notes: notes, &step) }
    }

    /// Gives its safe state to a relay that the alarm has switched on, if an edit has taken that relay from the rule.
    /// Nothing else would switch it back.
    private static func releaseFormerRelay(of claim: Demand, at end: AlarmChange, _ step: inout Step) {
        let isStillNamed = [end.rule.command.first, end.command.first].contains(claim.device)
        guard claim.isOn, !isStillNamed, !step.offerers(of: claim.device).isEmpty else { return }
        let safeLevel = step.rules.relays.first { $0.device == claim.device }?.safeLevel ?? false
        Demands.release(
            Demand(device: claim.device, board: claim.board, isOn: safeLevel, source: "the end of \(claim.source)"),
            &step)
    }

    /// Ends an alarm whose rule, device or gateway is gone.
    mutating func clearUnwatched(_ alarm: ActiveAlarm, _ step: inout Step) {
        var rule = AlarmRule(namedIn: alarm.message)
        rule.clearCommand = alarm.clearCommand
        rule.escalation = formerEscalations[alarm.key.duty] ?? []
        let change = AlarmChange(
            rule: rule, series: alarm.key.subject, isActive: false,
            detail: newNames[alarm.key.duty].map { "is now watched by the alarm \($0)" } ?? "is not watched any more")
        clear(change, alarm.key, &step)
    }

    /// Stores the end of the alarms that another gateway has ended, or whose rules are gone.
    mutating func endStoredAlarms(_ step: inout Step) {
        guard let stored, !stored.isEmpty,
            exchange(&comparedRevision, with: step.facts.revision) != step.facts.revision
        else { return }
        let active = step.index.alarms.map(\.content).filter { [nil, step.name].contains($0.key.owner) }
        for metric in stored.subtracting(active.map(\.metric)).sorted() {
            store(metric, isActive: false, &step)
        }
    }

    private mutating func store(_ metric: String, isActive: Bool, _ step: inout Step) {
        if isActive {
            stored?.insert(metric)
        } else {
            stored?.remove(metric)
        }
        step.readings.append(
            Reading(series: Series(device: .alarms, metric: metric), timestamp: step.timestamp, value: .flag(isActive)))
    }

    /// Adds an active alarm to the fact set, and returns it.
    ///
    /// - Parameter isServed: `true` if the relay has got the state that the alarm wants.
    private func enter(
        _ change: AlarmChange, _ key: AlarmKey, of source: SiteSeries?, as state: AlarmState, isServed: Bool,
        _ step: inout Step
    ) -> ActiveAlarm {
        let rule = change.rule
        var demand = Demand(change.command, of: rule, preferring: source?.board ?? step.defaultBoard, step)
        demand?.maintains = rule.maintains
        let alarm = ActiveAlarm(
            key: key, source: source, isSilence: state == .silent,
            notifiers: step.rules.duties(ofNotifiers: rule.notify),
            notifierNames: rule.notify, message: change.message(now: step.now, wall: step.wall),
            isCommandWaiting: change.isCommandWaiting, demand: demand,
            clearCommand: rule.clearCommand)
        let id = step.add(.alarm(alarm))
        if demand != nil, isServed { step.add(.confirmed(id)) }
        return alarm
    }
}

extension AlarmRule {
    /// Makes a rule with the name and the severity from a message, to announce the end of an alarm without its rule.
    init(namedIn message: NotificationMessage) {
        self.init(name: message.alarm, series: "")
        severity = message.severity ?? .warning
    }
}

extension Demand {
    /// Makes the demand for a command of an alarm; `nil` unless the command is `on` or `off`.
    fileprivate init?(_ command: [String], of rule: AlarmRule, preferring gateway: String?, _ step: Step) {
        guard command.count == 2, command[1] == "on" || command[1] == "off" else { return nil }
        self.init(
            device: command[0], board: Demands.board(of: command[0], preferring: gateway, step),
            isOn: command[1] == "on",
            source: "alarm \(rule.name)")
    }
}
