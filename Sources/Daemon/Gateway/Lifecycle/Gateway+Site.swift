import ConnectorKit
import Duties
import Environment
import GatewaySetup
import Logging
import Model
import Supervision
import Synchronization
import TOMLConfiguration

// Follows the site: its files, its boards, its address and its time zone.

extension Gateway {
    /// The other boards that have a broker of the site.
    var sitePeers: [(name: String, host: String)] {
        // A new board may have the address of the one that it replaces.
        let members = site.members
        return members.filter { member in member.isAlive || !members.contains { $0.isAlive && $0.host == member.host } }
            .map { ($0.name, $0.host) }
    }

    func runSite() async throws {
        let topics = RetainedTopics(context: context, site: site, links: brokers.links)
        let withheld = WithheldTopics(context: context, store: store)
        try await withThrowingTaskGroup(of: Void.self) { [site, brokers] group in
            group.addTask { try await site.run { await brokers.links.siteHandling } }
            group.addTask { try await self.follow(site.files.arrivals, self.applySiteFile) }
            group.addTask { try await self.follow(site.memberChanges, self.readBrokersOfPeers) }
            group.addTask { try await self.follow(site.address.moves, self.reconnectToAddress) }
            group.addTask {
                try await self.follow(self.housekeeping.zone.changes) { await self.readAgain(for: "time zone") }
            }
            group.addTask { await topics.publishDueValues() }
            group.addTask { try await topics.clearBrokerOfStandby() }
            group.addTask { await withheld.run() }
            group.addTask { try await self.follow(withheld.ownBrokers) { await self.readAgain(for: "address") } }
            try await group.next()
            group.cancelAll()
        }
    }

    private func follow(_ news: Mailbox<Void>, _ change: () async -> Void) async throws {
        // The parts that a change exchanges must have started.
        await brokers.firstContact.wait(clock: context.clock)
        while try await news.next(upTo: 1) != nil {
            await reloadLock.enter()
            await change()
            reloadLock.leave()
        }
    }

    private func applySiteFile() async {
        let files = site.files
        let local = files.local
        guard case .success(let resolution) = await files.resolve(local) else { return }
        if let fault = resolution.fault { context.logger.error("the newest site file is not used: \(fault)") }
        if resolution.configuration != wanted.withLock(\.self) {
            await adoptKeepingFaults(resolution.configuration, as: "site file")
        }
        if let version = resolution.applied, version != files.applied {
            context.logger.notice("site file \(version) is in use")
        }
        files.adopt(resolution, local: local)
    }

    /// The configuration has the time zone and the addresses that the board had when it was read.
    private func readAgain(for change: String) async {
        guard let local = site.files.local.readAgain(), case .success(let resolution) = await site.files.resolve(local)
        else { return context.live.postpone("the board's \(change)") }
        await adoptKeepingFaults(resolution.configuration, as: change)
        site.files.adopt(resolution, local: local)
        context.logger.notice("the board's new \(change) is in use")
    }

    private func readBrokersOfPeers() async {
        let wanted = wanted.withLock(\.self)
        guard wanted.reading(peers: sitePeers).peerBrokers != context.configuration.peerBrokers else { return }
        await adoptKeepingFaults(wanted, as: "boards of the site")
    }

    /// The faults of `covey.toml` last until that is read again.
    private func adoptKeepingFaults(_ configuration: GatewayConfiguration, as cause: String) async {
        let before = context.live.snapshot
        await adopt(configuration).log(as: cause, to: context.logger)
        if let refusal = before.refusal { context.live.refuse(refusal) }
    }

    /// The old holder may be dead, and a connection to it would only end by its keep-alive.
    private func reconnectToAddress() async {
        let broker = SiteConfiguration.brokerName
        var report = ReloadReport()
        let publisher = context.publishers[broker].map { [Publishers.child(broker, $0)] } ?? []
        await supervisor.replace(publisher, with: publisher, under: "brokers", &report)
        let links = uploads.sinks.all.filter { $0.upload.target.sessionBroker == broker }.map {
            uploads.children(of: $0)[0]
        }
        await supervisor.replace(links, with: links, under: "uploads", &report)
        report.logFailures(as: "site address", to: context.logger)
    }
}

extension GatewayConfiguration {
    fileprivate var peerBrokers: [String] { brokers.filter(\.isOfPeer).map { "\($0.name) \($0.address)" } }
}
