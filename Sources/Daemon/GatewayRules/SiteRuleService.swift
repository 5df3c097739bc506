import ConnectorKit
import Duties
import Environment
import GatewayControl
import GatewayCore
import GatewayLog
import GatewayRuntime
import GatewaySetup
import GatewaySite
import GatewayStatus
import Logging
import MQTTLink
import Model
import RingLog
import Rules
import Supervision
import TOMLConfiguration

/// The shell of ``SiteRules``.
actor SiteRuleService {
    private static let file = "rules"
    /// A change of the alarms is saved at once, but a flapping sensor or thousands of alarms must not wear out the card.
    private static let savedBytesPerSecond = 32 << 10
    /// Totals change all the time, and the ring has them too.
    private static let totalsPause = Duration.seconds(60)
    /// A gateway that returns gets copies of later readings for a while.
    private static let recallTime = Duration.seconds(60)

    private(set) var machine: SiteRules
    private let site: SiteService
    private let control: ControlService
    private let toStore = Mailbox<(readings: [Reading], isUrgent: Bool)>(capacity: 256, overflow: .dropOldest)
    private let toSave = Mailbox<(bytes: [UInt8], revision: UInt64)>(capacity: 1, overflow: .dropOldest)
    /// The machine repeats a state that is dropped.
    private let toSwitch = Mailbox<(device: String, isOn: Bool)>(capacity: 256, overflow: .dropOldest)
    private var saved: [UInt8]?
    private var lastSave = (revision: UInt64(0), at: Duration.zero)
    /// The last revision that was written, or could not be.
    private var durableRevision: UInt64 = 0
    private var saveWaiters: [Mailbox<Void>] = []
    /// A disk that hangs delays only the first notification.
    private var isDiskSlow = false
    private var defined: (edition: Int, names: Int, at: Duration)?
    private var isSite = false
    private var relays: [Relay] = []
    private var stateKeys: [String] = []
    private var setpoints: [String: String] = [:]
    private var lastLook = Duration.zero
    private var seenCopies: Set<NativeBatch.Item> = []
    private var published: (revision: UInt64?, json: [UInt8], connects: UInt64) = (nil, [], 0)

    private var context: GatewayContext { site.surroundings.context }

    init(_ site: SiteService, control: ControlService) {
        self.site = site
        self.control = control
        machine = SiteRules(name: site.surroundings.gateway, run: .random(in: .min ... .max), saved: nil)
    }

    /// Call it once, before the rest.
    func restore() async {
        guard context.configuration.needsRules, let bytes = await site.surroundings.onDisk({ $0.read(Self.file) })
        else { return }
        saved = bytes
        machine = SiteRules(name: site.surroundings.gateway, run: .random(in: .min ... .max), saved: bytes)
        if machine.ignoredMessages > 0 {
            site.surroundings.log.line(
                .error, source: "rules", "the saved alarms and notifications are damaged, and begin anew")
        }
        lastSave.revision = machine.revision
        durableRevision = machine.revision
    }

    func run() async {
        await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.receive() }
            group.addTask { try await self.followRelays() }
            group.addTask { try await self.switchRelays() }
            group.addTask { try await self.store() }
            group.addTask { try await self.write() }
            for await _ in site.duties.updates() { await tick() }
            group.cancelAll()
        }
        if machine.revision != durableRevision { await site.surroundings.save(machine.saved, as: Self.file) }
    }

    // MARK: For other parts

    var document: MonitoringDocument {
        let ambiguous = machine.ambiguousInputs.map {
            Condition(.inputAmbiguous, $0.name, "derived \($0.name) has no result, as several boards have \($0.input)")
        }
        let silences = machine.silences.map {
            Condition(.alarmSilenced, $0.pattern, "\($0.pattern) is silenced until \($0.until.iso8601)")
        }
        let size = Condition(
            .alarmLimit, "state", "so many alarms are active that the other gateways no longer learn of them")
        return MonitoringDocument(
            conditions: machine.relayConditions + silences + ambiguous + (machine.isTooLarge ? [size] : [])
                + (machine.isOverLimit ? [RuleService.overLimit] : []),
            lostNotifications: machine.lostNotifications,
            siteAlarms: isSite
                ? machine.activeAlarms.map { AlarmDocument(name: $0.metric, gateway: $0.gateway, since: $0.since) }
                : nil,
            heardSeries: machine.heardSeries)
    }

    func hasTrouble(for notifier: DutyID) -> Bool { machine.hasTrouble(for: notifier) }

    /// Returns when the notification is on the disk, so that its alarm gets its `cleared` after any power cut.
    func nextNotification(for notifier: DutyID) async -> (id: RuleLedger.EntryID, content: SiteNotification)? {
        guard let next = machine.nextNotification(for: notifier) else { return nil }
        step(.sending(next.id))
        if maySaveAtOnce { await makeDurable() }
        return next
    }

    func finish(_ id: RuleLedger.EntryID) {
        step(.finished(id))
        if maySaveAtOnce { save() }
    }

    /// Returns why the order was not carried out; `nil` once it is on the disk.
    func perform(_ order: RuleOrder) async -> String? {
        await define()
        if let refusal = step(.order(order)) { return refusal }
        await makeDurable()
        return nil
    }

    func handle(_ event: SiteRules.Event) async {
        await define()
        step(event)
    }

    /// - Parameter event: Makes the event for readings that this gateway has stored.
    func observe(_ observations: [Observation], as event: @Sendable ([SiteReading]) -> SiteRules.Event) async {
        guard !observations.isEmpty else { return }
        await define()

        step(
            event(observations.map { SiteReading(source($0.series, of: context.names.gateway), $0.value, at: $0.time) })
        )
    }

    // MARK: Steps

    private func receive() async throws {
        while let messages = try await site.ruleMessages.next(upTo: 16) {
            await define()
            for (bytes, peer) in messages { step(.message(bytes, from: peer)) }
        }
    }

    private func followRelays() async throws {
        while let reports = try await control.relayReports.next(upTo: 64) {
            await define()
            for (device, report) in reports { step(.relay(device, report)) }
        }
    }

    /// The reason for a state is on the disk first. Otherwise nobody would take it back after a power cut of all gateways.
    private func switchRelays() async throws {
        while let states = try await toSwitch.next(upTo: 256) {
            await makeDurable()
            for (device, isOn) in states { control.switchRelay(device, isOn: isOn) }
        }
    }

    private func tick() async {
        await define()
        let texts = Dictionary(stateKeys.compactMap { key in control.text(at: key).map { (key, $0) } }) { $1 }
        if exchange(&setpoints, with: texts) != texts { step(.setpoints(texts)) }
        step(.tick)
        let now = context.clock.uptime
        if now - lastLook >= .seconds(1) {
            lastLook = now
            lookAtRelays()
            if isSite { await lookAtRing(now) }
        }
        publishAlarms()
        if now - lastSave.at >= (machine.revision == lastSave.revision ? Self.totalsPause : savePause) { save() }
    }

    /// Gives the machine the present rules, if they have changed.
    private func define() async {
        let (edition, names) = (context.live.edition, context.names)
        guard defined?.edition != edition || defined?.names != names.revision else { return }
        let (latest, flags) = (await context.latestOfAll(), await ownFlags)
        defined = (edition, names.revision, context.clock.uptime)
        let configuration = context.configuration
        names.update(configuration)
        var rules = configuration.siteRules
        rules.exists = { names.exists($0.series.device, on: $0.board) }
        isSite = rules.isSite
        relays = rules.relays
        stateKeys = rules.controls.flatMap(\.stateKeys)
        setpoints = Dictionary(stateKeys.compactMap { key in control.text(at: key).map { (key, $0) } }) { $1 }
        step(.setpoints(setpoints))
        step(.rules(rules))
        lookAtRelays()
        guard isSite else { return }
        step(.recalled(readings(latest)))
        step(.inherited(Set(flags)))
    }

    /// A gateway that does not reach a shared relay passes its duty on.
    private func lookAtRelays() {
        guard !relays.isEmpty else { return }
        let reasons = control.notReadyReasons
        for relay in relays {
            step(.relay(relay.device, .notReadyReason(reasons[relay.device])))
            if relay.isShared { site.duties.record(reasons[relay.device] == nil, for: .relay(relay.device)) }
        }
    }

    private func lookAtRing(_ now: Duration) async {
        let outsiders = Set(site.members.filter { !$0.takesPart }.map(\.name))
        let recalls = now - (defined?.at ?? now) < Self.recallTime
        if recalls || !outsiders.isEmpty {
            let latest = await context.latestOfAll()
            if recalls { step(.recalled(readings(latest))) }
            // A gateway without sites forwards nothing, but may store messages of the site's sensors.
            let theirs = latest.filter {
                outsiders.contains($0.gateway) && context.names.exists($0.item.series.device, on: nil)
            }
            let seen = exchange(&seenCopies, with: Set(theirs.map(\.item)))
            let fresh = theirs.filter { !seen.contains($0.item) && $0.item.series.device != .derived }
            step(.copied(fresh.filter { $0.item.quality != .bad }.map { reading($0.item, SiteSeries($0.item.series)) }))
        }
        await endOwnFlags()
    }

    /// The metrics of the alarms whose last stored state on this gateway is active.
    private var ownFlags: [String] {
        get async { await context.gateway.read { $0.latest.activeAlarms.map(\.reading.series.metric) } }
    }

    /// Another gateway has ended these alarms. Older gateways, and this one after it has left the site, go by its own flags.
    private func endOwnFlags() async {
        let flags = await ownFlags
        guard !flags.isEmpty, machine.isInformed(site.duties.machine), toStore.counts.waiting == 0 else { return }
        let active = Set(machine.activeAlarms.map(\.metric))
        let ended = flags.filter { !active.contains($0) }
        guard !ended.isEmpty else { return }
        toStore.offer((ended.map { Reading(alarm: $0, isActive: false, stamp: context.clock.stamp) }, true))
    }

    private func source(_ series: Series, of gateway: String) -> SiteSeries {
        SiteSeries(series, board: !isSite || context.names.isOfSite(series.device, storedBy: gateway) ? nil : gateway)
    }

    /// Those of other boards' hardware are left out: only their gateways know whether a rule is meant for them.
    private func readings(_ latest: [(item: NativeBatch.Item, gateway: String)]) -> [SiteReading] {
        latest.filter { $0.item.quality != .bad }.sorted { $0.item.time > $1.item.time }.compactMap { item, gateway in
            let source = source(item.series, of: gateway)
            return source.board ?? context.names.gateway == context.names.gateway ? reading(item, source) : nil
        }
    }

    /// Never in the future, whatever another gateway's clock says.
    private func reading(_ item: NativeBatch.Item, _ source: SiteSeries) -> SiteReading {
        let age = min(max(0, context.clock.stamp.wall.rawValue &- item.time.rawValue), 1 << 38)
        return SiteReading(source, item.value, at: context.clock.stamp.sinceBoot - .milliseconds(age))
    }

    /// Returns the refusal of an order.
    @discardableResult
    private func step(_ event: SiteRules.Event) -> String? {
        let (stamp, revision, log) = (context.clock.stamp, machine.revision, site.surroundings.log)
        var readings: [Reading] = []
        var refusal: String?
        for directive in machine.step(
            event, duties: site.duties.machine, now: stamp.sinceBoot, wall: stamp.wall, isClockTrusted: stamp.isTrusted)
        {
            switch directive {
            case .send(let bytes, let peer): site.surroundings.link.send(bytes, on: .rules, to: peer)
            case .derived(let series, let value):
                readings.append(Reading(series: series, stamp: stamp, value: .number(value)))
            case .alarm(let change):
                // Without a site it is stored already.
                if isSite { readings.append(Reading(alarm: change.metric, isActive: change.isActive, stamp: stamp)) }
                log.line(
                    change.isActive ? .warning : .notice, source: "alarm \(change.rule.name)", burst: 20, change.text)
            case .command(let words, let id):
                control.command(words) { isDone, text in
                    log.line(
                        isDone ? .notice : .warning, source: "command of an alarm", burst: 20,
                        "command of an alarm: \(text)")
                    if isDone, let id { Task { await self.handle(.commanded(id)) } }
                }
            case .switchRelay(let device, let isOn): toSwitch.offer((device, isOn))
            case .audit(let device, let text, let source):
                control.record(text, of: device)
                log.line(.notice, source: "relay \(device)", burst: 20, "relay \(device): \(text), for \(source)")
            case .refuse(let reason): refusal = reason
            }
        }
        if !readings.isEmpty { toStore.offer((readings, readings.contains { $0.series.device == .alarms })) }
        if machine.revision != revision { site.duties.wake() }
        return refusal
    }

    private func store() async throws {
        while let batches = try await toStore.next(upTo: 16) {
            let entries = batches.flatMap(\.readings).map { Entry([$0]) }
            if batches.contains(where: \.isUrgent) {
                await context.gateway.commit(Submission(entries: entries, window: .zero))
            } else {
                await context.gateway.submit(
                    Submission(entries: entries, window: context.configuration.storage.commitWindow))
            }
        }
    }

    /// The retained topic `covey/GATEWAY/alarms`. A broker may have lost it with the connection.
    private func publishAlarms() {
        let links = context.publishers.all.values.filter { $0.presence != nil }
        let connects = links.reduce(0) { $0 + $1.status.connects }
        guard !links.isEmpty, published.revision != machine.revision || published.connects != connects,
            !context.configuration.monitoring.alarms.isEmpty, machine.isInformed(site.duties.machine)
        else { return }
        var json = JSONWriter()
        json.alarms(machine.activeAlarms.prefix(Self.publishedAlarms))
        let earlier = exchange(&published, with: (machine.revision, json.bytes, connects))
        guard earlier.json != json.bytes || earlier.connects != connects else { return }
        let topic = "covey/\((context.names.name ?? context.names.gateway).asTopicLevel)/alarms"
        for link in links { link.offerLatest(topic: topic, payload: json.bytes) }
    }

    /// Small devices subscribe too.
    private static let publishedAlarms = 64

    // MARK: The disk

    private var savePause: Duration { .seconds(1 + (saved?.count ?? 0) / Self.savedBytesPerSecond) }

    /// A large state is not written for each of its notifications.
    private var maySaveAtOnce: Bool { savePause == .seconds(1) || context.clock.uptime - lastSave.at >= savePause }

    private func makeDurable() async {
        save()
        let (revision, clock) = (lastSave.revision, context.clock)
        let end = clock.now.advanced(by: RuleService.diskWait)
        while durableRevision < revision, !isDiskSlow, !Task.isCancelled {
            let written = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
            saveWaiters.append(written)
            await written.waitForClose(until: end, clock: clock)
            if clock.now >= end { isDiskSlow = durableRevision < revision }
        }
    }

    private func save() {
        let bytes = machine.saved
        let isNew =
            exchange(&saved, with: bytes) != bytes && (isSite || machine.revision > 0)
            || machine.revision != lastSave.revision
        lastSave = (machine.revision, context.clock.uptime)
        if isNew { toSave.offer((bytes, machine.revision)) }
    }

    private func write() async throws {
        while let (bytes, revision) = try await toSave.next(upTo: 1)?.first {
            await site.surroundings.save(bytes, as: Self.file)
            durableRevision = revision
            isDiskSlow = false
            for waiter in exchange(&saveWaiters, with: []) { waiter.close() }
        }
    }
}

extension Mailbox<Void> {
    /// Also returns at the deadline, and when the task is cancelled.
    func waitForClose(until deadline: MonotonicInstant, clock: any Environment.Clock) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { _ = try? await self.next(upTo: 1) }
            group.addTask { try? await clock.sleep(until: deadline) }
            await group.next()
            group.cancelAll()
        }
    }
}

extension Reading {
    /// The stored state of an alarm.
    init(alarm metric: String, isActive: Bool, stamp: Stamp) {
        self.init(series: Series(device: .alarms, metric: metric), stamp: stamp, value: .flag(isActive))
    }
}
