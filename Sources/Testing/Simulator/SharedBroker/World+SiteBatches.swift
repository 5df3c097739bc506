import Batches
import Devices
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import MQTTLink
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
        let batch = handOver(link, site)
        let suspects = batch.suspects(usesStamps: link.usesStamps)
        let stored = gateway.withCore { suspects.isEmpty ? [] : suspects.find(in: $0, session: SharedSite.name).stored }
        let moment = gateway.clock.timestamp(time, jitter: 0)
        let times = MessageTime.all(of: batch, now: now(gateway), timestamp: moment, anchors: [])
        var plan = link.planner.route(
            batch, times: times, stored: Set(stored ?? []), usesStamps: link.usesStamps,
            in: BatchPlanner.Surroundings(now: now(gateway), wall: moment.wall))
        for claim in plan.claims where claim.device != nil {
            site.record.received(link.number(of: claim), by: gateway.index, at: time)
        }
        let offers = plan.offers(isShared: link.isShared, sharesGuesses: link.isShared)
        link.undecided = SiteLink.Undecided(plan: plan, offers: offers, times: times)
        decide(gateway, link, site)
        planWake(link, of: gateway)
    }

    /// Returns the batch as the link gives it to the daemon.
    private func handOver(_ link: SiteLink, _ site: SharedSite) -> LinkBatch {
        for inbound in link.batch {
            guard let stamp = site.messages[inbound.delivery.message].stamp else { continue }
            link.brokerClock?.observe(stamp, arrival: inbound.arrival)
        }
        let messages = link.batch.enumerated().map { place, inbound in
            let (delivery, sent) = (inbound.delivery, site.messages[inbound.delivery.message])
            if delivery.packetID > 0 { link.classifier.handedOver(messageID: delivery.packetID) }
            link.numbers[SiteLink.Arrival(time: inbound.arrival, place: place)] = delivery.message
            var message = InboundMessage(
                Message(topic: sent.topic, payload: Array("\(sent.content)".utf8)), id: delivery.packetID,
                qos: delivery.qos, kind: inbound.kind, arrival: inbound.arrival)
            message.verifiedStamp = sent.stamp.flatMap { link.brokerClock?.date($0, arrival: inbound.arrival) }
            return message
        }
        return LinkBatch(messages: messages, reason: link.isWindowFull ? .inFlight : .window)
    }

    /// Offers a closed batch to the feed, and commits this gateway's share.
    func decide(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard gateway.process?.site === link, var open = link.undecided,
            let (decisions, batch) = open.offers.isEmpty
                ? ([], nil) : link.broker.admit(open.offers, usesStamps: link.usesStamps, now: now(gateway))
        else { return }
        link.undecided = nil
        traceLine(
            "gateway \(gateway.index) admits \(zip(open.offers, decisions).map { "#\(link.number(of: $0.claim)) \($1)\($0.isQueued ? " queued" : "")" })"
        )
        open.plan.share(by: tamper(decisions), isShared: link.isShared)
        if link.usesStamps {
            link.admitted.formUnion(open.offers.filter { $0.stamp != nil }.map { link.number(of: $0.claim) })
        }
        step(open.times.batchEvent, link, of: gateway)
        guard gateway.process?.site === link else { return }
        let numbers = link.batch.map(\.delivery.message)
        submit(open.plan, numbers: numbers, batch: batch, isTakeover: false, of: gateway, link, site)
    }

    /// Commits the next messages that other gateways did not, one part after the other.
    func takeOver(_ gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite) {
        guard gateway.process?.site === link, link.takeover == nil, !link.toTake.isEmpty, gateway.leaving == nil
        else { return }
        let (batch, messages) = link.toTake.removeFirst()
        let taken = link.broker.dequeue(batch, messages, now: now(gateway))
        let numbers = taken.map { link.number(of: $0.claim) }
        traceLine("gateway \(gateway.index) takes over \(numbers.map { "#\($0)" })")
        let plan = BatchPlan(takingOver: taken, at: gateway.clock.timestamp(time, jitter: 0).uptime)
        submit(plan, numbers: numbers, batch: batch, isTakeover: true, of: gateway, link, site)
    }

    /// - Parameter numbers: The message at each place of the plan.
    private func submit(
        _ plan: BatchPlan, numbers: [Int], batch: BatchID?, isTakeover: Bool, of gateway: SimulatedGateway,
        _ link: SiteLink, _ site: SharedSite
    ) {
        var plan = plan
        link.planner.assign(&plan, series: nil)
        let first = site.copies.count
        let devices = decode(&plan, numbers: numbers, at: gateway, link, site)
        let session = isTakeover ? nil : gateway.withCore { $0.session(of: SharedSite.name) }
        var submission = plan.submission(session: session, broker: SharedSite.name)
        guard isTakeover || !submission.entries.isEmpty || !submission.counts.isEmpty else {
            if let batch { step(.durable(batch), link, of: gateway) }
            return endBatch(of: gateway, link, site)
        }
        if isClusterDisturbed { site.record.noteDisturbance(time...time) }
        let commit = SiteLink.Commit(ticket: Ticket(nextTicket), batch: batch, copies: first..<site.copies.count)
        nextTicket += 1
        submission.ticket = commit.ticket
        if isTakeover { link.takeover = commit } else { link.commit = commit }
        let earlier = rejections(of: devices, at: gateway)
        step(gateway, .submitted(submission))
        for (index, count) in rejections(of: devices, at: gateway).enumerated() where count > earlier[index] {
            site.rejected.insert(site.copies[first + index].message)
        }
    }

    /// Stands for the devices: each message gives one reading with a number of its own. Returns the device of each.
    private func decode(
        _ plan: inout BatchPlan, numbers: [Int], at gateway: SimulatedGateway, _ link: SiteLink, _ site: SharedSite
    ) -> [DeviceID] {
        link.deadbands.add(plan.shares.map(\.device), now: now(gateway))
        for message in plan.peerMessages where !has(.privateDeadband) { link.deadbands.leaveToPeer(message) }
        let routed = plan.shares.flatMap { share in
            share.messages.map { (place: $0.place, message: $0, device: share.device) }
        }
        return routed.sorted { ($0.place, $0.device) < ($1.place, $1.device) }.map { place, message, device in
            let number = numbers[place]
            let value = reference.newValue(at: time)
            let mark = plan.claims.first { $0.place == place && $0.device == device }?.mark
            if mark != nil { checkCopy(ofStamped: number, at: gateway, site) }
            var copy = SharedSite.Copy(
                message: number, gateway: gateway.index, value: value, admittedAt: time, mark: mark)
            copy.unwritableSince = link.unwritableSince
            copy.device = device
            copy.isWithinDeadband = link.deadbands.process(
                message, level: site.messages[number].level, for: device, knowsPeers: !has(.privateDeadband),
                now: now(gateway))
            site.copies.append(copy)
            // The checks of sinks count by device, and expect each device at one gateway.
            let series = Series(device: DeviceID("g\(gateway.index)-\(device)"), metric: "value")
            plan.add([Reading(series: series, timestamp: timestamp(gateway), value: .number(Double(value)))], at: place)
            return series.device
        }
    }

    /// For each device, the number of its readings that the full ring has rejected so far.
    private func rejections(of devices: [DeviceID], at gateway: SimulatedGateway) -> [UInt64] {
        let reason = GatewayCore.IntakeLoss.ringFull.rawValue
        return devices.map { gateway.process?.core.ledger[$0].dropped[reason] ?? 0 }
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

extension SiteLink {
    /// `true` if the broker sends no more until this link acknowledges.
    var isWindowFull: Bool { batch.count { $0.delivery.qos > 0 } + owed.count >= SiteSession.window }

    fileprivate func number(of claim: Claim) -> Int {
        guard let number = numbers[Arrival(time: claim.inbound.arrival, place: claim.place)] else {
            preconditionFailure("this link has not read the message")
        }
        return number
    }
}
