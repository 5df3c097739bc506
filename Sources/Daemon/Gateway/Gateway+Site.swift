import BrokerIngest
import ConnectorKit
import Duties
import Environment
import GatewayCore
import GatewayRuntime
import GatewaySetup
import GatewaySite
import GatewayTasks
import Logging
import MQTTLink
import Model
import Supervision
import Synchronization
import TOMLConfiguration

// Follows the site: its files, its boards, and its address.

extension Gateway {
    /// The other boards that have a broker of the site.
    var sitePeers: [(name: String, host: String)] {
        // A new board may have the address of the one that it replaces.
        let members = parts.site.members.filter(\.takesPart)
        return members.filter { member in member.isAlive || !members.contains { $0.isAlive && $0.host == member.host } }
            .map { ($0.name, $0.host) }
    }

    func runSite() async throws {
        try await withThrowingTaskGroup(of: Void.self) { [parts] group in
            group.addTask { try await parts.site.run() }
            group.addTask { try await self.follow(parts.site.files.arrivals, self.applySiteFile) }
            group.addTask { try await self.follow(parts.site.memberChanges, self.readBrokersOfPeers) }
            group.addTask { try await self.follow(parts.site.address.moves, self.reconnectToAddress) }
            group.addTask { await self.publishDueValues() }
            try await group.next()
            group.cancelAll()
        }
    }

    private func follow(_ news: Mailbox<Void>, _ change: () async -> Void) async throws {
        // The parts that a change exchanges must have started.
        await parts.firstContact.wait(clock: parts.clock)
        while try await news.next(upTo: 1) != nil {
            await changes.enter()
            await change()
            changes.leave()
        }
    }

    private func applySiteFile() async {
        let files = parts.site.files
        let local = files.local
        guard case .success(let resolution) = await files.resolve(local) else { return }
        if let fault = resolution.fault { logger.error("the newest site file is not used: \(fault)") }
        if resolution.configuration != wanted.withLock(\.self) {
            await adoptKeepingFaults(resolution.configuration, as: "site file")
        }
        if let version = resolution.applied, version != files.applied {
            logger.notice("site file \(version) is in use")
        }
        files.adopt(resolution, local: local)
    }

    private func readBrokersOfPeers() async {
        let wanted = wanted.withLock(\.self)
        guard wanted.reading(peers: sitePeers).peerBrokers != parts.live.current.peerBrokers else { return }
        await adoptKeepingFaults(wanted, as: "boards of the site")
    }

    /// The faults of `covey.toml` last until that is read again.
    private func adoptKeepingFaults(_ configuration: GatewayConfiguration, as cause: String) async {
        let faults = parts.live.snapshot.faults
        log(await adopt(configuration), as: cause)
        parts.live.refuse(faults)
    }

    /// The old holder may be dead, and a connection to it would only end by its keep-alive.
    private func reconnectToAddress() async {
        let broker = SiteConfiguration.brokerName
        var report = ReloadReport()
        let publisher = parts.context.publishers[broker].map { [publishChild(broker, $0)] } ?? []
        await replace(publisher, with: publisher, under: "brokers", &report)
        let links = parts.sinks.all.filter { $0.upload.target.sessionBroker == broker }.map { children(of: $0)[0] }
        await replace(links, with: links, under: "uploads", &report)
        log(ReloadReport(failures: report.failures), as: "site address")
        addressMoves.add(1, ordering: .relaxed)
    }

    /// Publishes the overdue values of which this gateway has the newest reading. Retained topics do not move with the address,
    /// and a broker that had it earlier has old ones. So all are due after a move, and again when a dead holder counts as absent.
    private func publishDueValues() async {
        let topics = LocalTopics(names: parts.context.names, publishers: parts.context.publishers)
        var schedule = RetainedSchedule()
        var published: (moves: Int, peers: [String])?
        var lastMove = (moves: 0, at: Duration.zero)
        for await _ in parts.site.duties.updates() {
            let (duties, links, now) = (parts.site.duties.machine, topics.links, parts.clock.uptime)
            let moves = addressMoves.load(ordering: .relaxed)
            if moves != lastMove.moves { lastMove = (moves, now) }
            let isSettled = schedule.step(
                presentPeers: duties.presentPeers, hasKnownPeers: !duties.knownPeers.isEmpty,
                connections: links.reduce(0) { $0 + $1.status.connects }, now: now)
            guard isSettled else { continue }
            let hasLostPeer = published?.peers.contains { !duties.presentPeers.contains($0) } == true
            let isAllDue =
                moves != published?.moves ?? 0 || hasLostPeer && now - lastMove.at < DutyMachine.peerTimeout * 2
            published = (moves, duties.presentPeers)
            for link in links {
                let overdue = link.takeOverdueTopics()
                guard isAllDue || !overdue.isEmpty else { continue }
                topics.publish(await valuesToPublish(), to: link, topics: isAllDue ? nil : overdue)
            }
        }
    }

    /// Those of which this gateway has the newest reading. The holder of the address also has those of absent gateways.
    private func valuesToPublish() async -> [NewestValue] {
        let present = parts.site.duties.machine.presentPeers
        let isHolder = parts.site.address.holds(broker: SiteConfiguration.brokerName)
        return parts.context.newestValues(of: await parts.gateway.read { $0 }).filter { value in
            value.entry.owner == nil || isHolder && value.isOfSite && !present.contains(value.owner.name)
        }
    }
}

extension GatewayConfiguration {
    fileprivate var peerBrokers: [String] { brokers.filter(\.isOfPeer).map { "\($0.name) \($0.address)" } }
}
