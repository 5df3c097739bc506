import Batches
import Devices
import Environment
import GatewayCore
import LogFormat
import MQTTLink
import MQTTSession
import Model
import RingLog

extension World {
    // MARK: Publishers

    /// Publishes messages of a device, even if no gateway is connected.
    func publish(_ gateway: SimulatedGateway, _ index: Int) {
        let isBurst = streams.workload.isOne(in: 30)
        for _ in 0..<streams.workload.draw(1, isBurst ? 40 : 6) {
            // Unless queues may overflow, devices wait for room in the broker, so that no message is lost.
            guard scenario.faults.contains(.queueOverflow) || gateway.sources[index].broker?.hasRoom ?? false else {
                break
            }
            let message = makeMessage(gateway, index)
            let dropped = gateway.sources[index].broker?.publish(message) ?? 0
            if dropped > 0 { countFault(.queueOverflow) }
        }
        guard gateway.sources[index].session.isConnected, gateway.sources[index].ticket == nil,
            gateway.sources[index].session.batch.isEmpty
        else { return }
        planTurn(gateway, index, within: 5)
    }

    private func makeMessage(_ gateway: SimulatedGateway, _ index: Int) -> PublishedMessage {
        let device = gateway.sources[index].devices[Int(streams.workload.draw(0, 2))]
        let values = (0..<streams.workload.draw(1, 6)).map { _ in
            (metric: Self.metrics[Int(streams.workload.draw(0, 2))], value: reference.newValue(at: time))
        }
        // Switches repeat a few states. After a broker has returned to an older state, such a message cannot be
        // distinguished from the one that had its id before, so there are none then.
        let isSwitch = streams.workload.isOne(in: scenario.seed.isMultiple(of: 3) ? 1 : 4)
        let isState = isSwitch && !scenario.faults.contains(.brokerSetBack)
        let content = isState ? UInt64(streams.workload.draw(1, 3)) : streams.workload.next() >> 24
        return PublishedMessage(content: content, device: device, values: values)
    }

    // MARK: The gateway's end

    /// Plans the next turn of the link, at a random time within `milliseconds`.
    func planTurn(_ gateway: SimulatedGateway, _ index: Int, within milliseconds: Int64) {
        gateway.sources[index].session.turn += 1
        let delay = streams.workload.draw(0, milliseconds) * SimulatedTime.millisecond
        schedule(delay, gateway, .link(source: index, turn: gateway.sources[index].session.turn))
    }

    func takeTurn(_ gateway: SimulatedGateway, _ index: Int, _ turn: Int) {
        guard gateway.sources[index].session.turn == turn, gateway.sources[index].ticket == nil else { return }
        guard !gateway.isStopping, gateway.leaving == nil else { return planTurn(gateway, index, within: 1000) }
        let isOpen = !gateway.sources[index].session.batch.isEmpty
        if !gateway.sources[index].session.isConnected {
            if isOpen { return handOver(gateway, index) }
            connect(gateway, index)
        }
        read(gateway, index)
        guard !gateway.sources[index].session.batch.isEmpty else { return }
        // A batch may stay open for a commit window.
        guard isOpen || streams.workload.isOne(in: 2) else { return planTurn(gateway, index, within: 1000) }
        handOver(gateway, index)
    }

    private func connect(_ gateway: SimulatedGateway, _ index: Int) {
        guard var broker = gateway.sources[index].broker else { return }
        let source = gateway.sources[index]
        if scenario.faults.contains(.forgetfulBroker), broker.isSubscribed, streams.workload.isOne(in: 4) {
            countFault(.forgetfulBroker)
            broker.forget()
        }
        let hadSession = broker.isSubscribed
        let isPresent = broker.connect(at: time)
        if hadSession, !isPresent { countFault(.shortSession) }
        var session = source.session
        session.isConnected = true
        let now = now(gateway)
        session.classifier.connecting(away: session.endedAt.map { .nanoseconds(time - $0) }, now: now)
        session.classifier.connected(
            sessionPresent: isPresent, filters: broker.traits.copiesPerFilter ? BrokerSession.filters : [], now: now)
        session.subscriptions.connected(sessionPresent: isPresent)
        for case .subscribe(let filters) in session.subscriptions.requests() {
            if has(.missingSubscription), session.endedAt != nil { continue }
            broker.subscribe(filters)
        }
        gateway.sources[index].broker = broker
        gateway.sources[index].session = session
        traceLine("gateway \(gateway.index) connects to \(source.name), session \(isPresent)")
        if !isPresent { recordSessionLoss(gateway, at: source.name) }
        if !isPresent, !has(.staleMarks) { step(gateway, .sessionLost(source.name)) }
    }

    private func read(_ gateway: SimulatedGateway, _ index: Int) {
        guard let broker = gateway.sources[index].broker else { return }
        let now = now(gateway)
        for delivery in gateway.sources[index].broker?.send() ?? [] {
            let identifiers = broker.traits.copiesPerFilter ? [OverlappingFilters.identifier(of: delivery.filter)] : []
            let packet = MessageClassifier.Packet(
                topic: BrokerSession.topic, messageID: delivery.packetID, qos: 1, isRetained: false,
                identifiers: identifiers)
            gateway.sources[index].session.classifier.note(isDuplicate: delivery.isDuplicate, of: packet)
            let kind = gateway.sources[index].session.classifier.classify(packet, now: now) { .zero }
            if kind.isFurtherCopy { countFault(.copyPerFilter) }
            if delivery.isDuplicate, broker.traits.restartsPacketIDs { countFault(.packetIDsAnew) }
            gateway.sources[index].session.batch.append(BrokerSession.Inbound(delivery: delivery, kind: kind))
        }
    }

    /// Takes the batch through its plan, with numbered values in place of decoded ones, and submits it to the core.
    func handOver(_ gateway: SimulatedGateway, _ index: Int) {
        let name = gateway.sources[index].name
        let batch = gateway.sources[index].session.batch
        let messages = batch.map { inbound in
            var message = InboundMessage(
                inbound.delivery.message.message, id: inbound.delivery.packetID, qos: 1, kind: inbound.kind,
                arrival: now(gateway))
            if has(.countedCopies) { message.isFurtherCopy = false }
            return message
        }
        let closed = LinkBatch(messages: messages, reason: .window)
        let stored = findStored(closed.suspects(usesStamps: false), batch, of: gateway.sources[index], gateway)
        traceLine(
            "gateway \(gateway.index) reads \(batch.map(\.delivery)) from \(name), already stored: \(stored.sorted())")
        for inbound in batch {
            gateway.sources[index].session.classifier.handedOver(messageID: inbound.delivery.packetID)
        }
        let moment = gateway.clock.timestamp(time, jitter: 0)
        var planner = BatchPlanner(routes: BrokerSession.routes, roster: DeviceRegistry())
        var plan = planner.route(
            closed, times: MessageTime.all(of: closed, now: now(gateway), timestamp: moment, anchors: []),
            stored: stored, usesStamps: false, in: BatchPlanner.Surroundings(now: now(gateway), wall: moment.wall))
        planner.assign(&plan, series: nil)
        for place in plan.shares.flatMap(\.messages).map(\.place) {
            plan.add(readings(of: batch[place].delivery.message, at: gateway)[...], at: place)
        }
        let session = has(.forgottenMarks) ? nil : gateway.withCore { $0.session(of: name) }
        var submission = plan.submission(session: session, broker: name)
        if has(.uncountedRefusal), isTurn(10) { submission.entries = [] }
        if streams.workload.isOne(in: 10) { submission.counts.append(rejection(gateway, index)) }
        submission.ticket = Ticket(nextTicket)
        nextTicket += 1
        gateway.sources[index].ticket = submission.ticket
        step(gateway, .submitted(submission))
        if has(.earlyAcknowledgement) { checkAcknowledged(batch, of: gateway) }
    }

    private func readings(of message: PublishedMessage, at gateway: SimulatedGateway) -> [Reading] {
        message.values.map { metric, value in
            // The first delivery may be stored already.
            if reference.delivered.insert(value).inserted { reference.createdAt[value] = time }
            return Reading(
                series: Series(device: message.device, metric: metric), timestamp: timestamp(gateway),
                value: self.value(numbered: value))
        }
    }

    /// Returns the indices of messages that are stored already.
    private func findStored(
        _ suspects: StoredMessages, _ batch: [BrokerSession.Inbound], of source: Source, _ gateway: SimulatedGateway
    ) -> Set<Int> {
        let name = source.name
        guard !suspects.isEmpty else { return [] }
        let answer = gateway.withCore { suspects.find(in: $0, session: name) }
        // With a new packet id, a stored message cannot be distinguished from a later one with the same content.
        let isNumberedAnew = source.broker?.traits.restartsPacketIDs ?? false
        let renumbered = batch.indices.filter { isNumberedAnew && batch[$0].delivery.isDuplicate }
        // A redelivery may be in doubt only after a fault that can give its id to another message.
        let hadDiskFault = gateway.history.wasMemoryOnly || gateway.history.isUnreliable
        let reusesIDs = hadDiskFault || scenario.faults.contains(.brokerSetBack)
        let doubtful = (answer?.doubtful ?? []).filter { reusesIDs || !batch[$0].kind.isRedelivery }
        for place in doubtful + renumbered {
            for (_, value) in batch[place].delivery.message.values { reference.doubtful.insert(value) }
        }
        return tamper(stored: Set(answer?.stored ?? []), of: batch, from: name, gateway)
    }

    /// The core has stored the batch: sends the acknowledgements, if the connection still exists.
    func acknowledge(_ gateway: SimulatedGateway, _ index: Int) {
        let batch = gateway.sources[index].session.batch
        gateway.sources[index].ticket = nil
        gateway.sources[index].session.batch = []
        guard gateway.sources[index].session.isConnected else { return planTurn(gateway, index, within: 5000) }
        checkAcknowledged(batch, of: gateway)
        recordAnswer(gateway, to: gateway.sources[index].name, batch.map(\.delivery))
        let left = gateway.sources[index].session.acknowledgementsLeft
        let count = left ?? (has(.missingAcknowledgement) && isTurn(10) ? batch.count - 1 : batch.count)
        gateway.sources[index].broker?.acknowledge(batch.prefix(count).map(\.delivery.packetID))
        gateway.sources[index].session.classifier.acknowledged(now: now(gateway))
        if left != nil { breakConnection(gateway, index) } else { planTurn(gateway, index, within: 5) }
    }

    private func checkAcknowledged(_ batch: [BrokerSession.Inbound], of gateway: SimulatedGateway) {
        // A message is acknowledged with its first copy, which may be missing if the broker had no room for all copies.
        for inbound in batch where !inbound.kind.isFurtherCopy && inbound.delivery.isWhole {
            checkAcknowledged(inbound.delivery.message, of: gateway)
        }
    }

    /// Fails if a session has no subscription after a history. Its broker sends nothing, and so looks idle.
    func checkSubscriptions(_ gateway: SimulatedGateway) {
        for source in gateway.sources where source.broker?.isSubscribed == false {
            fail(.allHeard, gateway, "the session with \(source.name) has no subscription")
        }
    }

    // MARK: Faults

    /// Sets up the brokers of a gateway for this history.
    func drawBrokers(of gateway: SimulatedGateway) {
        let faults = scenario.faults
        gateway.sources[0].broker?.traits.copiesPerFilter = faults.contains(.copyPerFilter)
        gateway.sources[1].broker?.traits.restartsPacketIDs = faults.contains(.packetIDsAnew)
        for index in 0..<2 {
            if faults.contains(.queueOverflow) {
                let limit = streams.faults[FaultKind.queueOverflow.rawValue].pick([3, 10, 30])
                gateway.sources[index].broker?.traits.queueLimit = limit
            }
            if faults.contains(.shortSession) {
                let expiry = streams.faults[FaultKind.shortSession.rawValue].draw(500, 6000)
                gateway.sources[index].broker?.traits.expiry = expiry * SimulatedTime.millisecond
            }
        }
    }

    func disturbBroker(_ kind: FaultKind, of gateway: SimulatedGateway) {
        let random = streams.faults[kind.rawValue].next()
        let index = Int(random % 2)
        guard let broker = gateway.sources[index].broker else { return }
        switch kind {
        case .brokenConnection:
            guard gateway.sources[index].session.isConnected else { return }
            let isLater = random >> 8 & 1 == 1
            if isLater { gateway.sources[index].session.acknowledgementsLeft = Int(random >> 16 % 20) }
            if !isLater { breakConnection(gateway, index) }
        default:
            // RabbitMQ remembers what it has sent, and saves acknowledgements.
            guard !broker.traits.restartsPacketIDs else { return }
            gateway.sources[index].broker?.crash(isSetBack: kind == .brokerSetBack, at: time)
            breakConnection(gateway, index)
        }
        countFault(kind)
    }

    private func breakConnection(_ gateway: SimulatedGateway, _ index: Int) {
        // Messages under way are lost with the connection, and count as sent.
        _ = gateway.sources[index].broker?.send()
        gateway.sources[index].broker?.disconnect(at: time)
        gateway.sources[index].session.acknowledgementsLeft = nil
        guard gateway.sources[index].session.isConnected else { return }
        gateway.sources[index].session.isConnected = false
        gateway.sources[index].session.endedAt = time
        // A commit under way goes on, and an open batch is committed. The broker sends both again.
        guard gateway.sources[index].ticket == nil else { return }
        planTurn(gateway, index, within: gateway.sources[index].session.batch.isEmpty ? 5000 : 0)
    }

    /// Closes all connections of a process that has ended.
    func closeConnections(of gateway: SimulatedGateway) {
        for index in gateway.sources.indices {
            _ = gateway.sources[index].broker?.send()
            gateway.sources[index].broker?.disconnect(at: time)
            gateway.sources[index].session = BrokerSession()
            gateway.sources[index].ticket = nil
        }
    }

    /// Connects a new process to its brokers.
    func openConnections(of gateway: SimulatedGateway) {
        for index in gateway.sources.indices where gateway.sources[index].broker != nil {
            planTurn(gateway, index, within: 1000)
        }
    }
}
