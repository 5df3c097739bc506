import Drivers
import KeyValue
import ClusterLink
import Replication
import GatewaySetup
import Logging
import MQTTLink
import HTTPAPI
import Devices
import Environment
import GatewayCore
import GatewayLog
import GatewayStatus
import Membership
import Model
import Posix
import RingLog
import SavedFiles
import Settings
import Supervision
import TOMLConfiguration

/// Makes the features of one gateway. It has what the core reports to, as that must exist before the core, and is gone
/// after the start.
struct Assembly {
    let configuration: GatewayConfiguration
    let storage: Storage
    let clock: SystemClock
    let crashes: CrashRecord
    let supervisor: Supervisor
    let instruments: Instruments
    let reloadLock = AsyncLock()
    let tails = TailHub()
    let ruleInbox = RuleInbox()
    let valueEnds = Mailbox<ValueEnd>(capacity: Limits.valuesPerMessage, overflow: .dropOldest)
    private let stored: SiteService.Stored
    private let joinsSite: Bool
    private let log: LimitedLog
    private let threads: StorageThreads
    private let roster: DeviceRegistry
    private let discovery: Discovery
    private let joined: JoinedSeeds
    private let peerLink: PeerLink?
    private let tracer: Tracer?
    private let seed = UInt64.random(in: .min ... .max)
    private let sinks = SinkRunners()
    private let departure = ClusterLeave()
    private let queries = RunningQueries()
    private let news = SharedBrokers.makeNews()
    private let holders = AddressHolders()

    var files: DataDirectory { stored.store.files }
    private var name: String { configuration.gateway.name }

    init(
        _ stored: SiteService.Stored, joinsSite: Bool, storage: Storage, clock: SystemClock, crashes: CrashRecord,
        log: LimitedLog
    ) throws {
        let configuration = stored.resolution.configuration
        self.configuration = configuration
        self.stored = stored
        self.joinsSite = joinsSite
        self.storage = storage
        self.clock = clock
        self.crashes = crashes
        self.log = log
        threads = try StorageThreads()
        supervisor = Supervisor(
            "covey", clock: clock, seed: .random(in: .min ... .max), events: { log.supervision($0) }, children: [])
        instruments = Instruments(brokers: configuration.brokers.map(\.name), sinks: configuration.uploads.map(\.name))
        roster = DeviceRegistry(
            sparePlaces: DeviceEviction.sparePlaces, hasDerivedSeries: !configuration.monitoring.derived.isEmpty)
        discovery = Discovery(store: storage.store, log: log)
        joined = JoinedSeeds(store: storage.store)
        peerLink = try configuration.cluster.map { [joined] cluster throws(GatewayError) in
            try PeerLink(
                cluster, node: storage.node, files: stored.store.files, joined: joined.seeds,
                members: GatewayCore.savedAddresses(in: storage.ring))
        }
        tracer = configuration.monitoring.traces.map {
            Tracer(target: $0, gateway: configuration.gateway.name, clock: clock)
        }
    }

    // MARK: Features

    /// `covey restore` has stated the gap already, and a new broker lacks the session of the backup.
    private func forgetSessionsAfterRestore(_ core: GatewayActor) async {
        let marker = DataFile.restoreMarker.pattern
        guard files.isOnDisk(marker) else { return }
        await core.forgetBrokerSessions()
        files.remove(marker)
    }

    /// Also returns the first directives of the core, which must wait until the sinks exist.
    func makeContext() async -> (GatewayContext, [GatewayDirective]) {
        let publishers = Publishers()
        for broker in configuration.publishingBrokers { publishers.add(broker, in: configuration, log: log) }
        let channels = PeerChannels(name: name) { [peerLink] in _ = peerLink?.send(frame: $0, to: $1) }
        let buckets = BuiltInBuckets(configuration, files: files, link: channels, log: log.lineOfState)
        let directory = DeviceDirectory(
            crashGuard: crashes.messages, retainedMemory: SavedRetainedValues(store: storage.store),
            probes: SharedProbes(bucket: buckets.probes, gateway: name), layouts: SavedLayouts(store: storage.store)
        ) { [ruleInbox, valueEnds] reports in
            ruleInbox.offer(reports)
            valueEnds.offer(contentsOf: reports.compactMap(\.end))
        }
        let names = SiteNames(gateway: name, directory: directory)
        let outlets = outlets(LocalTopics(names: names, publishers: publishers), directory)
        let (core, directives) = await makeCore(seed: seed, outlets: outlets, cluster: peerLink.map(clusterSetup))
        await forgetSessionsAfterRestore(core)
        placeConfigured(in: directory)
        placeRemembered(in: directory)
        let context = GatewayContext(
            node: storage.node, live: LiveConfiguration(configuration, since: clock.timestamp.wall), core: core,
            directory: directory, names: names, publishers: publishers, channels: channels,
            buckets: buckets, clock: clock,
            log: log)
        directory.probes.connect(to: context)
        return (context, directives)
    }

    func makeHistory(_ context: GatewayContext) -> HistoryStore {
        HistoryStore(
            context: context, storage: storage, hours: SharedHours(files: files), threads: threads, queries: queries)
    }

    func makeBrokers(_ context: GatewayContext) async throws -> BrokerService {
        let sharing = peerLink.map { makeSharing($0, context.core) }
        let contact = FirstSubscription(filters: subscriptions)
        let discoveryLinks = DiscoveryLinks(
            files: files, holders: holders, crashGuard: crashes.messages, log: log,
            events: { [log] in log.linkEvents($0) })
        let links = try await IngestLinks(
            configuration, SubscriptionMemory(store: storage.store),
            IngestLinks.Context(
                seed: seed, away: storage.ring.away(until: clock.timestamp), roster: roster,
                directory: context.directory,
                gateway: context.core, clock: clock, ownTopics: LocalTopics.prefix(name), log: log,
                discovered: { [discovery] in discovery.finds.offer($0) }, sharing: sharing,
                events: { [log, instruments] in log.linkEvents($0, contact, instruments, sessionLost: $1) },
                twins: TwinWatch(context: context, store: storage.store),
                discoveryLinks: discoveryLinks, site: SiteFeed(names: context.names, holders: holders)))
        return BrokerService(
            context: context, supervisor: supervisor, links: links, discoveryLinks: discoveryLinks, sharing: sharing,
            firstContact: contact, crashes: crashes, reloadLock: reloadLock)
    }

    func makeCommandHub(_ context: GatewayContext) -> CommandHub {
        CommandHub(
            configuration, gateway: context.core, link: context.channels, publishers: context.publishers.all,
            files: files,
            names: context.names, clock: clock, log: log)
    }

    func makeSite(_ context: GatewayContext, _ links: IngestLinks) -> SiteService {
        SiteService(
            SiteSurroundings(context, link: context.channels, store: stored.store, threads: threads, log: log),
            stored: stored, holders: holders, holdTime: ClusterTimers.current.siteFileHold
        ) { links[SiteConfiguration.brokerName]?.status.state == .connected }
    }

    func makeDevices(
        _ context: GatewayContext, _ commandHub: CommandHub, _ duties: DutyService, drivers: [DeviceID: any Driver],
        patience: Gateway.DriverTimeouts
    ) -> DeviceService {
        let mailboxes = DriverMailboxes(directory: context.directory, gateway: context.core, clock: clock, log: log)
        return DeviceService(
            context: context, supervisor: supervisor, roster: roster,
            mailboxes: mailboxes,
            meters: PulseMeters(context: context, mailboxes: mailboxes, store: storage.store, files: files),
            signsOfLife: SignsOfLife(context: context, commandHub: commandHub, store: storage.store),
            discovery: discovery, commandHub: commandHub, duties: duties, drivers: drivers, patience: patience)
    }

    func makeUploads(_ history: HistoryStore, _ site: SiteService) -> UploadService {
        let surroundings = SinkRunner.Surroundings(
            history: history, instruments: instruments, tracer: tracer)
        for upload in configuration.uploads {
            let sink = ReplaceableSink { () throws(GatewayError) in try site.makeSink(upload) }
            do { try sink.prepare() } catch { log.logger.error("\(error); this upload waits, everything else runs") }
            sinks.add(upload, sink: sink, surroundings)
        }
        sinks.history.load(from: storage.store, log: log)
        return UploadService(
            history: history, supervisor: supervisor, sinks: sinks, surroundings: surroundings, site: site,
            store: storage.store)
    }

    func makeCluster(
        _ context: GatewayContext, _ brokers: BrokerService, _ commandHub: CommandHub, _ site: SiteService
    ) -> ClusterService? {
        guard let peerLink else { return nil }
        let copies = ConfigurationCopies(
            gateway: context.core, store: storage.store, clock: clock, log: log, name: name)
        return ClusterService(
            context: context, supervisor: supervisor, link: peerLink, joined: joined, departure: departure,
            configurations: copies, brokers: brokers,
            router: PeerRouter(
                link: context.channels, calls: context.calls, buckets: context.buckets, commandHub: commandHub),
            site: site, files: files)
    }

    // MARK: Core

    /// The core's part in the cluster.
    private func clusterSetup(_ link: PeerLink) -> ClusterSetup {
        var setup = ClusterSetup(
            node: storage.node, name: String(decoding: name.utf8.prefix(MembershipLimits.nameBytes), as: UTF8.self),
            address: link.address, sinks: configuration.uploads.map { configuration.sinkID(of: $0, node: storage.node) }
        )
        ClusterTimers.current.apply(to: &setup)
        setup.acks = configuration.storage.acks
        if !joinsSite { setup.features = ClusterFeature.ofVisitor }
        if link.isKeyed { setup.identifyKey = { KeySecret.identify($0) } }
        switch configuration.cluster?.replicas {
        case .count(let count): setup.replication.copies = .number(count)
        case .all, nil: break
        }
        return setup
    }

    /// While a board has no address, it shares brokers on its loopback address with no other gateway, unless the whole
    /// cluster uses loopback.
    private func makeSharing(_ link: PeerLink, _ gateway: GatewayActor) -> SharedBrokers {
        let isOnLoop = (configuration.cluster?.advertise ?? configuration.cluster?.listen)?.isLoopback ?? false
        return SharedBrokers(gateway: gateway, clock: clock, news: news, settings: ClusterTimers.current.sharedFeed) {
            guard let host = link.address.parts?.host else { return nil }
            return isOnLoop || !HostPort(host: host, port: 1).isLoopback ? host : nil
        } interfaces: {
            PeerAddress.interfaceHosts()
        }
    }

    private func makeCore(
        seed: UInt64, outlets: GatewayActor.DirectiveHandlers, cluster: ClusterSetup?
    ) async -> (GatewayActor, [GatewayDirective]) {
        let settings = configuration.coreSettings
        let setups = configuration.uploads.map(\.setup)
        var ring = storage.ring
        ring.site = configuration.site?.name
        let disk = storage.disk
        let boot = clock.boot
        let now = clock.now
        let resumed = await Task(executorPreference: threads.reader) { [settings, ring] in
            GatewayCore.resume(
                ring: ring, disk: disk, sinks: setups, settings: settings, random: SeededRandom(seed: seed), boot: boot,
                cluster: cluster, now: now)
        }.value
        var core = resumed.core
        core.storeIdentity(storage.node, name: name)
        let actor = GatewayActor(
            core: core, disk: storage.disk, history: storage.history, clock: clock, threads: threads, outlets: outlets)
        return (actor, resumed.directives)
    }

    private func outlets(_ topics: LocalTopics, _ directory: DeviceDirectory) -> GatewayActor.DirectiveHandlers {
        let log = log
        let recordRingUse = storage.useRecorder(for: files)
        let owner = LogOwners.Owner(node: storage.node, name: name)
        let ringUse = OnceFlag()
        var outlets = GatewayActor.DirectiveHandlers(
            send: { [sinks] in sinks.offer($1, to: $0) },
            stored: { [tails] readings, clock in
                guard tails.isFollowed else { return }
                for stored in readings {
                    tails.publish(stored.reading.series) { stored.line(owner: owner, clock: clock) }
                }
            },
            report: { log.report($0) },
            committed: { [instruments, tracer] readings, duration in
                instruments.committed(readings, in: duration)
                tracer?.record("commit", duration, ["covey.readings": "\(readings)"])
                guard readings > 0, ringUse.set() else { return }
                recordRingUse()
            })
        outlets.observed = { [clock, ruleInbox, window = configuration.storage.commitWindow] readings, latest in
            let now = clock.timestamp
            topics.announce(readings, latest: latest, commitWindow: { directory[$0]?.window ?? window }, at: now)
            ruleInbox.offer(readings.lazy.map(\.reading), boot: now.boot)
        }
        outlets.notStored = { [clock, ruleInbox] in ruleInbox.offer($0, boot: clock.timestamp.boot) }
        outlets.query = { [queries] in queries.deliver($0) }
        outlets.brokers = { [news] in news.offer($0) }
        outlets.pressure = { directory.pressure.percent = $0 }
        if let peerLink {
            outlets.datagram = { peerLink.send(datagram: $0, to: $1) }
            outlets.frame = { peerLink.send(frame: $0, to: $1) }
            outlets.left = { [departure] in departure.announced() }
            outlets.storeKeys = { peerLink.storeKeys($0) }
            outlets.peersWithPrimaryKey = { peerLink.setPeersWithPrimaryKey(to: $0) }
        }
        return outlets
    }

    // MARK: Devices

    private func placeConfigured(in directory: DeviceDirectory) {
        for device in configuration.devices {
            guard !device.isPattern, let id = DeviceID(validating: device.id), roster.register(id) else { continue }
            directory.place(id, device, now: clock.now)
        }
    }

    private func placeRemembered(in directory: DeviceDirectory) {
        roster.senders.restore(storage.store.get("senders", in: .identity) ?? [])
        for find in discovery.remembered() where roster.count < roster.limit + DeviceEviction.sparePlaces {
            guard let device = configuration.device(configuredAs: find.pattern), roster.register(find.device) else {
                continue
            }
            directory.place(find.device, device, now: clock.now)
        }
    }

    // MARK: Links

    /// The subscriptions at all brokers: the broker's name and the filter.
    private var subscriptions: Set<String> {
        var subscriptions: Set<String> = []
        for device in configuration.devices {
            guard let source = device.mqtt else { continue }
            for filter in source.topics.compactMap({ try? TopicFilter($0) }) {
                subscriptions.insert("\(source.broker) \(filter.subscription)")
            }
        }
        return subscriptions
    }
}
