import Devices
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import MQTTSession
import Model
import RingLog
import SharedFeeds

/// The way of a batch from the shared broker: stored before, routed, assigned to a gateway, committed, acknowledged.
extension World {
    func closeBatch(of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard !gateway.isStopping, gateway.leaving == nil else {
            // Its sources are stopped. It may go on if the faults end first.
            disconnect(gateway, link, site)
            return schedule(SimulatedTime.second, gateway, .site(.connect))
        }
        link.isBusy = true
        offerBatch(of: gateway, link, site)
    }

    func offerBatch(of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        let hasStamps = link.batch.contains { site.messages[$0.delivery.message].stamp != nil }
        link.awaitsPeers = hasStamps && link.broker.usesStamps == nil
        guard !link.awaitsPeers else { return link.broker.noteWait(now: now(gateway)) }
        link.usesStamps = hasStamps && link.broker.usesStamps == true
        let stored = findStored(link, of: gateway, site)
        var claims: [SharedMessage] = []
        for (place, inbound) in link.batch.enumerated() {
            let number = inbound.delivery.message
            let packetID = inbound.delivery.packetID
            if packetID > 0 { link.classifier.handedOver(messageID: packetID) }
            let message = site.messages[number]
            guard !stored.contains(place) else { continue }
            for target in link.router.route(Message(topic: message.topic, payload: [])).targets {
                site.record.received(number, by: gateway.index, at: time)
                let (route, stamp) = (sharedRoute(link.routes[target.route]), message.stamp)
                claims.append(
                    SharedMessage(
                        route: route, topic: message.topic.stableHash, hash: message.hash, bytes: 100,
                        arrival: inbound.arrival,
                        messageID: packetID, isRedelivery: inbound.kind.isRedelivery,
                        wasInFlight: inbound.kind.wasInFlight,
                        isQueued: isQueued(at: place, of: gateway, link, site), stamp: stamp,
                        payload: SiteLink.Claim(
                            message: number, device: target.device, place: place,
                            mark: stamp?.mark(onRoute: route.rawValue))))
            }
        }
        guard !claims.isEmpty else { return endBatch(of: gateway, link, site) }
        link.undecided = claims
        decide(gateway, link, site)
        planWake(link, of: gateway)
    }

    /// As in the daemon, a message without a stamp is late if the next one with a stamp was late at its arrival.
    private func isQueued(at place: Int, of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) -> Bool {
        let next = link.batch[place...].firstIndex { site.messages[$0.delivery.message].stamp != nil }
        guard link.usesStamps, let next else { return link.batch[place].kind.isQueued }
        let arrival = gateway.clock.moment(of: link.batch[next].arrival)
        let delay = arrival - site.messages[link.batch[next].delivery.message].publishedAt
        let isLate = delay > (link.batch[next].kind.isQueued ? 1 : 10) * SimulatedTime.second
        return isLate || next != place && link.batch[place].kind.isQueued
    }

    private func findStored(_ link: SiteLink, of gateway: SimulatedGateway, _ site: SharedSite) -> [Int] {
        var suspects = StoredMessages()
        for (place, inbound) in link.batch.enumerated()
        where !link.usesStamps || site.messages[inbound.delivery.message].stamp == nil {
            suspects.add(
                at: place, messageID: inbound.delivery.packetID, qos: inbound.delivery.qos,
                isRedelivery: inbound.kind.isRedelivery, isQueued: inbound.kind.isQueued,
                hasRestartedID: inbound.kind.hasRestartedID, hash: { site.messages[inbound.delivery.message].hash })
        }
        guard !suspects.isEmpty else { return [] }
        let answer = gateway.withCore { core in
            suspects.find(
                redeliveries: { core.redeliveries(broker: SharedSite.name, $0, areLast: $1) },
                replays: { core.replays(broker: SharedSite.name, $0, evidence: $1) })
        }
        return answer?.stored ?? []
    }

    /// Offers a closed batch to the feed, and commits this gateway's share.
    func decide(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard gateway.process?.site === link, let claims = link.undecided,
            let (decisions, batch) = link.broker.admit(claims, usesStamps: link.usesStamps, now: now(gateway))
        else { return }
        link.undecided = nil
        traceLine(
            "gateway \(gateway.index) admits \(zip(claims, decisions).map { "#\($0.claim.message) \($1)\($0.isQueued ? " queued" : "")" })"
        )
        let own = zip(claims, decisions).filter { $1 == .process }.map(\.0.claim)
        link.deadbands.add(own.map(\.device), now: now(gateway))
        for (claim, decision) in zip(claims, decisions) where decision != .process && !has(.privateDeadband) {
            link.deadbands.leaveToPeer(site.messages[claim.claim.message], for: claim.claim.device)
        }
        if link.usesStamps { link.admitted.formUnion(claims.filter { $0.stamp != nil }.map(\.claim.message)) }
        let age = Microseconds((time - site.messages[claims[0].claim.message].publishedAt) / 1000)
        let oldest = gateway.clock.isTrusted ? gateway.clock.timestamp(time, jitter: 0).earlier(by: age).wall : nil
        step(.batch(oldest: oldest, hasBacklog: claims.contains { $0.isQueued }), link, of: gateway)
        guard gateway.process?.site === link else { return }
        guard !own.isEmpty else {
            if let batch { step(.durable(batch), link, of: gateway) }
            return endBatch(of: gateway, link, site)
        }
        let marks = own.map { claim -> DeliveryMark? in
            let packetID = link.batch[claim.place].delivery.packetID
            let hash = site.messages[claim.message].hash
            guard packetID > 0, !link.usesStamps || claim.mark == nil else { return nil }
            return gateway.withCore { $0.mark(broker: SharedSite.name, message: packetID, hash: hash) }
        }
        submit(own, marks: marks, batch: batch, of: gateway, site) { link.commit = $0 }
    }

    /// Commits the next messages that other gateways did not, one part after the other.
    func takeOver(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard gateway.process?.site === link, link.takeover == nil, !link.toTake.isEmpty, gateway.leaving == nil
        else { return }
        let (batch, messages) = link.toTake.removeFirst()
        let claims = link.broker.dequeue(batch, messages, now: now(gateway)).map(\.claim)
        traceLine("gateway \(gateway.index) takes over \(claims.map { "#\($0.message)" })")
        submit(claims, marks: claims.map { _ in nil }, batch: batch, isTakeover: true, of: gateway, site) {
            link.takeover = $0
        }
    }

    private func submit(
        _ claims: [SiteLink.Claim], marks: [DeliveryMark?], batch: BatchID?, isTakeover: Bool = false,
        of gateway: SimulatedGateway, _ site: SharedSite, begin: (SiteLink.Commit) -> Void
    ) {
        if isClusterDisturbed { site.record.noteDisturbance(time...time) }
        let first = site.copies.count
        let entries = zip(claims, marks).map { claim, mark in
            let value = reference.newValue(at: time)
            checkCopy(claim, at: gateway, site)
            var copy = SharedSite.Copy(
                message: claim.message, gateway: gateway.index, value: value, admittedAt: time, mark: claim.mark)
            if let link: SiteLink = gateway.process?.site {
                copy.unwritableSince = link.unwritableSince
                copy.device = claim.device
                copy.isWithinDeadband = link.deadbands.process(
                    site.messages[claim.message], for: claim.device,
                    takenOverAt: isTakeover && !has(.privateDeadband) ? time : nil, now: now(gateway))
            }
            site.copies.append(copy)
            // The checks of sinks count by device, and expect each device at one gateway.
            let series = Series(device: DeviceID("g\(gateway.index)-\(claim.device)"), metric: "value")
            return Entry(
                [Reading(series: series, timestamp: timestamp(gateway), value: .number(Double(value)))], mark: mark,
                stamps: claim.mark.map { EntryStamps([$0], broker: SharedSite.name) })
        }
        let ticket = Ticket(nextTicket)
        nextTicket += 1
        begin(SiteLink.Commit(ticket: ticket, batch: batch, copies: first..<site.copies.count))
        let earlier: [UInt64] = rejections(of: entries, at: gateway)
        step(gateway, .submitted(Submission(entries: entries, counts: [], window: .zero, ticket: ticket)))
        for (index, count) in rejections(of: entries, at: gateway).enumerated() where count > earlier[index] {
            site.rejected.insert(claims[index].message)
        }
    }

    /// For each entry, the number of its device's readings that the full ring has rejected so far.
    private func rejections(of entries: [Entry], at gateway: SimulatedGateway) -> [UInt64] {
        let reason: String = GatewayCore.IntakeLoss.ringFull.rawValue
        return entries.map { gateway.process?.core.ledger[$0.readings[0].series.device].dropped[reason] ?? 0 }
    }

    /// Equal messages are matched with their reports only within this time.
    static let hungCommit = 5 * SimulatedTime.second

    /// Returns `false` if the ticket is not for messages of the shared broker.
    func acknowledgeSite(_ ticket: Ticket, of gateway: SimulatedGateway) -> Bool {
        guard let link = gateway.process?.site,
            let commit = [link.commit, link.takeover].compactMap(\.self).first(where: { $0.ticket == ticket })
        else { return false }
        if let site, let first = commit.copies.first, time - site.copies[first].admittedAt > Self.hungCommit {
            site.record.noteDisturbance(site.copies[first].admittedAt...time)
        }
        for index in commit.copies { site?.copies[index].durableAt = time }
        schedule(0, gateway, .site(.durable(ticket)))
        return true
    }

    func finishCommit(_ ticket: Ticket, of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        let isTakeover = link.takeover?.ticket == ticket
        let commit = isTakeover ? link.takeover.take() : link.commit.take()
        if let batch = commit?.batch { step(.durable(batch), link, of: gateway) }
        if !isTakeover, gateway.process?.site === link { endBatch(of: gateway, link, site) }
    }

    /// Acknowledges the batch if its connection still exists, and goes on reading.
    func endBatch(of gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        let deliveries = link.batch.map(\.delivery)
        link.batch = []
        link.batchNumber += 1
        link.isBusy = false
        guard link.isConnected else { return step(.linkDown, link, of: gateway) }
        link.owed += deliveries.filter { $0.qos > 0 }
        if link.owed.isEmpty { link.classifier.acknowledged(now: now(gateway)) }
        acknowledgeIfAllowed(of: gateway, link, site)
        readSocket(of: gateway, link, site)
    }
}

extension SiteMessage {
    var hash: UInt64 { "\(topic) \(content)".stableHash }
}

extension SharedMessage {
    fileprivate var claim: SiteLink.Claim { payload(as: SiteLink.Claim.self) }
}
