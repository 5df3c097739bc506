import Catalogue
import Devices
import DiskSimulator
import Duties
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import Membership
import Model
import RingLog
import Rules
import SharedFeeds
import TOMLConfiguration

/// One process of a gateway. It takes the place of the daemon's actors and tasks, and decides nothing itself.
final class Gateway: GatewayKnowledge {
    static let localDelay: Duration = .milliseconds(1)
    private static let diskTime: Duration = .milliseconds(20)

    unowned let board: Board
    unowned let site: Site
    let directory = DeviceTable()
    let names: SiteNames
    let roster: DeviceRegistry
    let node: NodeID
    private(set) var configuration: GatewayConfiguration
    var storedCatalogue: Catalogue
    /// Several boards always have a site here.
    let sharedBrokers: Set<String> = []
    var core: GatewayCore
    var devices: [DeviceID: DeviceState] = [:]
    /// What each device has last said about its series.
    var declared: [DeviceID: [String: SeriesTraits]] = [:]
    var ends: EndExchange
    var links: [BrokerLink] = []
    var peers: Peers
    var rules: RuleShell
    var relays = RelayShell()
    var notifiers = NotifierShell()
    private var isRunning: Bool = true
    private var firstDirectives: [GatewayDirective]
    private var commits: [Ticket: () -> Void] = [:]
    private var lastTicket: UInt64 = 0
    private var blocks = BlockCache(bytes: BlockCache.standardBytes)
    private let coreWakeup = Wakeup()
    private var seconds: Int = 0

    init(on board: Board, in site: Site) {
        (self.board, self.site) = (board, site)
        configuration = site.configuration(of: board)
        names = SiteNames(gateway: board.name, directory: directory)
        roster = DeviceRegistry(hasDerivedSeries: !configuration.monitoring.derived.isEmpty)
        storedCatalogue = Catalogue(gateway: board.name)
        storedCatalogue.declarations = board.card.declarations
        ends = EndExchange(saved: board.card.ends)
        let timeline = site.timeline
        let uptime = timeline.now - board.bootedAt
        peers = Peers(board.name, isAlone: site.boards.count == 1, now: uptime, random: &timeline.random)
        rules = RuleShell(engine: RuleEngine(name: board.name, run: timeline.random.next(), saved: board.card.rules))
        var options = RingOptions()
        options.geometry = Geometry(segmentBytes: 256 << 10, blockBytes: 16 << 10)
        guard var ring = try? RingLog.open(disk: board.card.ring, options: options, using: &timeline.random).ring else {
            preconditionFailure("the ring of \(board.name) cannot be opened")
        }
        ring.site = configuration.site?.name
        node = GatewayCore.storedNode(in: ring) ?? NodeID(using: &timeline.random)
        let seeds = site.boards.filter { $0 !== board }.map(\.peerAddress)
        let cluster = ClusterSetup(node: node, name: board.name, address: board.peerAddress, seeds: seeds)
        (core, firstDirectives) = GatewayCore.resume(
            ring: ring, disk: board.card.ring, sinks: [], settings: configuration.coreSettings,
            random: SeededRandom(seed: timeline.random.next()), boot: board.boot,
            cluster: seeds.isEmpty ? nil : cluster, now: MonotonicInstant(uptime: uptime))
    }

    // MARK: Time

    var uptime: Duration { site.timeline.now - board.bootedAt }
    var now: MonotonicInstant { MonotonicInstant(uptime: uptime) }

    var timestamp: Timestamp {
        Timestamp(
            boot: board.boot, uptime: Microseconds(uptime.nanoseconds / 1000),
            wallOffset: Microseconds(site.timeline.firstWall.rawValue * 1000 + board.bootedAt.nanoseconds / 1000),
            isTrusted: true)
    }

    /// The action is dropped if the process has ended.
    func schedule(_ delay: Duration = localDelay, _ action: @escaping () -> Void) {
        site.timeline.schedule(after: delay) { [self] in if isRunning { action() } }
    }

    func trace(_ text: @autoclosure () -> String) { site.trace("\(board.name) \(text())") }

    // MARK: Its life

    func start() {
        core.storeIdentity(node, name: board.name)
        for reading in storedReadings(from: nil, limit: 16_384, where: { _ in true }) { core.recall(reading.stored) }
        core.recall(ends: board.card.ends)
        for (name, ownership) in board.card.ownerships { names.set(ownership, of: name) }
        perform(exchange(&firstDirectives, with: []))
        links = configuration.brokers.filter { configuration.reads(from: $0.name) }.map { BrokerLink($0, of: self) }
        applyConfiguration()
        advance()
    }

    func reload() {
        configuration = site.configuration(of: board)
        applyConfiguration()
    }

    private func applyConfiguration() {
        placeDevices()
        names.update(configuration)
        step(duties: .offer(configuration.duties(sharing: sharedBrokers)))
        step(duties: .inSite(configuration.site != nil))
        configureRelays()
        for link in links { link.applyRoutes() }
        rules.definedRevision = nil
        tickRules()
    }

    /// Does what the daemon's tasks do about once a second.
    private func advance() {
        schedule(.seconds(1)) { [self] in advance() }
        seconds += 1
        followPeers()
        for link in links { link.advance() }
        connectToRelays()
        followDevices()
        notify()
        if seconds.isMultiple(of: Int(RuleTiming.faultCheckInterval.components.seconds)) { checkFaults() }
    }

    /// Stops as for systemd: the links finish their batches, and the rules are saved.
    func stop() {
        for link in links { link.stop() }
        schedule(.milliseconds(500)) { [self] in
            if let bytes = rules.engine.unsavedState(at: timestamp) { board.save { $0.rules = bytes } }
            step(.stopping)
            schedule(.milliseconds(200)) { [self] in board.killGateway() }
        }
    }

    func end() {
        isRunning = false
        for connection in links.map(\.connection) + [relays.connection] {
            if board.hasPower { connection?.close() } else { connection?.abandon() }
        }
        commits = [:]
    }

    // MARK: The core

    /// The oldest first, with the copies of peers.
    func storedReadings(from start: UnixTime?, limit: Int, where isWanted: (Series) -> Bool) -> [TimedReading] {
        let plan = core.ring.queryPlan(from: start, to: nil, newestFirst: true, limit: limit, copies: true)
        return plan.perform(on: board.card.ring, where: isWanted).readings.reversed()
    }

    /// Calls `done` when the submission is durable.
    func commit(_ submission: Submission, done: @escaping () -> Void) {
        var submission = submission
        lastTicket += 1
        submission.ticket = Ticket(lastTicket)
        commits[Ticket(lastTicket)] = done
        step(.submitted(submission))
    }

    func step(_ event: GatewayEvent) { perform(core.step(event, now: now)) }

    private func perform(_ directives: [GatewayDirective]) {
        func onDisk(_ work: @escaping (SimulatedDisk) -> GatewayEvent) {
            schedule(Self.diskTime) { [self] in step(work(board.card.ring)) }
        }
        for directive in directives {
            switch directive {
            case .write(let plan): onDisk { .written(plan.id, plan.perform(on: $0)) }
            case .maintain(let plan): onDisk { .maintained(plan.perform(on: $0)) }
            case .tally(let plan): onDisk { .tallied(plan.perform(on: $0)) }
            case .read(let work): onDisk { [self] in .readCompleted(work.perform(on: $0, cache: &blocks)) }
            case .acknowledge(let tickets):
                for done in tickets.compactMap({ commits.removeValue(forKey: $0) }) { schedule(Self.localDelay, done) }
            case .observed(let stored): offer(RuleInput.inputs(of: stored.map(\.reading), boot: board.boot))
            case .notStored(let readings): offer(RuleInput.inputs(of: readings, boot: board.boot))
            case .datagram(let bytes, let peer):
                send(to: peer) { [sender = board.peerAddress] in $0.step(.datagram(bytes, from: sender)) }
            case .frame(let bytes, let peer):
                let isSent = send(to: peer) { [sender = board.peerAddress] in $0.step(.frame(bytes, from: sender)) }
                if !isSent { schedule(.seconds(1)) { [self] in step(.unreachable(peer)) } }
            case .brokers(let news): schedule { [self] in for link in links { link.step(SharedBrokerEvent(news)) } }
            case .wake(let moment):
                coreWakeup.set(.nanoseconds(moment.nanoseconds), now: uptime, schedule: schedule) { [self] in
                    step(.tick)
                }
            case .report(let report): trace("reports: \(report.text)")
            case .stored, .send, .storeKeys, .peersWithPrimaryKey, .query, .left: break
            }
        }
    }
}

extension Board {
    var peerAddress: PeerAddress {
        guard let address = PeerAddress(broker.host + ":8472") else { preconditionFailure("no address") }
        return address
    }
}
