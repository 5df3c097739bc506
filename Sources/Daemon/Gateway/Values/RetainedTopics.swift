import GatewaySetup
import Supervision
import Catalogue
import Duties
import Environment
import GatewayCore
import MQTTLink
import Model
import Posix
import RingLog
import TOMLConfiguration

/// Keeps the retained topics right through rollbacks of brokers, takeovers, and moves of the site's address.
struct RetainedTopics: Sendable {
    private static let clearingPause = Duration.seconds(2)
    /// After a start, the gateway has restored the members of its cluster within this time.
    private static let restoringTime = Duration.seconds(5)

    let context: GatewayContext
    let site: SiteService
    let links: IngestLinks

    private var topics: LocalTopics { LocalTopics(names: context.names, publishers: context.publishers) }

    /// Only values of a site become overdue, and only peers become absent.
    private var pollInterval: Duration? {
        let configuration = context.configuration
        if configuration.site != nil { return .milliseconds(500) }
        return configuration.cluster == nil || topics.links.isEmpty ? nil : .seconds(1)
    }

    /// Publishes values and statuses again after each connection, and the overdue values of the site.
    func publishDueValues() async {
        var schedule = RetainedSchedule()
        var repairs: [Publishers.Connection: RollbackRepair] = [:]
        let began = context.clock.uptime
        var retired: Set<DeviceID> = []
        var name = context.names.name
        var tidied: Set<String> = []
        let changes = Changes(
            of: [context.publishers.changes, site.duties.changes, context.sharedCatalogue.changes],
            clock: context.clock)
        while await changes.next(every: pollInterval) {
            let retiredNow = Set(context.sharedCatalogue.retirements.all.keys)
            if exchange(&retired, with: retiredNow) != retiredNow { repairs = [:] }
            if exchange(&name, with: context.names.name) != name { (repairs, tidied) = ([:], []) }
            let absent = await context.core.read { $0.absentGateways }
            let duties = site.duties.machine
            let now = context.clock.uptime
            let isSettled = schedule.step(
                presentPeers: duties.presentPeers, hasKnownPeers: !duties.knownPeers.isEmpty,
                connections: topics.links.reduce(0) { $0 + $1.status.connects }, now: now)
            let knowsMembers = context.configuration.cluster == nil || now - began >= Self.restoringTime
            // A board that has just started may have older values than a peer that it has not met yet.
            let isPastStart = now - began >= PublishLink.repairPeriod.lowerBound
            let connections = context.publishers.connections
            repairs = repairs.filter { connections.contains($0.key) }
            for connection in connections {
                guard let link = context.publishers[connection.broker], let presence = link.presence,
                    let age = link.connectionAge
                else { continue }
                let work = repairs[connection, default: RollbackRepair(period: PublishLink.repairPeriod)].step(
                    age: age, isSettled: isSettled && knowsMembers,
                    isHolder: isPastStart && site.address.holds(broker: connection.broker),
                    present: duties.presentPeers, absent: absent)
                if work.online { link.offerLatest(topic: presence.topic, payload: presence.online) }
                if work.ownValues {
                    await publishOwnValues(to: link)
                    await clearValues(of: retired, at: link)
                }
                if work.ownValues, tidied.insert(connection.broker).inserted {
                    Task { await clearMovedTopics(at: link, of: connection.broker) }
                }
                if !work.offline.isEmpty {
                    Task { await publishWills(of: work.offline, to: link, at: connection.broker) }
                }
                let overdue = isSettled ? link.takeOverdueTopics() : []
                if work.siteValues || !overdue.isEmpty {
                    await publishSiteValues(to: link, topics: work.siteValues ? nil : overdue)
                }
            }
        }
    }

    private func publishOwnValues(to link: PublishLink) async {
        let isNamed = context.names.name != nil
        await publishValues(to: link, topics: nil) { [directory = context.directory] value in
            // A device that was removed from the site never had a topic under this gateway's name.
            let device = value.reading.series.device
            return value.entry.owner == nil && !value.isOfSite
                && (!isNamed || device == .health || directory[device] != nil)
        }
    }

    /// Deletes the topics of retired devices. Every gateway deletes those of the site, as their owner may be gone.
    private func clearValues(of retired: Set<DeviceID>, at link: PublishLink) async {
        guard !retired.isEmpty else { return }
        let entries = await context.core.read { $0.latest.allEntries + $0.copiedLatest.allEntries }
        for entry in entries where retired.contains(entry.stored.reading.series.device) {
            let series = entry.stored.reading.series
            let isOfSite = context.names.name != nil && context.names.isOfSite(series.device)
            guard isOfSite || entry.owner == nil else { continue }
            link.offerLatest(topic: link.topicRoot + topics.topic(of: series, isOfSite: isOfSite), payload: [])
        }
    }

    /// Deletes the site's values and alarms below this gateway's name and the site's former names. They would look
    /// current for ever. The broker is asked first, so that subscribers get no empty messages at each start.
    private func clearMovedTopics(at link: PublishLink, of brokerName: String) async {
        let names = context.names
        guard let broker = context.configuration.brokers.first(where: { $0.name == brokerName }) else { return }
        let owners = (names.ownerships[names.gateway]?.siteNames ?? []).union([names.gateway])
        for owner in owners.subtracting([names.name ?? names.gateway]).sorted() {
            let prefix = link.topicRoot + LocalTopics.prefix(owner)
            let retained = await broker.settings(clientSuffix: "moved", publishes: true).retainedMessages(prefix + "#")
            let entries = await context.core.read { $0.latest.allEntries + $0.copiedLatest.allEntries }
            let moved = entries.map(\.stored.reading.series).filter {
                names.isOfSite($0.device) && !names.boards(with: $0.device.rawValue).contains(owner)
            }.map {
                link.topicRoot + LocalTopics.topic(of: $0, below: owner)
            }
            for topic in Set(moved + [prefix + "alarms"]) where retained[topic] != nil {
                link.offerLatest(topic: topic, payload: [])
            }
        }
    }

    /// Those of which this gateway has the newest reading. The first present gateway adds those of the absent ones.
    private func publishSiteValues(to link: PublishLink, topics: Set<String>?) async {
        guard context.names.name != nil else { return }
        let duties = site.duties.machine
        let present = duties.presentPeers
        await context.peerValues.refresh(without: duties.knownPeers.filter { !present.contains($0) })
        // The holder of an address is sure to reach its broker.
        let isDeputy =
            present.allSatisfy { $0 > context.name } || site.address.holds(broker: SiteConfiguration.brokerName)
        await publishValues(to: link, topics: topics) { value in
            value.isOfSite && (value.entry.owner == nil || isDeputy && !present.contains(value.owner.name))
        }
    }

    private func publishValues(
        to link: PublishLink, topics wanted: Set<String>?, where isIncluded: @Sendable (NewestValue) -> Bool
    ) async {
        // On the core's actor, so that no newer reading is published between the look at the table and the offer.
        await context.core.read { [context, topics] core in
            func time(_ value: NewestValue) -> UnixTime { core.ring.clock.time(of: value.reading.timestamp).time }
            // Series that differ only in their units have one topic, which must end with the newest.
            let values = context.newestValues(of: core).filter(isIncluded).sorted { time($0) < time($1) }
            topics.publish(values, to: link, topics: wanted)
        }
    }

    /// All boards use the broker behind the site's address. At another, only a status that is there is corrected.
    private func publishWills(of gateways: Set<String>, to link: PublishLink, at name: String) async {
        guard let broker = context.configuration.brokers.first(where: { $0.name == name }) else { return }
        for gateway in gateways.sorted() {
            let presence = LocalTopics.presence(gateway, root: link.topicRoot)
            let retained = await broker.settings(clientSuffix: "status-\(gateway)", publishes: true).retainedMessage(
                presence.topic)
            guard retained == presence.online || retained == nil && broker.siteAddress != nil,
                await context.core.read({ $0.absentGateways.contains(gateway) })
            else { continue }
            _ = await link.publish(topic: presence.topic, payload: presence.offline, retain: true)
        }
    }

    /// Deletes the values at this board's broker whenever the board is without the address. Subscribers would get them
    /// when it has the address again, however old they are by then.
    func clearBrokerOfStandby() async throws {
        var isClear = false
        var connects: UInt64?
        let changes = Changes(of: [site.duties.changes], clock: context.clock)
        while await changes.next(every: context.configuration.site?.address == nil ? nil : .seconds(1)) {
            let name = SiteConfiguration.brokerName
            if site.address.holds(broker: name) { isClear = false }
            // The deleted values return if the broker rolls back.
            let count = links.all.first { $0.name == name }?.link.status.connects
            if exchange(&connects, with: count) != count { isClear = false }
            guard !isClear, let broker = context.configuration.brokers.first(where: { $0.name == name }),
                let address = broker.siteAddress, !FoundInterface.all.contains(where: { $0.host == address })
            else { continue }
            isClear = await clear(broker)
            if !isClear { try await context.clock.sleep(for: Self.clearingPause) }
        }
    }

    /// Returns `false` if the broker has not answered, or the board has got the address meanwhile.
    private func clear(_ broker: BrokerConfiguration) async -> Bool {
        await context.peerValues.refresh()
        let values = context.newestValues(of: await context.core.read { $0 }).filter {
            $0.isOfSite || $0.entry.owner == nil
        }
        guard broker.publish else { return true }
        let all = values.map { topics.topic(of: $0.reading.series, isOfSite: $0.isOfSite) }
        return await broker.settings(clientSuffix: "clearing").deleteRetained(all, clock: context.clock) {
            !site.address.holds(broker: broker.name)
        }
    }
}
