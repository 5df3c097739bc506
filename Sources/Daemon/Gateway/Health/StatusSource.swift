import Drivers
import Rules
import Duties
import Catalogue
import Devices
import Environment
import GatewayLog
import History
import RingLog
import GatewayCore
import APIDocuments
import GatewaySetup
import GatewayStatus
import MQTTLink
import Model
import Posix
import SavedFiles
import Supervision
import TOMLConfiguration

/// Collects the state of all features, for the status, the metrics and the conditions. It changes none of them.
struct StatusSource: Sendable {
    let history: HistoryStore
    let supervisor: Supervisor
    let devices: DeviceService
    let brokers: BrokerService
    let sinks: SinkRunners
    let cluster: ClusterService?
    let commandHub: CommandHub
    let site: SiteService
    let rules: RuleService
    let web: WebListener
    let crashes: CrashRecord
    let files: DataDirectory
    let instruments: Instruments
    let card: CardMeter
    /// What the start has found wrong with the ring.
    let findings: [String]
    private let conditions = ConditionMonitor()

    var context: GatewayContext { history.context }

    /// The present state of all parts.
    func snapshot() async -> StatusSnapshot {
        let links = brokers.links.all.map { (name: $0.name, status: $0.link.status) }
        let core = await context.core.read { $0 }
        let age = await context.core.commitAge
        let tree = await supervisor.tree()
        var shared: [String: SharedBrokerSnapshot] = [:]
        for (name, reader) in brokers.links.readers {
            shared[name] = SharedBrokerSnapshot(await reader.status, core: core)
        }
        var connections: [BrokerSnapshot] = []
        for (name, status) in links {
            let stamps = StampsSnapshot(status.stamps, await brokers.links.stampStatus(name), core: core)
            var snapshot = brokerSnapshot(name, status, shared: shared[name], stamps: stamps)
            if status.isSilent { snapshot.hasOnlySlowSensors = hasOnlySlowSensors(at: name, in: core) }
            connections.append(snapshot)
        }
        var faults = DeviceProblems()
        let entries = context.directory.all
        // The gateway that polls a device now reports its faults.
        let pollers = otherPollers
        let retirements = context.sharedCatalogue.retirements
        for (id, entry) in entries where pollers[id.rawValue] == nil && !retirements.contains(id) {
            faults.add(id, await entry.device.health, now: context.clock.now)
        }
        for (id, record) in context.directory.probes.all where context.directory[id] != nil && !retirements.contains(id)
        {
            faults.add(id, record, at: context.clock.timestamp)
        }
        faults.unreadable += context.directory.failures
        faults.isTableFull = !devices.roster.canEvict && context.configuration.devices.contains(where: \.isPattern)
        faults.announcements = brokers.discoveryLinks.faults
        let configuration = context.live.snapshot
        let uptime = context.startedAt.duration(to: context.clock.now)
        func elements() -> [DeviceID: String] {
            Dictionary(uniqueKeysWithValues: entries.map { ($0.id, $0.entry.pattern) })
        }
        let now = context.clock.now
        let monitoring = await rules.snapshot
        let references =
            conditions.references(
                of: configuration, core, heard: monitoring.heardSeries,
                retired: context.sharedCatalogue.retirements.all.keys.sorted(), uptime: uptime, now: now,
                elements: elements)
            + conditions.differences.conditions(
                of: configuration, core, sharing: shared, now: now, elements: elements) + site.conditions
            + history.hours.conditions + crashes.conditions + ignoredAdjustments
            + files.conditions(isLasting: site.lacks)
        let idle = StatusSnapshot.idleUploads(among: configuration.current.uploads, at: context.clock.timestamp)
        let wall = context.clock.timestamp.wall
        let certificates =
            conditions.certificates.conditions(of: configuration, now: now, wall: wall) + web.conditions(at: wall)
        let bridges = await context.offlineBridges(core)
        let twins = await brokers.links.twins.conditions
        return StatusSnapshot(
            gateway: context.name, node: core.identity?.node ?? context.node, version: programVersion,
            uptime: uptime, process: crashes.history, core: core,
            cardBytesPerDay: card.bytesPerDay(uptime: uptime, once: core.ring.zeroBytes), commitAge: age,
            tree: tree,
            brokers: connections,
            devices: faults, uploads: context.uploads.figures(of: configuration.current.uploads, now: now),
            cluster: cluster.map { cluster in
                let link = cluster.link
                return ClusterSnapshot(
                    core: core, address: link.address, link: link.counts,
                    linkFailure: tree["covey"]?["link"]?.lastFailure, departure: cluster.departure.state,
                    discovery: link.watch?.state, certificateRemark: link.certificateRemark)
            },
            commandHub: commandHub.snapshot, monitoring: monitoring, recovery: findings,
            overlay: history.disk.overlay?.mountPoint,
            configuration: configuration, references: references + idle + certificates + bridges + twins,
            monitor: conditions,
            now: context.clock.now,
            wall: context.clock.timestamp.wall)
    }

    func ring() async throws -> [UInt8] {
        let core = await context.core.read { $0 }
        let owners = context.owners(of: core, node: context.node)
        var ring = RingDocument(
            gateway: context.name, node: context.node.description, inventory: core.ring.inventory, recovery: findings
        ) { log in
            let owner = owners[log.log]
            return log.isOwn || log.node != nil ? (owner.node.description, owner.name) : ("", "")
        }
        ring.repair = RepairDocument(core: core)
        ring.index = RingDocument.Index(history.index.status)
        ring.statistics = history.hours.document
        return ring.json
    }

    func metrics() async throws -> [UInt8] {
        var queues = sinks.all.map { (name: "uploads/\($0.upload.name)", waiting: $0.orders.counts.waiting) }
        queues.append(("drivers", devices.mailboxes.waiting))
        queues.append(("discovery", devices.discovery.finds.counts.waiting))
        return MetricsPage(
            status: await snapshot(), queues: queues, process: ProcessFacts.read(), instruments: instruments,
            log: context.log.counts
        ).bytes
    }

    func deviceDocuments() async -> [UInt8] {
        let now = context.clock.now
        let wall = context.clock.timestamp.wall
        let core = await context.core.read { $0 }
        let tree = await supervisor.tree()["devices"]
        var owners: [DeviceID: NodeID] = [:]
        for (_, reader) in brokers.links.readers { owners.merge(await reader.owners) { first, _ in first } }
        let pollers = otherPollers
        let retirements = context.sharedCatalogue.retirements
        var documents: [DeviceDocument] = []
        for (id, entry) in context.directory.all {
            var device = DeviceDocument(
                id, status: await entry.device.status, child: tree?[id.rawValue], ledger: core.ledger, now: now,
                wall: wall)
            device.driver = entry.driver
            device.takenBy = pollers[id.rawValue] ?? owners[id].flatMap { $0 == context.node ? nil : core.name(of: $0) }
            if retirements.contains(id) { device.state = "retired" }
            documents.append(device)
        }
        return documents.json
    }

    /// The devices that another gateway polls for the site, with its name.
    private var otherPollers: [String: String] {
        let configuration = context.configuration
        let duties = site.duties.machine
        guard configuration.site != nil else { return [:] }
        var pollers: [String: String] = [:]
        for device in configuration.devices {
            guard let duty = configuration.duty(of: device), !duties.holds(duty.id) else { continue }
            pollers[device.id] = duties.holders(of: duty.id).first
        }
        return pollers
    }

    private func hasOnlySlowSensors(at name: String, in core: GatewayCore) -> Bool {
        let configuration = context.configuration
        guard let broker = configuration.brokers.first(where: { $0.name == name }), !broker.isSilentAlarmDeclared
        else { return false }
        let catalogue = context.catalogue
        var hasSlowSensor = false
        for reading in core.latest.all.map(\.reading)
        where !reading.series.device.isReport && reading.series.device != .derived {
            let elements = configuration.elements(
                of: reading.series.device, in: context.directory)
            guard elements.contains(where: { $0.mqtt?.broker == broker.feed }) else { continue }
            let meaning = catalogue.meaning(of: reading.series, on: nil).meaning
            if meaning.reportInterval != nil {
                hasSlowSensor = true
            } else if case .number = reading.value {
                // Others, such as the state of a bridge, come only when they change.
                return false
            }
        }
        return hasSlowSensor
    }

    private func brokerSnapshot(
        _ name: String, _ status: LinkStatus, shared: SharedBrokerSnapshot?, stamps: StampsSnapshot
    )
        -> BrokerSnapshot
    {
        var snapshot = BrokerSnapshot(
            name, status, possibleDuplicates: brokers.links.possibleDuplicates(name), shared: shared, stamps: stamps
        )
        if !status.refusedFilters.isEmpty { snapshot.impliedFilters = brokers.links.impliedFilters(name) }
        snapshot.eventsSkipped = context.publishers[name]?.status.eventsSkipped ?? 0
        guard let broker = context.configuration.brokers.first(where: { $0.name == name }), broker.siteAddress != nil
        else {
            return snapshot
        }
        snapshot.isStandby = status.filters.isEmpty || !site.address.holds(broker: name)
        snapshot.isAway =
            broker.isOfPeer
            && !site.members.contains { $0.isAlive && BrokerConfiguration.name(ofPeer: $0.name) == name }
        return snapshot
    }

    private var ignoredAdjustments: [Condition] {
        let isSite = context.configuration.site != nil
        return context.live.adjustedRules.entries.filter { $0.fault != nil && ($0.isOwn || isSite) }.map {
            Condition(.adjustmentIgnored, $0.key, $0.text)
        }
    }
}
