import Catalogue
import Devices
import Duties
import Environment
import GatewayCore
import GatewaySetup
import GatewayStatus
import Model
import RingLog
import Rules
import Synchronization
import TOMLConfiguration

/// What the daemon's `RuleRunner` keeps.
struct RuleShell {
    var engine: RuleEngine
    var rules = RuleSet()
    /// The revision of the names when the engine got its rules; `nil` if anything else has changed since.
    var definedRevision: Int?
    var gaps = BrokerGaps()
    var requests = SensorRequests()
    var answers: [UInt64: (OrderRefusal?) -> Void] = [:]
    var lastTicket: UInt64 = 0
    var polledAt: Duration = .zero
    var lookedForSignsAt: Duration = .zero
    let wakeup = Wakeup()

    init(engine: RuleEngine) { self.engine = engine }
}

extension Gateway {
    func offer(_ inputs: [RuleInput]) {
        guard !inputs.isEmpty, configuration.needsRuleInputs else { return }
        schedule { [self] in
            trace("tells its rules \(inputs.map(\.summary).joined(separator: ", "))")
            step(rules: .inputs(inputs))
        }
    }

    func wakeRules(by time: Duration) {
        guard configuration.needsRules else { return }
        rules.wakeup.set(time, keepsEarlier: true, now: uptime, schedule: schedule) { [self] in tickRules() }
    }

    func tickRules() {
        define()
        let news = rules.gaps.news(
            of: links.map(\.look), holders: peers.holders, in: self, rules: rules.rules,
            isAlone: peers.duties.presentPeers.isEmpty, now: now, at: timestamp)
        if !news.isEmpty { perform(.inputs(news)) }
        if uptime - rules.lookedForSignsAt >= .seconds(60) {
            rules.lookedForSignsAt = uptime
            let signs = signsOfLife(of: rules.engine.quietDevices, in: core, now: timestamp.wall) { device in
                directory.online.withLock { $0.contains(device) }
            }
            if !signs.isEmpty { perform(.inputs(signs)) }
        }
        if uptime - rules.polledAt >= .seconds(1) {
            rules.polledAt = uptime
            if !rules.rules.relays.isEmpty { perform(.readiness(notReadyReasons)) }
            if rules.engine.needsRing(at: timestamp) { perform(.ring(ringSnapshot)) }
        }
        step(rules: .tick)
    }

    func step(rules event: RuleEngine.Event) {
        define()
        perform(event)
        wakeRules(by: rules.engine.nextTick)
    }

    /// Calls `answer` when the engine has answered the ticket.
    func ask(_ event: (UInt64) -> RuleEngine.Event, answer: @escaping (OrderRefusal?) -> Void) {
        rules.lastTicket += 1
        rules.answers[rules.lastTicket] = answer
        step(rules: event(rules.lastTicket))
    }

    private var ringSnapshot: RingSnapshot {
        ringSnapshot(of: core, node: node, boot: board.boot) { [set = rules.rules] in set.isCommon($0) }
    }

    private func define() {
        guard rules.definedRevision != names.revision else { return }
        names.update(configuration)
        rules.definedRevision = names.revision
        var set = ruleSet(of: configuration, sharing: sharedBrokers)
        set.adopt(catalogue)
        rules.rules = set
        perform(.rules(set, ringSnapshot))
        perform(.readiness(notReadyReasons))
    }

    private func perform(_ event: RuleEngine.Event) {
        if case .inputs(let inputs) = event { site.inputs.formUnion(inputs.map(InputKind.init)) }
        let (duties, timestamp) = (peers.duties, timestamp)
        for directive in rules.engine.step(event, duties: duties, at: timestamp) { perform(directive) }
    }

    private func perform(_ directive: RuleEngine.Directive) {
        switch directive {
        case .send(let bytes, let peer):
            send(to: peer) { [name = board.name] in $0.step(rules: .message(bytes, from: name)) }
        case .store(let readings, let isUrgent): store(readings, isUrgent: isUrgent)
        case .save(let bytes, let revision):
            schedule(.milliseconds(20)) { [self] in
                board.save { $0.rules = bytes }
                step(rules: .saved(revision: revision))
            }
        case .readHistory(let requests): schedule { [self] in step(rules: .history(requests.map(answer))) }
        case .alarm(let change): trace(change.text)
        case .command(let words): trace("finds no relay for \(words)")
        case .switchRelay(let device, let isOn, _): switchRelay(device, isOn: isOn)
        case .renewTimer(let device): publish(relays.all[device]?.timerRenewal ?? [])
        case .defaultTimer(let device, let order): publish(relays.all[device]?.messages(for: order) ?? [])
        case .askRelay(let device): publish([relays.all[device]?.question].compactMap(\.self))
        case .askSensor(let series):
            var requests = rules.requests
            let messages = requests.messages(for: series, in: self, at: timestamp).map(\.message)
            rules.requests = requests
            if site.bug != .questionsLost { publish(messages) }
        case .audit(let line):
            trace("logs \(line.device) \(line.text), for \(line.source)")
            let series = Series(device: DeviceID(line.device), metric: "command")
            store([Reading(series: series, timestamp: timestamp, value: .text(line.text))], isUrgent: true)
        case .duties(let event): step(duties: event)
        case .answer(let ticket, let refusal):
            if let answer = rules.answers.removeValue(forKey: ticket) { schedule { answer(refusal) } }
        }
    }

    private func store(_ readings: [Reading], isUrgent: Bool) {
        let window = isUrgent ? .zero : configuration.storage.commitWindow
        step(.submitted(Submission(entries: readings.map { Entry([$0]) }, window: window)))
    }

    private func answer(_ empty: HistoryRequest) -> HistoryRequest {
        var request = empty
        let stored = storedReadings(from: nil, limit: .max) { $0 == empty.source.series }
        let earlier = stored.filter { $0.time < empty.since }.suffix(empty.needsEarlierReading ? 1 : 0)
        for timed in earlier + stored.filter({ $0.time >= empty.since }).suffix(empty.limit ?? .max) {
            request.add(timed.stored.reading.value, quality: timed.stored.reading.quality, at: timed.time)
        }
        return request
    }

    // MARK: The status

    func checkFaults() {
        if configuration.needsRules { step(rules: .faultCheck(conditionsOfDevices + conditionsOfShell)) }
    }

    private var conditionsOfDevices: [Condition] {
        var problems = DeviceProblems()
        for (id, _) in directory.elements {
            _ = devices[id]?.checkSilence(now: now)
            if let health = devices[id]?.health { problems.add(id, health, now: now) }
            if let record = site.probes[id] { problems.add(id, record, at: timestamp) }
        }
        let offline = bridges.compactMap { bridge in
            condition(
                ofBridge: bridge, devices[bridge]?.health, owners: owners(of: core, node: node), clock: core.ring.clock
            ) {
                core.latest.entries(matching: $0, values: 0) + core.copiedLatest.entries(matching: $0, values: 0)
            }
        }
        return problems.conditions + offline
    }

    /// The daemon takes these from its sockets and files.
    private var conditionsOfShell: [Condition] {
        let missing = peers.known.filter { !peers.alive.contains($0) }
        let lost = links.filter {
            $0.connection == nil && !missing.map(BrokerConfiguration.name(ofPeer:)).contains($0.name)
        }
        return missing.map { Condition(.peerMissing, $0, "gateway \($0) is dead") }
            + lost.map { Condition(.brokerUnavailable, $0.name, "broker \($0.name) is waiting") }
            + (core.isMemoryOnly ? [Condition(.diskNotWritable, "", "readings stay in memory")] : [])
    }
}

extension RuleInput {
    fileprivate var summary: String {
        guard case .stored(let reading) = self else { return "\(InputKind(self))" }
        return "\(reading.series) = \(reading.value)"
    }
}
