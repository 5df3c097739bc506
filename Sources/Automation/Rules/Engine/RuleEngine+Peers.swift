import Duties
import Model

// Receives and sends the messages between the rules of different gateways.
extension RuleEngine {
    mutating func receive(_ bytes: [UInt8], from peer: String, _ step: inout Step) {
        let (now, rules) = (step.now, step.rules)
        guard
            let message = try? RuleMessage(bytes, offset: { exchange.offset(of: peer, run: $0, sentAt: $1, now: now) })
        else {
            ignoredMessages += 1
            return
        }
        switch message {
        case .state(let state, let wantsAnswer, let sentAt):
            clock.receive(state.clock, from: peer, sentAt: sentAt, knownPeers: step.duties.knownPeers)
            if step.rules.isSite { step.siteTime = clock.corrected(step.timestamp) }
            let alarmsBefore = step.index.alarms.map(\.entry.id)
            merge(state, of: peer, &step)
            exchange.receivedState(from: peer, wantsAnswer: wantsAnswer, sentAt: sentAt)
            exchange.receivedDigest(state.adjustmentDigest, from: peer)
            step.awaitsPeer = exchange.isWaiting
            // A peer that returns may bring an alarm that is over. That must not switch a relay.
            if step.index.alarms.map(\.entry.id) != alarmsBefore { alarms.tick(values, &step) }
        case .readings(let readings): for reading in received(readings) { observe(reading, &step) }
        case .currentValues(let readings): learn(received(readings), &step)
        case .guessedSleeps(let sleeps): noteGuessed(inTable(sleeps))
        case .doubts(let readings):
            for reading in inTable(readings) { values.doubt(reading.source, until: reading.time) }
        case .rejections(let rejections): noteRejected(inTable(rejections), step)
        case .returns(let returns): noteOnline(inTable(returns))
        case .history(let readings): observeHistory(received(readings), step)
        case .keptValues(let kept): setKeptValues(inTable(kept))
        case .unbroken(let known):
            for value in inTable(known) { values.noteUnbroken(value) }
            hasNewValues = true
        case .signs(let signs): for sign in signs { values.activity.observe(sign) }
        case .withdrawals(let ends): withdraw(received(ends), &step)
        }

        func received(_ all: [Observation]) -> [Observation] { all.compactMap { rules.received($0, from: peer) } }
        func inTable(_ all: [Observation]) -> [Observation] { received(all).map(rules.inTable) }
    }

    private mutating func learn(_ readings: [Observation], _ step: inout Step) {
        let heardUntil = step.isolation.heardUntil
        for reading in readings where reading.source.board != name {
            if reading.kind != .ended, reading.time > heardUntil + CurrentValues.tolerance {
                derivation.dropGuesses(for: interests.match(reading.series, step.rules).duties, now: step.now)
            }
            let entry = step.rules.inTable(reading)
            guard values.isNews(entry) else { continue }
            let isFirst = values[entry.source]?.current == nil
            observe(reading, &step)
            // The peer says next whether it may have missed a change since.
            if isFirst { values.noteReconnection(of: entry.source, at: step.now) }
        }
    }

    private mutating func merge(_ state: RuleMessage.State, of peer: String, _ step: inout Step) {
        if interests.set(state.interests, of: peer, knownPeers: step.duties.knownPeers) {
            forgetUnreadValues(step.rules)
        }
        alarms.merge(state.evidence, &values, step)
        derivation.merge(state.saved.totals, step)
        let earlier = step.index
        let revision = step.facts.revision
        step.facts.merge(state.saved.facts)
        step.facts.merge(state.ages, now: step.now)
        if step.facts.revision != revision { alarms.factsMerged(from: earlier, step) }
    }

    /// The fact set never travels without the evidence: a holder would end an alarm of which it has no readings. The
    /// current values go first, as a peer may act once it has the state.
    mutating func stateMessages(after step: Step) -> [Directive] {
        let now = step.now
        let due = exchange.takeDue(now: now)
        guard !due.isEmpty else { return [] }
        var content = RuleMessage.State(
            saved: savedRules, evidence: alarms.evidence(values, step), interests: interests.own,
            clock: rules.isSite ? clock.offer(at: step.timestamp) : nil)
        content.ages = facts.agesForPeers(now: now)
        content.adjustmentDigest = rules.adjustmentDigest
        let state = content.encoded
        let needsValues = due.contains(where: \.needsValues)
        let dated = needsValues ? values.all.flatMap(\.forPeers) : []
        let sleeps = dated.compactMap(values.guessedSleep)
        let kept = dated.filter { $0.kind == .ended }.map {
            values[$0.source].flatMap { $0.health.loss?.rejectedAt == nil ? $0.lastUsable : nil } ?? $0
        }
        let unbroken = dated.filter { $0.isUsable && values[$0.source]?.lostAt(after: $0.time) == nil }
        let table =
            messages(.guessedSleeps, of: sleeps, now: now)
            + messages(.currentValues, of: dated, now: now)
            + messages(.keptValues, of: kept, now: now) + messages(.unbroken, of: unbroken, now: now)
            + messages(.signs, of: needsValues ? values.activity.forPeers : [], now: now)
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

    func sendToPeers(_ kind: RuleMessage.Kind, _ observations: [Observation], _ step: inout Step) {
        guard !step.duties.presentPeers.isEmpty else { return }
        for bytes in messages(kind, of: observations, now: step.now) {
            step.directives += step.duties.presentPeers.map { .send(bytes, to: $0) }
        }
    }

    func messages(_ kind: RuleMessage.Kind, of all: [Observation], now: Duration) -> [[UInt8]] {
        let readings = rules.isSite ? all : all.compactMap { rules.forPeers($0, from: name) }
        return stride(from: 0, to: readings.count, by: RuleMessage.readingsPerMessage).map { start in
            RuleMessage.header(kind, run: run, now: now)
                + RuleMessage.body(of: readings[start...].prefix(RuleMessage.readingsPerMessage))
        }
    }
}
