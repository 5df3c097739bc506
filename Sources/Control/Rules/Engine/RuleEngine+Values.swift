import Duties
import Model

// The way of a value: from a device, the ring or a peer, to the table, the alarms and the other gateways.
extension RuleEngine {
    /// Between two readings for peers of a series that is only watched for silence.
    private static let thinnedInterval = Duration.milliseconds(250)
    /// Between two rejections of one series for peers.
    private static let rejectionInterval = Duration.seconds(10)

    mutating func receive(_ inputs: [RuleInput], _ step: inout Step) {
        var observations: [Observation] = []
        var history: [Observation] = []
        for input in inputs {
            switch input {
            case .stored(let reading):
                let source = source(of: reading.series, step)
                noteAnswer(reading, of: source, &step)
                let (observation, isCurrent) = intake.admit(reading, of: source, now: step.now)
                if isCurrent {
                    passOnHistory(&history, &step)
                    observations.append(observation)
                } else {
                    history.append(observation)
                }
                guard reading.quality == .bad else { break }
                if values[source]?.kept != nil { keep([observation], &step) }
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                reject(ValueEnd(of: reading.series.device, metric: reading.series.metric, at: reading.stamp), &step)
            case .unchanged(let reading, let actual):
                let source = source(of: reading.series, step)
                noteAnswer(reading, of: source, &step)
                // The device compares with the last reading of this gateway, and a peer may have stored another since.
                let isChange = values[source]?.current.map { $0.origin == .peer && $0.value != reading.value } == true
                observations.append(
                    Observation(confirming: reading, actual: actual, of: source, as: isChange ? .sent : .repeated))
            case .lineRead(let reading, let actual):
                let source = source(of: reading.series, step)
                observations.append(Observation(confirming: reading, actual: actual, of: source, as: .held))
            case .heard(let device, let stamp, let holds):
                // Earlier inputs of this batch must be in the table first.
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                observations = entries(of: device, step).compactMap(\.undoubted).filter {
                    holds($0.series.metric, $0.value)
                }.map {
                    Observation(
                        source: $0.source, value: $0.value, time: stamp.sinceBoot, kind: .repeated, actual: $0.actual)
                }
            case .missedChange(let device, let metric, let stamp):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                doubt(metric, of: device, until: stamp.sinceBoot, &step)
            case .retained(let reading):
                let source: SiteSeries = source(of: reading.series, step)
                values.noteRetained(reading.value, of: source, at: reading.stamp.sinceBoot)
                alarms.noteRetained(reading.value, of: source, step)
            case .retainedChange(let reading):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                observeRetained(reading, &step)
            case .ended(let end):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                endValues(by: end, mayBeOutage: end.metric == nil, &step)
                if end.metric != nil { reject(end, mayBeUnsupported: true, &step) }
            case .rejected(let device, let metric, let stamp):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                reject(ValueEnd(of: device, metric: metric, at: stamp), &step)
            case .mayBeAsleep(let device, let stamp):
                let source = source(of: Series(device: device, metric: "online"), step)
                let sleeps = [Observation.sleep(of: source, at: stamp.sinceBoot)]
                noteGuessed(sleeps)
                sendToSite(.guessedSleeps, sleeps, &step)
            case .unreachable(let device, let stamp):
                relays.receive(.presenceChanged, of: device.rawValue, &step)
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                endValues(by: ValueEnd(of: device, at: stamp), mayBeOutage: true, &step)
            case .online(let device, let stamp):
                let returns: [Observation] = entries(of: device, step).filter { $0.health.loss != nil }
                    .compactMap(\.newest).map { Observation(source: $0.source, value: $0.value, time: stamp.sinceBoot) }
                noteOnline(returns)
                sendToSite(.returns, returns, &step)
            }
        }
        observeAndForward(observations, &step)
        passOnHistory(&history, &step)
    }

    /// Gives a retained value to the alarms. Signs of life no longer confirm the last reading, as that would end them.
    private mutating func observeRetained(_ reading: Reading, _ step: inout Step) {
        let source: SiteSeries = source(of: reading.series, step)
        let time: Duration = reading.stamp.sinceBoot
        // The device may not have had a peer's later reading to compare with.
        if let last: Observation = values[source]?.dated, last.kind != .ended {
            guard last.time < time, last.value != reading.value else { return }
        }
        doubt(reading.series.metric, of: reading.series.device, until: step.now, &step)
        let retained: Observation = Observation(source: source, value: reading.value, time: time, kind: .undated)
        alarms.observeRetained(retained, for: interests.match(reading.series, step.rules).duties, step)
    }

    /// Gives readings that are not current to the alarms of all gateways, as they start and stop holds. It empties the
    /// list.
    private mutating func passOnHistory(_ history: inout [Observation], _ step: inout Step) {
        guard !history.isEmpty else { return }
        observeHistory(history, step)
        sendToSite(.history, Swift.exchange(&history, with: []), &step)
    }

    private mutating func observeHistory(_ history: [Observation], _ step: Step) {
        for reading in history {
            alarms.observeHistory(reading, for: interests.match(reading.series, step.rules).duties, step)
        }
    }

    private mutating func noteOnline(_ returns: [Observation]) {
        for news in returns { values.noteOnline(news.source, at: news.time) }
    }

    private func entries(of device: DeviceID, _ step: Step) -> [CurrentValues.Entry] {
        values.entries(of: device, on: board(of: device, step))
    }

    /// Peers must know it too, as they may get the device's other topics.
    private mutating func doubt(_ metric: String?, of device: DeviceID, until time: Duration, _ step: inout Step) {
        let doubted = entries(of: device, step).compactMap(\.newest).filter {
            [nil, $0.series.metric].contains(metric)
        }
        .map { Observation(source: $0.source, value: $0.value, time: time) }
        for value in doubted { values.doubt(value.source, until: time) }
        sendToSite(.doubts, doubted, &step)
    }

    /// The device has sent something unusable in place of these values. That alone ends none of them.
    ///
    /// - Parameter mayBeUnsupported: `true` for `null`, which some devices always send for what they cannot measure.
    private mutating func reject(_ end: ValueEnd, mayBeUnsupported: Bool = false, _ step: inout Step) {
        let time = end.stamp.sinceBoot
        let metrics = end.metric.map { [$0] } ?? metricsNamedByAlarms(of: end.device, step)
        // A probe may be broken from its first day.
        for source in metrics.map({ source(of: Series(device: end.device, metric: $0), step) })
        where values[source] == nil {
            let watchers = step.rules.alarms.map(\.rule).filter { $0.hasThreshold && $0.matches(source.series) }
            guard watchers.contains(where: { !mayBeUnsupported || !values.hasValues(where: $0.matches) }) else {
                continue
            }
            observeAndForward([Observation(source: source, value: .flag(false), time: time, kind: .ended)], &step)
        }
        let rejected = entries(of: end.device, step).filter { entry in
            entry.health.loss?.rejectedAt.map { time - $0 >= Self.rejectionInterval } ?? true
        }.compactMap(\.newest).filter { end.concerns($0.series.metric) }.map {
            Observation(source: $0.source, value: $0.value, time: time)
        }
        noteRejected(rejected)
        sendToSite(.rejections, rejected, &step)
    }

    private func metricsNamedByAlarms(of device: DeviceID, _ step: Step) -> [String] {
        let prefix = device.rawValue + "/"
        let patterns = step.rules.alarms.map(\.rule.series.pattern).filter { $0.hasPrefix(prefix) && !$0.contains("*") }
        return patterns.map { String($0.dropFirst(prefix.count)) }.filter { !$0.contains("/") }
    }

    private mutating func noteRejected(_ rejections: [Observation]) {
        for rejection in rejections {
            values.reject(rejection.source, at: rejection.time)
            alarms.loseValue(of: rejection.source, at: rejection.time)
        }
    }

    private mutating func noteGuessed(_ sleeps: [Observation]) {
        for sleep in sleeps { values.noteGuessedSleep(of: sleep.source, at: sleep.time) }
        hasNewValues = true
    }

    private func sendToSite(_ kind: RuleMessage.Kind, _ observations: [Observation], _ step: inout Step) {
        guard step.rules.isSite else { return }
        for bytes in messages(kind, of: observations.map { ($0, []) }, now: step.now) {
            step.directives += step.duties.presentPeers.map { .send(bytes, to: $0) }
        }
    }

    /// - Parameter mayBeOutage: `true` if only a connection is lost, and not the sensor.
    private mutating func endValues(by end: ValueEnd, mayBeOutage: Bool, _ step: inout Step) {
        let concerned = entries(of: end.device, step).filter {
            $0.newest.map { end.concerns($0.series.metric) } ?? false
        }
        // A further will is news if the device was online in between.
        let changed = concerned.filter { $0.newest?.kind != .ended || $0.health.loss?.isOnline == true }
        let ends = changed.compactMap(\.newest).map {
            Observation(source: $0.source, value: $0.value, time: end.stamp.sinceBoot, kind: .ended)
        }
        if mayBeOutage {
            keep(concerned.compactMap(\.current).filter { $0.kind != .ended }, &step)
        } else {
            keep(concerned.compactMap(\.kept).map(\.asEnd), &step)
        }
        observeAndForward(ends, &step)
    }

    /// Sets the values with which running relays bridge an outage. Peers get them before the ends of these values, as
    /// another gateway may switch the relay.
    ///
    /// - Parameter kept: An ended one says that its series has no such value.
    private mutating func keep(_ kept: [Observation], _ step: inout Step) {
        setKeptValues(kept)
        sendToSite(.keptValues, kept, &step)
    }

    private mutating func setKeptValues(_ kept: [Observation]) {
        for value in kept { values.keep(value.kind == .ended ? nil : value, of: value.source) }
        if !kept.isEmpty { hasNewValues = true }
    }

    /// A result bridges a restart, an outage or an edit for as long as its inputs would.
    mutating func endResult(of rule: DerivedSeries, _ step: inout Step) {
        let oldest = step.now - rule.maximumAge
        let usable = rule.inputs.count { input in
            values.keptValue(of: input, foundOnAt: step.now, since: oldest)?.asNumber != nil
                || values[input].compactMap(\.current).contains { $0.number != nil && $0.time >= oldest }
        }
        let mayResume = usable >= (rule.function.toleratesGaps ? 1 : rule.inputs.count)
        let isFromRing = values["\(DeviceID.derived)/\(rule.name)"].allSatisfy { $0.current == nil }
        let hasNewInput = rule.inputs.contains { values.inheritedValue(of: $0, since: oldest) != nil }
        if mayResume, isFromRing || hasNewInput { return }
        endValues(by: ValueEnd(of: .derived, metric: rule.name, at: step.stamp), mayBeOutage: mayResume, &step)
    }

    /// A new reading of a device of the site has come over the network. A text or `false` proves nothing: it may be a
    /// line of this gateway's audit trail, or a will from its own broker.
    private func noteAnswer(_ reading: Reading, of source: SiteSeries, _ step: inout Step) {
        let device = source.series.device
        guard source.board == nil, !reading.mayBeOutdated, device != .derived, device != .alarms else { return }
        guard reading.value.asNumber != nil, reading.value != .flag(false), !step.isOfRelay(reading.series) else {
            return
        }
        step.recordAnswer(at: reading.stamp.sinceBoot, isDevice: true)
    }

    private func source(of series: Series, _ step: Step) -> SiteSeries {
        SiteSeries(series, board: board(of: series.device, step))
    }

    private func board(of device: DeviceID, _ step: Step) -> String? {
        !step.rules.isSite || step.rules.isOfSite(device) ? nil : name
    }

    mutating func observeAndForward(_ observations: [Observation], _ step: inout Step) {
        var forwarded: [RuleMessage.Addressed] = []
        let peers = step.rules.isSite ? step.duties.presentPeers : []
        for observation in observations {
            guard let match = observe(observation, &step), !peers.isEmpty else { continue }
            if match.isThinned {
                let sentAt = thinnedAt[observation.source]
                if observation.kind == .held || sentAt.map({ observation.time - $0 < Self.thinnedInterval }) == true {
                    continue
                }
                if sentAt != nil || thinnedAt.count < Limits.series { thinnedAt[observation.source] = observation.time }
            }
            let duties =
                switch observation.kind {
                case .sent: match.duties + match.controls
                case .undated: match.duties
                case .held, .repeated, .ended: match.controls
                }
            forwarded.append((observation, duties))
        }
        for bytes in messages(.readings, of: forwarded, now: step.now) {
            step.directives += peers.map { .send(bytes, to: $0) }
        }
    }

    /// Returns the rules that read the series; `nil` if there are none.
    @discardableResult
    private mutating func observe(_ observation: Observation, _ step: inout Step) -> Interests.Match? {
        let match = interests.match(observation.series, step.rules)
        if let value = observation.unendedValue, RelaySeries.isOfDevice(value, in: observation.series) {
            // It also goes to peers, one of which may switch the relay.
            step.devicesWithOwnSwitched.insert(observation.series.device)
        } else if !match.isWanted {
            return nil
        }
        if !observation.kind.isConfirmation || values[observation.source]?.current?.number == nil {
            derivation.inputWillChange(at: observation.time, for: match.duties, values)
        }
        values.observe(observation, named: match.name)
        let isCurrent: Bool =
            !observation.kind.isConfirmation || values[observation.source]?.current?.time == observation.time
        alarms.observe(observation, for: match.duties, isCurrent: isCurrent, &step)
        if match.concernsRelays { hasNewValues = true }
        return match
    }

    // MARK: The ring

    mutating func read(_ ring: RingSnapshot, _ step: inout Step) {
        alarms.peerAlarms = ring.peerAlarms
        if step.rules.isSite, intake.isRecalling(now: step.now) {
            let recalled = intake.recalled(from: ring, gateway: name, at: step.stamp)
            alarms.watch(recalled.map(\.source).filter { !interests.match($0.series, step.rules).duties.isEmpty }, step)
            recall(recalled, from: ring, step)
        }
        let copies = intake.copies(in: ring, at: step.stamp)
        // Each gateway may have its own derived series of one name.
        for copy in copies where copy.series.device != .derived { observe(copy, &step) }
        for copy in copies where copy.series.device == .derived && !step.rules.isSite {
            derivation.recall(copy, values, step)
        }
    }

    /// A series that no rule reads any more gets no updates here, so its device would soon seem to be absent.
    mutating func forgetUnreadValues(_ rules: RuleSet) {
        values.keepSeries { $0.series.metric == RelaySeries.metric || interests.match($0.series, rules).isWanted }
    }

    /// Earlier readings give inputs and totals, and alarms continue from them. They start no relay.
    mutating func recall(_ recalled: [Observation], from ring: RingSnapshot, _ step: Step) {
        for observation in recalled.sorted(by: { $0.time > $1.time }) {
            derivation.recall(observation, values, step)
            let match = interests.match(observation.series, step.rules)
            guard match.isWanted, values[observation.source] == nil, step.rules.exists(observation.source) else {
                continue
            }
            derivation.inputWillChange(at: step.now, for: match.duties, values)
            values.observe(observation, named: match.name)
            values.noteUnheard(observation.source, at: step.now)
            if observation.hasKnownAge { values.keep(observation, of: observation.source) }
        }
        guard !step.rules.alarms.isEmpty else { return }
        let stored: [Observation] = intake.newestValues(in: ring, gateway: name, at: step.stamp)
        alarms.recall(stored, values, startedAt: startedAt ?? step.now, step)
    }

    // MARK: Peers

    mutating func receive(_ bytes: [UInt8], from peer: String, _ step: inout Step) {
        let now = step.now
        guard
            let message = try? RuleMessage(bytes, offset: { exchange.offset(of: peer, run: $0, sentAt: $1, now: now) })
        else {
            ignoredMessages += 1
            return
        }
        switch message {
        case .state(let state, let wantsAnswer, let sentAt):
            clock.receive(state.clock, from: peer, sentAt: sentAt, knownPeers: step.duties.knownPeers)
            if step.rules.isSite { step.siteTime = clock.corrected(step.stamp) }
            let alarmsBefore = step.index.alarms.map(\.entry.id)
            merge(state, of: peer, &step)
            exchange.receivedState(from: peer, wantsAnswer: wantsAnswer, sentAt: sentAt)
            step.awaitsPeer = exchange.isWaiting
            // A peer that returns may bring an alarm that is over. That must not switch a relay.
            if step.index.alarms.map(\.entry.id) != alarmsBefore { alarms.tick(values, &step) }
        // A gateway that has not got the site file yet goes by the copies of logs.
        case _ where !step.rules.isSite: break
        case .readings(let readings): for reading in readings { observe(reading, &step) }
        case .readingsOfEarlierVersion(let readings):
            for (reading, duties) in readings { observe(withKind(reading, duties: duties, step), &step) }
        case .currentValues(let readings): learn(readings, &step)
        case .guessedSleeps(let sleeps): noteGuessed(sleeps)
        case .doubts(let readings): for reading in readings { values.doubt(reading.source, until: reading.time) }
        case .rejections(let rejections): noteRejected(rejections)
        case .returns(let returns): noteOnline(returns)
        case .history(let readings): observeHistory(readings, step)
        case .keptValues(let kept): setKeptValues(kept)
        }
    }

    /// Earlier versions send an undated reading only to alarms and derived series, and the end of a value only to
    /// controls.
    private mutating func withKind(_ reading: Observation, duties: [DutyID], _ step: Step) -> Observation {
        let controls = interests.match(reading.series, step.rules).controls
        var reading = reading
        if !controls.isEmpty, !controls.contains(where: duties.contains) {
            reading.kind = .undated
        } else if reading.value == .text("bad") {
            reading.kind = .ended
        }
        return reading
    }

    private mutating func learn(_ readings: [Observation], _ step: inout Step) {
        let heardUntil = step.isolation.heardUntil
        for reading in readings where reading.source.board != name {
            if reading.kind != .ended, reading.time > heardUntil + CurrentValues.tolerance {
                derivation.dropGuesses(for: interests.match(reading.series, step.rules).duties, now: step.now)
            }
            if values.isNews(reading) { observe(reading, &step) }
        }
    }

    private mutating func merge(_ state: RuleMessage.State, of peer: String, _ step: inout Step) {
        if interests.set(state.interests, of: peer, knownPeers: step.duties.knownPeers) {
            forgetUnreadValues(step.rules)
        }
        if step.rules.isSite {
            alarms.merge(state.evidence, step)
            derivation.merge(state.saved.totals, now: step.now)
        }
        let earlier = step.index
        let revision = step.ledger.revision
        step.ledger.merge(state.saved.ledger)
        step.ledger.merge(state.ages, now: step.now)
        if step.ledger.revision != revision { alarms.ledgerMerged(from: earlier, step) }
    }

    /// The ledger never travels without the evidence: a holder would end an alarm of which it has no readings. The
    /// current values go first, as a peer may act once it has the state.
    mutating func stateMessages(after step: Step) -> [Directive] {
        let now = step.now
        let due = exchange.takeDue(now: now)
        guard !due.isEmpty else { return [] }
        var content =
            rules.isSite
            ? RuleMessage.State(
                saved: savedRules, evidence: alarms.evidence(step), interests: interests.own,
                clock: clock.offer(at: step.stamp))
            : RuleMessage.State(saved: savedRules, evidence: [])
        content.ages = ledger.agesForPeers(now: now)
        let state = content.encoded
        let dated = rules.isSite && due.contains(where: \.needsValues) ? values.all.flatMap(\.forPeers) : []
        let sleeps = dated.compactMap(values.guessedSleep)
        let kept: [Observation] = dated.filter { $0.kind == .ended }.map { values[$0.source]?.kept ?? $0 }
        let table =
            messages(.guessedSleeps, of: sleeps.map { ($0, []) }, now: now)
            + messages(.currentValues, of: dated.map { ($0, []) }, now: now)
            + messages(.keptValues, of: kept.map { ($0, []) }, now: now)
        exchange.recordSent(bytes: table.reduce(state.count) { $0 + $1.count }, now: now)
        isStateTooLarge = state.count > RuleMessage.stateLimit
        var directives: [Directive] = []
        for peer in due {
            if peer.needsValues { directives += table.map { .send($0, to: peer.name) } }
            let header = RuleMessage.header(.state, run: run, now: now) + [peer.wantsAnswer ? 1 : 0]
            if !isStateTooLarge { directives.append(.send(header + state, to: peer.name)) }
        }
        return directives
    }

    private func messages(_ kind: RuleMessage.Kind, of readings: [RuleMessage.Addressed], now: Duration) -> [[UInt8]] {
        stride(from: 0, to: readings.count, by: RuleMessage.readingsPerMessage).map { start in
            RuleMessage.header(kind, run: run, now: now)
                + RuleMessage.body(of: readings[start...].prefix(RuleMessage.readingsPerMessage))
        }
    }
}
