package import Duties
package import Model

/// An active alarm, for people.
package struct AlarmView: Hashable, Sendable {
    /// The metric under which the device `(alarms)` stores the state of this alarm.
    package let metric: String
    /// The gateway that has raised it.
    package let gateway: String
    package let since: UnixTime
    /// The message of its beginning.
    package let message: NotificationMessage
    package let acknowledgedAt: UnixTime?
    package let isSilenced: Bool
    package let isEscalated: Bool
}

// What the shell and people ask of the rules.
extension RuleEngine {
    /// Returns `true` for each series that a rule reads which only peers have.
    package var watchTestOfPeers: @Sendable (Series) -> Bool {
        { [interests = interests.onlyOfPeers] series in
            interests.contains { $0.matches(series, named: series.description) }
        }
    }

    /// Increases with each change of the alarms, notifications and relays.
    package var revision: UInt64 { facts.revision }

    /// The state to write at a stop; `nil` if the disk has it.
    package func unsavedState(at timestamp: Timestamp) -> [UInt8]? {
        let isolation = isolationDetector.isolation(at: timestamp.sinceBoot)
        let running = runningTimers(isFinal: true, facts.index, isolation, at: timestamp)
        let hasTimers = !running.isEmpty || !timers.saved.isEmpty || shortestLimit != nil
        guard facts.revision != saving.durableRevision || hasTimers else { return nil }
        return stateForDisk(now: timestamp.sinceBoot, margin: .zero, timers: running)
    }

    /// The devices that seem silent. Send ``RuleInput/signOfLife(_:_:)`` for them at least every ten minutes.
    package var quietDevices: [SiteSeries] { values.silences.suspects }

    /// `true` while the rules read the copies of other gateways' logs.
    package func needsRing(at timestamp: Timestamp) -> Bool {
        !interests.own.isEmpty && (rules.isSite || rules.sharesBroker) && observer.isRecalling(now: timestamp.sinceBoot)
    }

    /// `true` if a notification waits for the notifier. It may not be due yet.
    package func hasWaiting(for notifier: DutyID) -> Bool {
        facts.index.pending.contains { $0.content.notifier == notifier }
    }

    /// `true` once this gateway has learned what its peers know.
    package func isInformed(_ duties: DutyMachine) -> Bool { !duties.isLearning && !exchange.isWaiting }

    /// The machine whose invariant does not hold; `nil` if all do. Tests and simulators ask after each step.
    package var brokenInvariant: String? {
        if !facts.isCommitted { return "FactReplica" }
        if !values.isConsistent { return "CurrentValues" }
        if !isolationDetector.isConsistent { return "IsolationDetector" }
        if !derivation.isConsistent { return "DerivationMachine" }
        if !relays.isConsistent(facts.index, run: run) { return "RelayMachine" }
        if !alarms.isConsistent { return "AlarmMachine" }
        return saving.isConsistent ? nil : "SaveMachine"
    }

    /// The series of which rules have got readings, also from gateways whose logs this one has no copy of.
    package var heardSeries: Set<Series> { Set(alarms.heardSeries + values.heardSeries) }

    // MARK: Alarms

    package var hasAlarmRules: Bool { !rules.alarms.isEmpty }

    /// The active alarms of all gateways, the oldest first.
    package var activeAlarms: [AlarmView] {
        let index = facts.index
        return index.alarms.map { entry, alarm in
            AlarmView(
                metric: alarm.metric, gateway: entry.author, since: entry.time, message: alarm.message,
                acknowledgedAt: index.mark(.acknowledged, of: alarm.key)?.time, isSilenced: index.isSilenced(alarm),
                isEscalated: index.has(.escalated, alarm.key))
        }
    }

    /// The latest lines of the history of alarms, the oldest first.
    package var history: [(time: UnixTime, gateway: String, event: AlarmEvent)] {
        facts.index.events.suffix(AlarmHandling.historyLimit).map { ($0.entry.time, $0.entry.author, $0.content) }
    }

    package var silences: [(pattern: String, until: UnixTime)] { facts.index.silenceEnds }

    // MARK: Notifications

    /// Notifications that this gateway has dropped, as too many waited or their notifier was removed.
    package var lostNotifications: UInt64 { outbox.lost }

    /// The message to deliver next; `nil` if none is due, or while a peer may know that it was delivered.
    package func nextDelivery(for notifier: DutyID, at timestamp: Timestamp) -> Delivery? {
        guard !exchange.isWaiting, !facts.index.pending.isEmpty else { return nil }
        let time = siteTime(timestamp)
        let isolation = isolationDetector.isolation(at: timestamp.sinceBoot)
        // A further attempt would succeed just when the cable is back, and the message is no longer true.
        let holdsFaults =
            !isolation.isInTouch && LastNotifications.hasFailedToReport(isolation, to: notifier, facts.index)
        let queue = NotificationQueue(
            notifier, rules: rules, index: facts.index, siteTime: time, recovering: faults.recoveries[notifier] ?? [:],
            holdsFaults: holdsFaults
        ) {
            facts.age(of: $0, run: run, siteTime: time, now: timestamp.sinceBoot)
        }
        var delivery = queue.next
        delivery?.needsQuickRetry = isolation.isInTouch && queue.hasRecentAlarm
        return delivery
    }

    /// `true` if the notifier has messages that were only answered with a web page.
    package func hasUnconfirmed(for notifier: DutyID) -> Bool {
        !UnconfirmedMessages(of: notifier, facts.index).isEmpty
    }

    /// The next of those to send again; `nil` if none is due.
    package func nextUnconfirmed(for notifier: DutyID, after responder: Responder, at timestamp: Timestamp) -> Delivery?
    {
        guard !exchange.isWaiting else { return nil }
        return UnconfirmedMessages(of: notifier, facts.index).next(for: responder) {
            facts.age(of: $0, run: run, siteTime: siteTime(timestamp), now: timestamp.sinceBoot)
        }
    }

    /// `true` if the notifier has got an alarm or a fault that has not ended.
    package func hasTrouble(for notifier: DutyID) -> Bool {
        let index = facts.index
        return index.alarms.contains { Outbox.isNotified(notifier, of: $0.content, index, rules) }
            || !index.faults(notifiedTo: notifier).isEmpty
    }

    /// `true` if the site has a fault that the status of this gateway may lack.
    ///
    /// The new holder of a duty needs some time to notice its fault. So the faults that this gateway has recorded count
    /// too, and so does a relay that people were told does not answer. Its own warnings leave a gateway healthy, so
    /// they do not count.
    package var hasFaultInSite: Bool {
        guard rules.isSite else { return false }
        let isRecorded = facts.index.faults.contains { entry, fault in
            entry.author == name ? fault.kind.severity > .warning : relays.presentPeers.contains(entry.author)
        }
        return isRecorded || facts.index.notifiedFaults.contains { $0.content.fault.failure?.kind == .unanswered }
    }

    // MARK: Relays

    package var relayStates: [(gateway: String, state: RelayState)] {
        facts.index.relays.filter { $0.entry.author == name || relays.presentPeers.contains($0.entry.author) }.map {
            ($0.entry.author, $0.content)
        }
    }

    /// The values of the relay's controls and protections, and of the alarms that want a state of it.
    package func inputs(of device: String, on gateway: String, at timestamp: Timestamp) -> [RelayInput] {
        let protections = rules.relays.first { $0.device == device && ($0.isShared || gateway == name) }?.protections
        var named: [(rule: String, series: String?)] = rules.controls.filter { $0.devices.contains(device) }.map {
            ("control \($0.name)", $0.series)
        }
        named += (protections?.requirements ?? []).map { ("requires", $0.series) }
        named += (protections?.proof ?? []).map { ("proof", $0.series) }
        let controls = named.flatMap { rule, series in
            let all = series.map { values[$0].compactMap(\.current) } ?? []
            let own = all.filter { $0.source.board == gateway }
            return (own.isEmpty ? all : own).map {
                RelayInput(rule, $0, states: rules.states(of: $0.source), at: timestamp)
            }
        }
        let alarms = facts.index.alarms.compactMap { _, alarm -> RelayInput? in
            guard let demand = alarm.demand, demand.device == device, [nil, gateway].contains(demand.board),
                let newest = alarm.source.flatMap({ values[$0]?.newest })
            else { return nil }
            return RelayInput(demand.source, newest, states: rules.states(of: newest.source), at: timestamp)
        }
        return Array((controls + alarms).prefix(RelayInput.limit))
    }

    /// Returns what switches the relay off when no gateway is left; `nil` if nothing is known to.
    package func timer(of device: String, on gateway: String) -> RelayTimer? {
        let known = relays.all.first { $0.relay.device == device }
        guard let known, known.relay.isShared || gateway == name else { return nil }
        if let length = known.relay.protections.deadManTimer { return .length(length) }
        let timer = known.protection.defaultTimer
        let hasRule =
            rules.controls.contains { $0.devices.contains(device) }
            || rules.alarms.contains { $0.rule.command == [device, "on"] }
        guard let length = known.relay.defaultTimer, hasRule || timer.isWanted else { return nil }
        return timer.hasOwnTimer ? .own : timer.isSupported ? .length(length) : .unsupported
    }

    /// `true` if the relay has a failure that a person can reset.
    package func hasFailed(_ device: String, on gateway: String) -> Bool {
        facts.index.records.contains { _, record in
            record.device == device && [nil, gateway].contains(record.board) && record.kind.isFailure
        }
    }

    package var overrides: [(device: String, until: UnixTime)] {
        facts.index.overrides.map { ($0.content.demand.device, $0.entry.time.earlier(by: .zero - $0.content.length)) }
    }
}
