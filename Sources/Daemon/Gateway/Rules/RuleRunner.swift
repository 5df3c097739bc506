import APIDocuments
import ConnectorKit
import Devices
import Drivers
import Duties
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import GatewayStatus
import HTTPAPI
import Logging
import MQTTLink
import Model
import RingLog
import Rules
import SavedFiles
import Supervision
import TOMLConfiguration

/// The shell of ``RuleEngine``: it passes events to it, and performs its directives.
actor RuleRunner {
    private static let file = DataFile.rules.pattern
    /// Small devices subscribe too.
    private static let publishedAlarms = 64
    /// The engine answers a ticket earlier, unless its task has ended.
    private static let answerLimit = Duration.seconds(10)
    private static let pollInterval: Duration = .seconds(1)
    private static let signInterval: Duration = .seconds(60)
    private static let setpointInterval = Duration.milliseconds(250)

    /// Sent when the alarms, relays or notifications have changed.
    nonisolated let changes = ChangeSignal()
    private(set) var engine: RuleEngine
    private let inbox: RuleInbox
    private let site: SiteService
    private let commandHub: CommandHub
    private let ring: RingReader
    private let stored: StoredReadings
    private let historyRequests: Mailbox<[HistoryRequest]> = Mailbox(capacity: 1, overflow: .dropOldest)
    private let ticks: Changes
    private let outbox: RuleOutbox
    /// The revision of the state that was last given to the data directory.
    private let saving = Mailbox<UInt64>(capacity: 1, overflow: .dropOldest)
    private var tickets: [UInt64: Mailbox<OrderRefusal?>] = [:]
    private var lastTicket: UInt64 = 0
    /// Of the configuration, and of the site's devices, the catalogue and the adjustments together, as the engine has
    /// them.
    private var defined: (edition: Int, names: Int)?
    private var rules = RuleSet()
    private var sharedBrokers: Set<String> = []
    private var stateKeys: [String] = []
    private var relays: [Relay] = []
    /// The duties of the shared devices that accept commands, and the devices whose duties it does not hold.
    private var commandDuties: [String: DutyID] = [:]
    private var delegated: Set<String> = []
    private var setpoints: [String: String] = [:]
    private var requests = SensorRequests()
    private var gaps: BrokerGaps = BrokerGaps()
    private var lastLookForSigns: Duration = .zero
    private let isInCrashLoop: Bool
    private var nextPoll = MonotonicInstant(nanoseconds: 0)
    private var nextRingScan = MonotonicInstant(nanoseconds: 0)
    private var published: (revision: UInt64?, json: [UInt8], connections: Set<Publishers.Connection>) = (nil, [], [])

    private var context: GatewayContext { site.surroundings.context }
    private var files: DataDirectory { site.surroundings.store.files }

    init(
        inbox: RuleInbox, site: SiteService, commandHub: CommandHub, ring: RingReader, stored: StoredReadings,
        isInCrashLoop: Bool
    ) {
        self.isInCrashLoop = isInCrashLoop
        self.stored = stored
        self.inbox = inbox
        self.site = site
        self.commandHub = commandHub
        self.ring = ring
        let context = site.surroundings.context
        outbox = RuleOutbox(core: context.core) { context.configuration.storage.commitWindow }
        ticks = Changes(
            of: [site.duties.changes, context.sharedCatalogue.changes, context.publishers.changes],
            clock: context.clock)
        engine = RuleEngine(name: site.surroundings.gateway, run: .random(in: .min ... .max), saved: nil)
    }

    /// Call it once, before the rest.
    func restore() async {
        if context.configuration.needsRules {
            let saved = await site.surroundings.onDisk { store in
                store.files.read(Self.file) { !RuleEngine(name: "", run: 0, saved: $0).hasLostSavedState }
            }
            engine = RuleEngine(name: site.surroundings.gateway, run: .random(in: .min ... .max), saved: saved)
        }
        // A gateway whose last rule was removed runs no task for them, but must still end its alarms.
        guard !context.configuration.needsRules else { return }
        await handle(.tick)
        Task { try await outbox.submitWaiting() }
    }

    func run(heartbeat: @Sendable () -> Void) async {
        await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.receiveInputs() }
            group.addTask { try await self.receiveMessages() }
            group.addTask { try await self.followRelays() }
            group.addTask { try await self.followAnswers() }
            group.addTask { try await self.outbox.run() }
            group.addTask { try await self.followSaves() }
            group.addTask { try await self.readHistory() }
            repeat {
                heartbeat()
                await tick()
            } while await ticks.next(every: stateKeys.isEmpty ? nil : Self.setpointInterval)
            group.cancelAll()
        }
        if let bytes = engine.unsavedState(at: context.clock.timestamp) { files.save(bytes, as: Self.file) }
    }

    // MARK: For other parts

    var snapshot: MonitoringSnapshot {
        let alarms = engine.activeAlarms.map { AlarmDocument(name: $0.metric, gateway: $0.gateway, since: $0.since) }
        return MonitoringSnapshot(
            ruleConditions: engine.conditions, skippedReadings: inbox.inputs.counts.dropped,
            lostNotifications: engine.lostNotifications, alarms: alarms,
            heardSeries: engine.heardSeries, diagnosis: engine.diagnosis(at: context.clock.timestamp))
    }

    var shownValues: ShownValues { engine.shownValues(at: context.clock.timestamp) }

    func hasTrouble(for notifier: DutyID) -> Bool { engine.hasTrouble(for: notifier) }

    var revision: UInt64 { engine.revision }

    var hasFaultInSite: Bool { engine.hasFaultInSite }

    func nextDelivery(for notifier: DutyID) -> Delivery? {
        engine.nextDelivery(for: notifier, at: context.clock.timestamp)
    }

    func hasWaiting(for notifier: DutyID) -> Bool { engine.hasWaiting(for: notifier) || hasUnconfirmed(for: notifier) }

    func hasUnconfirmed(for notifier: DutyID) -> Bool { engine.hasUnconfirmed(for: notifier) }

    func nextUnconfirmed(for notifier: DutyID, after responder: Responder) -> Delivery? {
        engine.nextUnconfirmed(for: notifier, after: responder, at: context.clock.timestamp)
    }

    /// Returns when the message may be sent.
    func prepare(_ delivery: Delivery) async { _ = await ask { .sending(delivery, ticket: $0) } }

    /// Returns why the order was not carried out; `nil` once it is in effect, and saved unless the disk fails.
    func perform(_ order: RuleOrder, by author: String? = nil) async -> OrderRefusal? {
        await define()
        let waiting = Set(engine.activeAlarms.filter { $0.acknowledgedAt == nil }.map(\.metric))
        var answered: [Acknowledgement] = []
        let refusal = await ask {
            .order(order, ticket: $0, author: author)
        } afterStep: {
            answered = engine.activeAlarms.filter { waiting.contains($0.metric) }.compactMap { alarm in
                alarm.acknowledgedAt.map { Acknowledgement(metric: alarm.metric, author: author, time: $0) }
            }
        }
        if !answered.isEmpty { Task { [answered] in await record(answered) } }
        return refusal
    }

    /// A hung card must not hold up the answer to an order.
    private func record(_ acknowledgements: [Acknowledgement]) async {
        do { try await Acknowledgement.add(acknowledgements, to: context.buckets.acknowledgements) } catch {
            site.surroundings.log.line(
                .warning, source: "rules", "the report will lack an acknowledgement: \(error.message)")
        }
    }

    func handle(_ event: RuleEngine.Event) async {
        await define()
        step(event)
    }

    /// Returns the refusal in the engine's answer.
    private func ask(_ event: (UInt64) -> RuleEngine.Event, afterStep: () -> Void = {}) async -> OrderRefusal? {
        lastTicket += 1
        let ticket = lastTicket
        let answers = Mailbox<OrderRefusal?>(capacity: 1, overflow: .dropNewest)
        tickets[ticket] = answers
        defer { tickets[ticket] = nil }
        step(event(ticket))
        afterStep()
        let limit = context.clock.schedule(at: context.clock.now.advanced(by: Self.answerLimit)) { answers.offer(nil) }
        defer { limit.cancel() }
        return (try? await answers.next(upTo: 1))?.first ?? nil
    }

    // MARK: Events

    private func receiveInputs() async throws {
        while let inputs = try await inbox.inputs.next(upTo: 256) {
            await handle(.inputs(inputs))
            await Task.yield()
        }
    }

    private func receiveMessages() async throws {
        while let messages = try await site.ruleMessages.next(upTo: 16) {
            for (bytes, peer) in messages { await handle(.message(bytes, from: peer)) }
        }
    }

    private func followRelays() async throws {
        while let reports = try await commandHub.relayReports.next(upTo: 64) {
            for (device, report) in reports { await handle(.relay(device, report)) }
        }
    }

    private func followAnswers() async throws {
        while try await site.address.answers.next(upTo: 1) != nil { await handle(.answered) }
    }

    private func readHistory() async throws {
        while let requests = try await historyRequests.next(upTo: 1)?.first {
            await handle(.history(await stored.answer(requests)))
        }
    }

    private func tick() async {
        await define()
        readSetpoints()
        let isAlone = site.duties.machine.presentPeers.isEmpty
        let links = await ring.looks
        let news = gaps.news(
            of: links, holders: site.address.holders, in: context, rules: rules, isAlone: isAlone,
            now: context.clock.now, at: context.clock.timestamp)
        if !news.isEmpty { step(.inputs(news)) }
        await lookForSignsOfLife()
        // There is no virtual IP whose clients could be asked.
        if isAlone, rules.sharesBroker, ring.reachesSharedBroker { stepWithoutTimer(.answered) }
        await pollInputs()
        step(.tick)
        delegateCommands()
        publishAlarms()
    }

    private func lookForSignsOfLife() async {
        guard context.clock.uptime - lastLookForSigns >= Self.signInterval else { return }
        lastLookForSigns = context.clock.uptime
        let devices = engine.quietDevices
        if !devices.isEmpty { step(.inputs(await ring.signsOfLife(of: devices))) }
    }

    /// Gives the engine what no event announces, once a second: the links of the relays, and the copies in the ring.
    /// Call it just before a tick, which these events would otherwise ask for.
    private func pollInputs() async {
        let needsRing = engine.needsRing(at: context.clock.timestamp)
        guard needsRing || !relays.isEmpty || !commandDuties.isEmpty else { return }
        if nextPoll <= context.clock.now {
            nextPoll = context.clock.now.nextMultiple(of: Self.pollInterval)
            let obstacles = commandHub.notReadyReasons
            if !relays.isEmpty { stepWithoutTimer(.readiness(obstacles)) }
            for (device, duty) in commandDuties where !relays.contains(where: { $0.device == device }) {
                site.duties.handle(.attempt(duty, hasReached: obstacles[device] == nil))
            }
            if needsRing, case let began = context.clock.now, nextRingScan <= began {
                stepWithoutTimer(.ring(await ring.snapshot { [rules] in rules.isCommon($0) }))
                nextRingScan = context.nextScan(after: began)
            }
        }
        ticks.wake(by: nextPoll)
    }

    private func delegateCommands() {
        let duties = site.duties.machine
        let devices = Set(commandDuties.filter { !duties.holds($0.value) }.keys)
        if exchange(&delegated, with: devices) != devices { commandHub.delegate(devices) }
    }

    private func readSetpoints() {
        let texts = Dictionary(stateKeys.compactMap { key in commandHub.text(at: key).map { (key, $0) } }) { $1 }
        if exchange(&setpoints, with: texts) != texts { step(.setpoints(texts)) }
    }

    /// Gives the engine the present rules, if they have changed.
    private func define() async {
        let names = context.names
        var revision: Int { names.revision + context.sharedCatalogue.revision + context.live.adjustmentRevision }
        guard defined?.edition != context.live.edition || defined?.names != revision else { return }
        names.update(context.configuration)
        let version = (edition: context.live.edition, names: revision)
        // It is read first, so that it is never newer than the rules.
        let digest = Adjustment.digest(of: context.live.adjustments)
        let configuration = context.live.adjusted
        let brokers = context.sharedCatalogue.sharedBrokers
        var rules = context.ruleSet(of: configuration, sharing: brokers)
        let snapshot = await ring.snapshot { [rules] in rules.isCommon($0) }
        // Another task may have done it meanwhile.
        if let defined, defined >= version { return }
        defined = version
        rules.adopt(context.catalogue)
        rules.isInCrashLoop = isInCrashLoop
        rules.adjustmentDigest = digest
        self.rules = rules
        if exchange(&sharedBrokers, with: brokers) != brokers { site.reconfigure() }
        stateKeys = rules.stateKeys
        relays = rules.relays
        commandDuties = configuration.commandDuties
        readSetpoints()
        step(.rules(rules, snapshot))
        step(.readiness(commandHub.notReadyReasons))
    }

    // MARK: Directives

    private func step(_ event: RuleEngine.Event) {
        stepWithoutTimer(event)
        let sinceBoot: Duration = .microseconds(context.clock.timestamp.uptime.rawValue)
        ticks.wake(by: context.clock.now.advanced(by: engine.nextTick - sinceBoot))
    }

    private func stepWithoutTimer(_ event: RuleEngine.Event) {
        let revision = engine.revision
        let timestamp = context.clock.timestamp
        for directive in engine.step(event, duties: site.duties.machine, at: timestamp) { perform(directive) }
        if engine.revision != revision { changes.send() }
    }

    private func perform(_ directive: RuleEngine.Directive) {
        let log = site.surroundings.log
        switch directive {
        case .send(let bytes, let peer): site.surroundings.link.send(bytes, on: .rules, to: peer)
        case .store(let readings, let isUrgent): outbox.add(readings, isUrgent: isUrgent)
        case .save(let bytes, let revision):
            files.save(bytes, as: Self.file)
            saving.offer(revision)
        case .readHistory(let requests): historyRequests.offer(requests)
        case .alarm(let change):
            log.line(change.isActive ? .warning : .notice, source: "alarm \(change.rule.name)", burst: 20, change.text)
        case .command(let words):
            commandHub.command(words) { isDone, text in
                log.line(
                    isDone ? .notice : .warning, source: "command of an alarm", burst: 20,
                    "command of an alarm: \(text)")
            }
        case .switchRelay(let device, let isOn, let isForced):
            if isWired(device) { commandHub.switchRelay(device, isOn: isOn, isForced: isForced) }
        case .renewTimer(let device): if isWired(device) { commandHub.renewTimer(of: device) }
        case .defaultTimer(let device, let order): if isWired(device) { commandHub.commands.send(order, to: device) }
        case .askRelay(let device): commandHub.askRelay(device)
        case .askSensor(let series): ask(for: series)
        case .audit(let line):
            commandHub.record(line)
            let source = "relay \(line.device)"
            log.line(.notice, source: source, burst: 20, "\(source): \(line.text), for \(line.source)")
        case .duties(let event): site.duties.handle(event)
        case .answer(let ticket, let refusal): tickets[ticket]?.offer(refusal)
        }
    }

    private func ask(for series: Series) {
        let configuration = context.configuration
        let device = context.directory[series.device]
        let id = device?.pattern ?? series.device.rawValue
        if configuration.possibleReaders(of: id).contains(where: { $0.hasDriver && $0.source.name == device?.driver }) {
            context.directory.questions(to: id).offer(true)
        }
        for (question, broker) in requests.messages(for: series, in: context, at: context.clock.timestamp) {
            context.publishers[broker]?.sendOnce(topic: question.topic, payload: question.payload)
        }
    }

    /// `false` for the moment of a reload in which the name means other hardware to the rules than to the drivers. The
    /// rules repeat the state.
    private func isWired(_ device: String) -> Bool {
        let address = relays.first { $0.device == device }?.address
        return commandHub.relays.contains { $0.device == device && $0.address == address }
    }

    /// The engine goes on after a failure too, as the data directory repeats the save.
    private func followSaves() async throws {
        while let revision = try await saving.next(upTo: 1)?.first {
            _ = await files.waitUntilSaved(Self.file, patience: nil)
            step(.saved(revision: revision))
        }
    }

    /// The retained topic `covey/GATEWAY/alarms`. A broker may have lost it with the connection.
    private func publishAlarms() {
        let links = context.publishers.all.values.filter { $0.presence != nil }
        let connections = context.publishers.connections
        guard !links.isEmpty, published.revision != engine.revision || published.connections != connections,
            engine.hasAlarmRules, engine.isInformed(site.duties.machine)
        else { return }
        let json = engine.activeAlarms.prefix(Self.publishedAlarms).map { AlarmsDocument.Alarm(view: $0) }.json
        let earlier = exchange(&published, with: (engine.revision, json, connections))
        guard earlier.json != json || earlier.connections != connections else { return }
        let topic = "covey/\((context.names.name ?? context.names.gateway).asTopicLevel)/alarms"
        for link in links { link.offerLatest(topic: link.topicRoot + topic, payload: json) }
    }
}
