import Batches
import Devices
import Environment
import Firmware
import GatewayCore
import GatewaySetup
import LogFormat
import MQTTLink
import MQTTSession
import Model
import RingLog
import Settings
import SharedFeeds
import TOMLConfiguration

/// The connection that reads one broker. It takes the place of the daemon's `IngestLink`, `BrokerFeed` and
/// `SharedReader`.
final class BrokerLink {
    private typealias Inbound = (delivery: Broker.Delivery, kind: MessageClassifier.Kind, arrival: MonotonicInstant)

    /// The stage of the batch that was closed last. No messages are read until it is finished.
    private enum Stage {
        case finished
        /// It is not known yet whether the peers use stamps.
        case awaitingPeers(LinkBatch)
        /// The owners of its messages are not known yet.
        case undecided(BatchPlan, offers: [SharedMessage], times: [MessageTime], usesStamps: Bool)
        case committing
    }

    let name: String
    private(set) var connection: Connection?
    private(set) var connects: UInt64 = 0
    private unowned let gateway: Gateway
    private let settings: BrokerSettings
    private var shared: SharedBroker
    private var planner: BatchPlanner
    private var classifier: MessageClassifier
    private var brokerClock: BrokerClock?
    private var changedAt: MonotonicInstant?
    private var runningSince: Timestamp?
    private var hasReconnected: Bool = false
    private var isStopped: Bool = false
    private var socket: [Broker.Delivery] = []
    private var batch: [Inbound] = []
    private var stage: Stage = .finished
    private var unacknowledged: [UInt16] = []
    private var takeovers: [(id: BatchID, messages: [SharedMessage])] = []
    private var isTakingOver: Bool = false
    private let wakeup = Wakeup()

    init(_ broker: BrokerConfiguration, of gateway: Gateway) {
        (name, self.gateway) = (broker.name, gateway)
        settings = gateway.configuration.ingestSettings(of: broker)
        planner = BatchPlanner(routes: [], roster: gateway.roster)
        classifier = MessageClassifier(clientID: settings.clientID, receiveMaximum: settings.receiveMaximum)
        let host = broker.address.isLoopback ? gateway.board.broker.host : broker.address.host
        var location = BrokerLocation(id: BrokerID(host: host, port: 1883), text: host, port: 1883, usesTLS: false)
        location = broker.address.isLoopback ? location.onOwnMachine([host]) : location.resolved(to: [host])
        var sharing = SharedFeedSettings()
        sharing.sessionExpiry = broker.longestSession
        let view = gateway.core.brokerView
        shared = SharedBroker(
            location: location, node: gateway.node, reporter: gateway.site.timeline.random.next(),
            isShared: view != nil, saved: gateway.core.savedStamps(of: name), settings: sharing)
        applyRoutes()
        step(.commitWindow(settings.effectiveCommitWindow))
        step(.sinksMergeCopies(gateway.configuration.site?.name != nil))
        step(.client(BrokerClient(id: "\(broker.address) \(broker.clientID)".stableHash, isOnPeer: broker.isOfPeer)))
        guard let view else { return }
        step(.located(location))
        step(SharedBrokerEvent(.view(view)))
    }

    var isStoring: Bool { !shared.isShared || [.listens, .reads].contains(shared.stage) }

    var look: BrokerGaps.Link {
        shared.setClock(gateway.timestamp, now: gateway.now)
        return BrokerGaps.Link(
            name, connects: connects, since: changedAt,
            losses: brokerClock == nil ? BrokerLosses() : shared.stampStatus.losses,
            runningSince: connection?.hasSession == true ? runningSince : nil)
    }

    func applyRoutes() {
        guard let routes = try? gateway.configuration.routes(from: name).includingImplied, routes != planner.routes
        else { return }
        planner.setRoutes(routes)
        step(.routes(routes.map(\.id)))
        subscribe(wantsRetained: false)
    }

    // MARK: The connection

    /// Call it once a second.
    func advance() {
        connection?.advance()
        if connection?.isOpen == false { disconnect() }
        if connection == nil, !isStopped, batch.isEmpty { connect() }
    }

    func stop() {
        isStopped = true
        connection?.close()
        disconnect()
        gateway.schedule(.milliseconds(100)) { [self] in step(.stopping) }
    }

    private func connect() {
        let now = gateway.now
        connection = Connection(
            client: settings.clientID, keepAlive: settings.keepAlive, isPersistent: true,
            timeline: gateway.site.timeline,
            route: { [unowned site = gateway.site, unowned board = gateway.board, host = settings.host] in
                site.broker(at: host, from: board)
            },
            receive: { [unowned self] in
                socket.append($0)
                read()
            })
        guard let connection else { return }
        gateway.trace("connects to broker \(name)")
        classifier.connecting(
            away: changedAt?.duration(to: now) ?? gateway.core.ring.away(until: gateway.timestamp), now: now)
        classifier.connected(sessionPresent: connection.hasSession, filters: [], now: now)
        (connects, changedAt, runningSince, hasReconnected) = (connects + 1, now, nil, true)
        let broker = connection.broker
        if broker.isSetUpByCovey {
            brokerClock = BrokerClock(
                time: gateway.site.timeline.wall, uptime: broker.uptime, boot: broker.boot, now: now)
        }
        if !connection.hasSession { gateway.step(.sessionLost(name)) }
        step(.linkUp(epoch: gateway.site.timeline.random.next(), hasSession: connection.hasSession))
        if let time = broker.lostSince { step(.queueLost(since: time)) }
        subscribe(wantsRetained: settings.affordsRetained(atConnection: connects))
    }

    private func subscribe(wantsRetained: Bool) {
        guard let connection else { return }
        connection.send { [filters = planner.routes.subscriptions, client = connection.client] in
            $0.subscribe(client, to: filters, wantsRetained: wantsRetained)
        }
        step(.granted(planner.routes.map(\.id)))
    }

    private func disconnect() {
        guard connection.take() != nil else { return }
        gateway.trace("has lost broker \(name)")
        (socket, unacknowledged, changedAt) = ([], [], gateway.now)
        if batch.isEmpty { step(.linkDown) } else { closeBatch() }
    }

    private func read() {
        guard case .finished = stage, !socket.isEmpty else { return }
        if batch.isEmpty {
            gateway.schedule(settings.effectiveCommitWindow) { [self, arrival = gateway.now] in
                if batch.first?.arrival == arrival { closeBatch() }
            }
        }
        for delivery in exchange(&socket, with: []) {
            let packet = MessageClassifier.Packet(
                topic: delivery.publication.topic, messageID: delivery.packetID, qos: delivery.publication.qos,
                isRetained: delivery.isRetained, identifiers: [])
            classifier.note(isDuplicate: delivery.isDuplicate, of: packet)
            batch.append((delivery, classifier.classify(packet, now: gateway.now) { .milliseconds(10) }, gateway.now))
        }
    }

    // MARK: A batch

    private func closeBatch() {
        guard case .finished = stage else { return }
        for (delivery, _, arrival) in batch {
            if let stamp = delivery.stamp { brokerClock?.observe(stamp, arrival: arrival) }
            if delivery.packetID > 0 { classifier.handedOver(messageID: delivery.packetID) }
        }
        let messages = batch.map { delivery, kind, arrival in
            var message = InboundMessage(
                delivery.message, id: delivery.packetID, qos: delivery.publication.qos, kind: kind, arrival: arrival)
            message.verifiedStamp = delivery.stamp.flatMap { brokerClock?.date($0, arrival: arrival) }
            return message
        }
        if exchange(&hasReconnected, with: false) { noteMissedMessages() }
        stage = .awaitingPeers(LinkBatch(messages: messages, reason: .window))
        proceed()
    }

    private func noteMissedMessages() {
        planner.reconnected()
        let patterns = planner.routes.filter(\.device.rules.mayDropValues).map(\.device.id)
        for (id, pattern) in gateway.directory.elements where shared.isShared && patterns.contains(pattern) {
            gateway.devices[id]?.leaveToPeer(topic: nil, at: gateway.timestamp.uptime)
        }
    }

    /// Does all that no longer has to wait.
    private func proceed() {
        if case .awaitingPeers(let batch) = stage {
            if let usesStamps = batch.hasStamps ? shared.usesStamps : false {
                route(batch, usesStamps: usesStamps)
            } else {
                shared.noteWait(now: gateway.now)
            }
        }
        if case .undecided(var plan, let offers, let times, let usesStamps) = stage,
            let (decisions, id) = offers.isEmpty
                ? ([], nil) : shared.admit(offers, usesStamps: usesStamps, now: gateway.now)
        {
            stage = .committing
            plan.share(by: decisions, isShared: shared.isShared)
            step(times.batchEvent)
            commit(plan, as: id, session: gateway.core.session(of: name)) { [self] in finishBatch() }
        }
        takeOver()
        if shared.mayAcknowledge, !unacknowledged.isEmpty, let connection {
            connection.send { [ids = exchange(&unacknowledged, with: []), client = connection.client] in
                $0.acknowledge(ids, of: client)
            }
            classifier.acknowledged(now: gateway.now)
        }
        guard let moment = shared.wake else { return }
        wakeup.set(.nanoseconds(moment.nanoseconds), now: gateway.uptime, schedule: gateway.schedule) { [self] in
            step(.tick)
        }
    }

    private func route(_ batch: LinkBatch, usesStamps: Bool) {
        let suspects = batch.suspects(usesStamps: usesStamps)
        let stored = suspects.isEmpty ? [] : suspects.find(in: gateway.core, session: name).stored
        let timestamp = gateway.timestamp
        let times = MessageTime.all(
            of: batch, now: gateway.now, timestamp: timestamp, anchors: gateway.core.ring.clock.anchors)
        runningSince = batch.runningSince(times: times, known: runningSince)
        var surroundings = BatchPlanner.Surroundings(now: gateway.now, wall: timestamp.wall)
        surroundings.hasLostAddress = gateway.hasLostAddress(name)
        surroundings.devices = { [directory = gateway.directory] in directory.elements }
        var plan = planner.route(batch, times: times, stored: Set(stored), usesStamps: usesStamps, in: surroundings)
        gateway.perform(plan.takeDirectives())
        let offers = plan.offers(isShared: shared.isShared, sharesGuesses: shared.isShared)
        stage = .undecided(plan, offers: offers, times: times, usesStamps: usesStamps)
    }

    private func commit(_ plan: BatchPlan, as id: BatchID?, session: String?, done: @escaping () -> Void) {
        var plan = plan
        gateway.decode(&plan, with: &planner)
        gateway.commit(plan.submission(session: session, broker: name)) { [self] in
            if let id { step(.durable(id)) }
            done()
        }
    }

    private func finishBatch() {
        let ids = exchange(&batch, with: []).map(\.delivery.packetID).filter { $0 > 0 }
        stage = .finished
        guard connection != nil else { return step(.linkDown) }
        unacknowledged += ids
        if unacknowledged.isEmpty { classifier.acknowledged(now: gateway.now) }
        proceed()
        if !socket.isEmpty { classifier.foundWaiting(now: gateway.now) }
        read()
    }

    // MARK: Peers

    func step(_ event: SharedBrokerEvent) {
        shared.setClock(gateway.timestamp, now: gateway.now)
        for directive in shared.step(event, now: gateway.now) {
            if case .process(let id, let messages) = directive { takeovers.append((id, messages)) }
            if let event = directive.coreEvent(broker: name) { gateway.step(event) }
        }
        proceed()
    }

    private func takeOver() {
        guard !isTakingOver, !takeovers.isEmpty else { return }
        isTakingOver = true
        let (id, messages) = takeovers.removeFirst()
        let plan = BatchPlan(takingOver: shared.dequeue(id, messages, now: gateway.now), at: gateway.timestamp.uptime)
        commit(plan, as: id, session: nil) { [self] in
            isTakingOver = false
            proceed()
        }
    }
}
