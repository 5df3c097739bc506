import Catalogue
import Duties
import Model

/// What people do with alarms, and what follows if they do nothing. All of its state is in the fact set.
enum AlarmHandling {
    /// `covey query '(alarms)'` has the earlier ones.
    static let historyLimit = 100
    /// The words that a reminder adds to the text of its alarm.
    static let reminder: String = "still active and not acknowledged"
    private static let silenceLimit = 64

    // MARK: Orders

    /// Returns why it cannot be done; `nil` for success.
    static func acknowledge(_ pattern: String, _ step: inout Step) -> String? {
        let alarms = step.index.alarms.map(\.content).filter { $0.matches(pattern) }
        guard !alarms.isEmpty else { return "no active alarm matches \"\(pattern)\"" }
        for alarm in alarms where !step.index.has(.acknowledged, alarm.key) {
            step.add(.mark(AlarmMark(key: alarm.key, kind: .acknowledged)))
            step.record(
                "acknowledged", alarm: alarm.name, series: alarm.key.subject, text: "acknowledged \(alarm.metric)")
        }
        return nil
    }

    /// Returns why it cannot be done; `nil` for success.
    static func silence(_ pattern: String, for length: Duration, _ step: inout Step) -> String? {
        let earlier = step.index.silences.filter { $0.content.pattern == pattern }.map(\.entry)
        guard length > .zero else {
            guard !earlier.isEmpty else { return "there is no silence of \"\(pattern)\"" }
            step.remove(earlier)
            step.record("silenced", alarm: pattern, series: "", text: "the silence of \(pattern) is ended")
            return nil
        }
        let name = Glob(String(pattern.prefix { $0 != ":" }))
        let names =
            step.rules.alarms.map(\.rule.name) + step.index.alarms.map(\.content.name)
            + ConditionKind.faultScopes.keys.sorted()
        guard names.contains(where: name.matches) else { return "no alarm or fault matches \"\(pattern)\"" }
        guard step.index.silences.count - earlier.count < silenceLimit else {
            return "there are \(silenceLimit) silences already"
        }
        step.remove(earlier)
        step.add(.silence(pattern: pattern, length: length))
        step.record("silenced", alarm: pattern, series: "", text: "silenced \(pattern) for \(length.text)")
        return nil
    }

    // MARK: Time

    /// Ends silences, and repeats and escalates the alarms that nobody has acknowledged.
    static func tick(_ alarms: AlarmMachine, _ values: CurrentValues, _ step: inout Step) {
        step.remove(step.index.silences.filter { step.age(of: $0.entry) >= $0.content.length }.map(\.entry))
        step.remove(step.index.events.dropLast(historyLimit).map(\.entry))
        // The other part of a partition may have ended the alarm.
        for (key, marks) in step.index.marks where step.index.alarm(key) == nil { step.remove(marks.map(\.entry)) }
        guard !step.index.alarms.isEmpty else { return }
        let known = Dictionary(step.rules.alarms.map { ($0.duty, $0.rule) }) { first, _ in first }
        let open = step.index.alarms.filter { _, alarm in
            let key = alarm.key
            let isOwn = key.owner.map(step.isPresent) == true ? key.owner == step.name : step.decides(key.duty)
            return isOwn && !step.index.isSilenced(alarm) && !step.index.has(.acknowledged, key)
        }
        let due = open.filter { entry, alarm in
            guard let interval = known[alarm.key.duty]?.repeatInterval else { return false }
            return step.age(of: step.index.mark(.reminded, of: alarm.key) ?? entry) >= interval
        }.map(\.content)
        let dueKeys = Set(due.map(\.key))
        // The silent sensors of one rule are repeated together, so that people get one message.
        let silentRules = Set(due.filter(\.isSilence).map(\.key.duty))
        for (entry, alarm) in open {
            guard let rule = known[alarm.key.duty] else { continue }
            let isDue = dueKeys.contains(alarm.key) || alarm.isSilence && silentRules.contains(alarm.key.duty)
            tend(alarm, entry, by: rule, isReminderDue: isDue, alarms, values, &step)
        }
    }

    private static func tend(
        _ alarm: ActiveAlarm, _ entry: FactSet.Entry, by rule: AlarmRule, isReminderDue: Bool, _ alarms: AlarmMachine,
        _ values: CurrentValues, _ step: inout Step
    ) {
        let key = alarm.key
        let withheld = step.index.mark(.withheld, of: key)
        var recipients: [DutyID] = []
        let wasEscalated = step.index.has(.escalated, key)
        if withheld != nil || isReminderDue {
            step.remove(
                (step.index.marks[key] ?? []).filter { $0.content == .reminded || $0.content == .withheld }.map(\.entry)
            )
            step.add(.mark(AlarmMark(key: key, kind: .reminded)))
            // Reminders must not pile up behind a dead uplink.
            recipients = step.rules.duties(ofNotifiers: rule.notify + (wasEscalated ? rule.escalation : [])).filter {
                notifier in
                withheld != nil
                    || !step.index.pending.contains { $0.content.notifier == notifier && $0.content.alarm == key }
            }
        }
        if !rule.escalation.isEmpty, !wasEscalated, step.age(of: entry) >= rule.escalationDelay {
            step.add(.mark(AlarmMark(key: key, kind: .escalated)))
            step.record(
                "escalated", alarm: alarm.name, series: key.subject,
                text: "escalated \(alarm.metric) to \(rule.escalation.joined(separator: ", "))")
            recipients += step.rules.duties(ofNotifiers: rule.escalation).filter { !recipients.contains($0) }
        }
        recipients += addedNotifiers(of: alarm, entry, by: rule, &step).filter { !recipients.contains($0) }
        guard !recipients.isEmpty else { return }
        var message = alarm.message
        var age = "\(step.age(of: entry).wholeUnits.text) ago"
        if !alarm.isSilence, let present = alarms.presentMessage(about: key, values, step),
            present.value != message.value
        {
            message = present
            age = "began " + age
        }
        message.activeSince = entry.time
        message.text += " (\(age); \(reminder))"
        var notes = NotificationNotes()
        if alarm.isSilence, let source = alarm.source {
            notes.digest.gatherTime = .zero
            notes.digest.sensorTitle = step.rules.catalogue.title(of: source.series, on: source.board) ?? key.subject
        }
        Outbox.notify(recipients, message, about: key, notes: notes, &step)
    }

    /// Returns the notifiers that an edit has given to an active alarm, and that must now get it. A line in the history
    /// records that for each of them.
    private static func addedNotifiers(
        of alarm: ActiveAlarm, _ entry: FactSet.Entry, by rule: AlarmRule, _ step: inout Step
    ) -> [DutyID] {
        var added: [DutyID] = []
        for notifier in step.rules.notifiers where rule.notify.contains(notifier.name) {
            guard !alarm.notifierNames.contains(notifier.name), !alarm.notifiers.contains(notifier.duty) else {
                continue
            }
            let line = AlarmEvent(
                state: "escalated", alarm: alarm.name, series: alarm.key.subject,
                text: "sent \(alarm.metric) to the added notifier \(notifier.name)")
            let events = step.index.events
            let mayHaveLostLine = events.count >= historyLimit && events[0].entry.id >= entry.id
            let isRecorded = events.contains { $0.entry.id > entry.id && $0.content == line }
            guard !mayHaveLostLine, !isRecorded else { continue }
            step.add(.event(line))
            // It inherits what waits for a removed notifier.
            let isInherited = step.index.pending.contains { _, waiting in
                waiting.alarm == alarm.key
                    && (waiting.notifier == notifier.duty
                        || !rule.notify.contains(waiting.notifierName) && !waiting.isFallbackCopy)
            }
            if !isInherited { added.append(notifier.duty) }
        }
        return added
    }

    // MARK: History

    static func notifyHistory(_ change: AlarmChange, _ step: inout Step) {
        var message = change.message(now: step.now, wall: step.wall)
        let time = message.measuredAt?.iso8601 ?? ""
        message.state = .history
        message.text = "history \(change.rule.name): \(change.series) \(change.detail), at \(time)"
        step.record(message)
        guard !step.index.isSilenced(change.rule.name), !step.index.isSilenced(change.metric) else { return }
        Outbox.notify(step.rules.duties(ofNotifiers: change.rule.notify), message, about: nil, &step)
    }
}
