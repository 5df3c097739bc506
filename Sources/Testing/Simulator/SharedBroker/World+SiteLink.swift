import Batches
import Decoders
import Devices
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import MQTTSession
import Model
import SharedFeeds

/// The connection of a gateway to the shared broker, as the daemon's link and reader drive their state machines.
extension World {
    func openSiteLink(of gateway: SimulatedGateway) {
        guard let site, let saved = gateway.withCore({ $0.savedStamps(of: SharedSite.name) }) else { return }
        let view = gateway.withCore { $0.brokerView } ?? nil
        let location = siteLocation(for: gateway)
        let broker = SharedBroker(
            location: location, node: view?.own ?? NodeID(high: 0, low: 0), reporter: site.random.next(),
            isShared: view != nil,
            saved: tamper(saved))
        let link = SiteLink(broker, isShared: view != nil, startedAt: time)
        gateway.process?.site = link
        if site.files[gateway.index].plugName != site.plugName {
            // Its own file was edited while it was away, or it gets the site file after its start.
            if site.random.isOne(in: 2) { site.files[gateway.index].plugName = site.plugName }
            schedule(site.random.draw(0, 15_000) * SimulatedTime.millisecond, gateway, .site(.renamed))
        }
        applyRoutes(of: gateway, link, site)
        step(.located(location), link, of: gateway)
        step(.commitWindow(.milliseconds(site.commitWindows[gateway.index])), link, of: gateway)
        if let view { perform(.news(.view(view)), of: gateway) }
        schedule(site.random.draw(0, 1000) * SimulatedTime.millisecond, gateway, .site(.connect))
    }

    /// The broker runs on the board of the first gateway, which has two addresses. Each gateway has another name for
    /// it.
    private func siteLocation(for gateway: SimulatedGateway) -> BrokerLocation {
        let addresses = ["10.0.0.1", "192.168.4.1"]
        let hasOneName = scenario.seed.isMultiple(of: 2)
        let host = hasOneName ? addresses[0] : [addresses[0], "g0.local", addresses[0]][gateway.index % 3]
        let location = BrokerLocation(id: BrokerID(host: host, port: 1883), text: host, port: 1883, usesTLS: false)
        if has(.brokerByName) { return location }
        return gateway.index == 0 ? location.onOwnMachine(addresses) : location.resolved(to: [addresses[0]])
    }

    /// The gateway is about to stop or to leave.
    func stopSiteLink(of gateway: SimulatedGateway) {
        guard let site, let link = gateway.process?.site else { return }
        let before = site.copies.count
        step(.stopping, link, of: gateway)
        for index in before..<site.copies.count { site.copies[index].isOverdue = true }
    }

    /// Disconnects a gateway that leaves. Returns `false` while its last batch is open: the daemon finishes that first.
    func endSiteLink(of gateway: SimulatedGateway) -> Bool {
        guard let site, let link = gateway.process?.site else { return true }
        guard !link.isBusy else { return false }
        if link.isConnected { disconnect(gateway, link, site) }
        return true
    }

    func closeSiteLink(of gateway: SimulatedGateway) {
        site?.sessions[gateway.index].disconnect()
        site?.record.noteLoss(of: gateway.index, at: time)
    }

    func perform(_ event: SiteEvent, of gateway: SimulatedGateway) {
        guard let site, let link = gateway.process?.site else { return }
        switch event {
        case .connect: connect(gateway, link, site)
        case .subscribe(let connection):
            guard link.isConnected, link.connection == connection else { return }
            subscribe(gateway, link, site)
        case .read: readSocket(of: gateway, link, site)
        case .close(let number): if number == link.batchNumber, !link.isBusy { closeBatch(of: gateway, link, site) }
        case .tick(let number):
            guard number == link.wakeNumber else { return }
            link.wakesAt = nil
            step(.tick, link, of: gateway)
        case .announced:
            for message in site.announcements { _ = site.catalogs[gateway.index].receive(message) }
            applyRoutes(of: gateway, link, site)
        case .renamed:
            site.files[gateway.index].plugName = site.plugName
            applyRoutes(of: gateway, link, site)
        case .news(let news):
            if case .view(let view) = news {
                link.present = view.present
                link.unwritableSince = view.canStore ? nil : link.unwritableSince ?? time
                if !view.canStore { site.record.noteUnwritableCard(of: gateway.index, at: time) }
            }
            if case .lost(let node) = news, gateways.contains(where: { $0.lastNode == node && $0.process != nil }) {
                site.record.noteDisturbance(time...time)
            }
            if let event = tamper(SharedBrokerEvent(news), link) { step(event, link, of: gateway) }
        case .durable(let ticket): finishCommit(ticket, of: gateway, link, site)
        case .stop: if link.stoppedAt != nil { stop(gateway) }
        }
    }

    func step(_ event: SharedBrokerEvent, _ link: SiteLink, of gateway: SimulatedGateway) {
        guard let site, gateway.process?.site === link else { return }
        link.broker.setClock(gateway.clock.timestamp(time, jitter: 0), now: now(gateway))
        for directive in link.broker.step(event, now: now(gateway)) {
            if case .process(let batch, let messages) = directive, !has(.forgottenStandby) {
                link.toTake.append((batch, messages))
            }
            if let event = directive.coreEvent(broker: SharedSite.name) { step(gateway, event) }
        }
        noteLosses(link, site)
        if link.isConnected, link.broker.stage == .reads { site.record.noteReading(of: gateway.index, at: time) }
        takeOver(gateway, link, site)
        if link.awaitsPeers, gateway.process?.site === link { offerBatch(of: gateway, link, site) }
        decide(gateway, link, site)
        acknowledgeIfAllowed(of: gateway, link, site)
        planWake(link, of: gateway)
    }

    func planWake(_ link: SiteLink, of gateway: SimulatedGateway) {
        guard let wake = link.broker.wake, wake != link.wakesAt else { return }
        link.wakesAt = wake
        link.wakeNumber += 1
        schedule(gateway.clock.moment(of: wake) - time, gateway, .site(.tick(link.wakeNumber)))
    }

    // MARK: Routes

    private func applyRoutes(of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        let routes = site.files[gateway.index].routes(site.catalogs[gateway.index])
        guard routes != link.routes else { return }
        traceLine("gateway \(gateway.index) reads \(routes.subscriptions) as \(routes[0].topic.id)")
        let removed = link.routes.filter { !routes.subscriptions.contains($0.topic.filter.subscription) }
        site.record.noteRouteChange(
            of: gateway.index, removed: removed.map(\.topic.filter),
            hasAdded: routes.count > link.routes.count - removed.count, at: time)
        link.planner.setRoutes(routes.map(tamper))
        step(.routes(link.routes.map(\.id)), link, of: gateway)
        schedule(latency(site), gateway, .site(.subscribe(connection: link.connection)))
    }

    private func subscribe(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        let filters = link.routes.subscriptions.compactMap { try? TopicFilter($0) }
        let new = filters.filter { !site.sessions[gateway.index].filters.contains($0) }
        site.record.noteSubscription(new, at: time)
        site.sessions[gateway.index].filters = filters
        if site.plugin != nil { step(.granted(link.routes.map(\.id)), link, of: gateway) }
    }

    // MARK: The connection

    private func connect(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard !link.isConnected, gateway.leaving == nil, link.stoppedAt == nil else { return }
        // The link notices the end of a connection only after its batch.
        guard !link.isBusy else { return schedule(SimulatedTime.second, gateway, .site(.connect)) }
        let isPresent = site.sessions[gateway.index].isPresent
        traceLine("gateway \(gateway.index) connects to the shared broker, session \(isPresent)")
        site.sessions[gateway.index].connect()
        site.record.noteConnection(of: gateway.index, at: time)
        link.isConnected = true
        link.connection += 1
        link.planner.reconnected()
        link.brokerClock = BrokerClock(
            time: SitePlugin.wall(at: time), uptime: time / SimulatedTime.millisecond, boot: SitePlugin.boot,
            now: now(gateway))
        if link.isShared, !has(.privateDeadband) {
            link.deadbands.reconnected(at: gateway.clock.timestamp(time, jitter: 0).uptime)
        }
        link.classifier.connecting(away: link.endedAt.map { .nanoseconds(time - $0) }, now: now(gateway))
        link.classifier.connected(sessionPresent: isPresent, filters: [], now: now(gateway))
        if !isPresent { step(gateway, .sessionLost(SharedSite.name)) }
        step(.linkUp(epoch: site.random.next(), hasSession: isPresent), link, of: gateway)
        schedule(latency(site), gateway, .site(.subscribe(connection: link.connection)))
        schedule(latency(site), gateway, .site(.announced))
        sendToLink(of: gateway, site)
    }

    func disconnect(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        closeSiteLink(of: gateway)
        link.isConnected = false
        link.endedAt = time
        link.socket = []
        link.owed = []
        guard !link.isBusy else { return }
        if gateway.isStopping || gateway.leaving != nil {
            endBatch(of: gateway, link, site)
        } else {
            closeBatch(of: gateway, link, site)
        }
    }

    func sendToLink(of gateway: SimulatedGateway, _ site: SharedSite) {
        guard let link = gateway.process?.site else { return }
        let deliveries = site.sessions[gateway.index].send()
        guard !deliveries.isEmpty else { return }
        let arrival = max(time + latency(site), link.socket.last?.at ?? 0)
        link.socket += deliveries.map { ($0, arrival) }
        schedule(arrival - time, gateway, .site(.read))
    }

    func readSocket(of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard !link.isBusy else { return }
        let wasEmpty = link.batch.isEmpty
        while let (delivery, at) = link.socket.first, at <= time {
            link.socket.removeFirst()
            let packet = MessageClassifier.Packet(
                topic: site.messages[delivery.message].topic, messageID: delivery.packetID, qos: delivery.qos,
                isRetained: false, identifiers: [])
            link.classifier.note(isDuplicate: delivery.isDuplicate, of: packet)
            let kind = link.classifier.classify(packet, now: now(gateway)) { .milliseconds(site.latency) }
            link.batch.append(SiteLink.Inbound(delivery: delivery, kind: kind, arrival: now(gateway)))
        }
        guard !link.batch.isEmpty else { return }
        // The link learns the broker's window, and closes a batch that has filled it.
        let isFull = link.isWindowFull
        guard wasEmpty || isFull else { return }
        let window = min(site.commitWindows[gateway.index], isFull ? 20 : .max)
        schedule(window * SimulatedTime.millisecond, gateway, .site(.close(batch: link.batchNumber)))
    }

    /// `true` if the sensors are silent, and every message has reached its end.
    var isSiteAtRest: Bool {
        guard let site else { return true }
        return site.isSilent
            && present.allSatisfy { site.sessions[$0.index].isEmpty && $0.process?.site?.isIdle ?? false }
    }
}
