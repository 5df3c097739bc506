import BrokerIngest
import Duties
import Environment
import GatewayCore
import GatewayRuntime
import GatewaySite
import GatewayTasks
import MQTTLink
import Model
import Posix
import Synchronization
import TOMLConfiguration

// Keeps the retained topics of a site right through takeovers and moves of its address.

extension Gateway {
    private static let clearingPause = Duration.seconds(2)

    private var topics: LocalTopics { LocalTopics(names: parts.context.names, publishers: parts.context.publishers) }

    /// Publishes the overdue values of which this gateway has the newest reading. Retained topics do not move with the
    /// address, so all are due after a move, and again when a dead holder counts as absent.
    func publishDueValues() async {
        var schedule = RetainedSchedule()
        var published: (moves: Int, peers: [String])?
        var lastMove = (moves: 0, at: Duration.zero)
        for await _ in parts.site.duties.updates() {
            let duties = parts.site.duties.machine
            let links = topics.links
            let now = parts.clock.uptime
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

    /// Deletes the values at this board's broker whenever the board is without the address. Subscribers would get them
    /// when it has the address again, however old they are by then.
    func clearBrokerOfStandby() async throws {
        var isClear = false
        for await _ in parts.site.duties.updates() {
            let name = SiteConfiguration.brokerName
            if parts.site.address.holds(broker: name) { isClear = false }
            guard !isClear, let broker = parts.live.current.brokers.first(where: { $0.name == name }),
                let address = broker.siteAddress, !FoundInterface.all.contains(where: { $0.host == address })
            else { continue }
            isClear = await clear(broker)
            if !isClear { try await parts.clock.sleep(for: Self.clearingPause) }
        }
    }

    /// Returns `false` if the broker has not answered, or the board has got the address meanwhile.
    private func clear(_ broker: BrokerConfiguration) async -> Bool {
        let values = parts.context.newestValues(of: await parts.gateway.read { $0 }).filter {
            $0.isOfSite || $0.entry.owner == nil
        }
        guard broker.publish, !values.isEmpty else { return true }
        let link = PublishLink(
            settings: broker.settings(clientSuffix: "clearing"), presence: nil, seed: .random(in: .min ... .max),
            events: { _ in })
        async let _ = try? link.run(heartbeat: {})
        let end = parts.clock.uptime + Self.clearingPause
        while link.connectionAge == nil, parts.clock.uptime < end, !Task.isCancelled {
            try? await parts.clock.sleep(for: .milliseconds(20))
        }
        for value in values {
            guard !parts.site.address.holds(broker: broker.name) else { return false }
            let topic = topics.topic(of: value.reading.series, isOfSite: value.isOfSite)
            switch await link.publish(topic: topic, payload: [], retain: true) {
            case .disconnected, .timedOut, .cancelled: return false
            default: continue
            }
        }
        return true
    }
}
