import Devices
import Environment
import Firmware
import LogFormat
import Model

/// A model of mosquitto. Covey's set-up gives it stamps, a queue for QoS 0, and a save each minute.
final class Broker {
    struct Delivery {
        let publication: Publication
        let stamp: BrokerStamp?
        /// `true` only for the answer to a subscription.
        var isRetained: Bool = false
        var packetID: UInt16 = 0
        var isDuplicate: Bool = false

        var message: Message {
            Message(topic: publication.topic, payload: Array(publication.payload.utf8), isRetained: isRetained)
        }
    }

    private struct Session {
        let isPersistent: Bool
        var filters: [TopicFilter] = []
        /// Sent with QoS 1 and not acknowledged, or not sent yet.
        var waiting: [Delivery] = []
        var lastID: UInt16 = 0
    }

    private struct Contents {
        var sessions: [String: Session] = [:]
        var retained: [String: Delivery] = [:]
    }

    private static let saveInterval: Duration = .seconds(60)

    let host: String
    let isSetUpByCovey: Bool
    private let timeline: Timeline
    private(set) var isRunning: Bool = false
    /// The last save before a power cut; `nil` if it has had none.
    private(set) var lostSince: UnixTime?
    private(set) var connections: [Connection] = []
    private var contents = Contents()
    private var saved: (contents: Contents, at: Duration)?
    private var counters: [String: (birth: UInt64, number: UInt64, time: UnixTime)] = [:]
    private var run: UInt64 = 0
    private(set) var boot: UInt32 = 0
    private var bootedAt: Duration = .zero

    init(host: String, isSetUpByCovey: Bool, timeline: Timeline) {
        self.host = host
        self.isSetUpByCovey = isSetUpByCovey
        self.timeline = timeline
    }

    /// In milliseconds.
    var uptime: Int64 { (timeline.now - bootedAt).nanoseconds / 1_000_000 }

    func start(boot: UInt32, bootedAt: Duration) {
        (isRunning, self.boot, self.bootedAt) = (true, boot, bootedAt)
        (run, counters) = (timeline.random.next(), [:])
        contents = saved?.contents ?? Contents()
        lostSince = saved.map { timeline.wall(at: $0.at) }
        save()
    }

    func losePower() {
        isRunning = false
        connections = []
    }

    /// Call it once a second.
    func advance() {
        guard isRunning else { return }
        if isSetUpByCovey, let saved, timeline.now - saved.at >= Self.saveInterval { save() }
        for connection in connections where connection.isSilentForBroker { close(connection, sendsWill: true) }
    }

    private func save() {
        var lasting = contents
        lasting.sessions = lasting.sessions.filter(\.value.isPersistent)
        saved = (lasting, timeline.now)
    }

    // MARK: Clients

    func has(_ connection: Connection) -> Bool { connections.contains { $0 === connection } }

    /// Returns `true` if it has the client's session. A connection with the same id ends with its will.
    func accept(_ connection: Connection, isPersistent: Bool) -> Bool {
        for old in connections where old.client == connection.client { close(old, sendsWill: true) }
        connections.append(connection)
        guard var session = contents.sessions[connection.client] else {
            contents.sessions[connection.client] = Session(isPersistent: isPersistent)
            return false
        }
        let waiting = exchange(&session.waiting, with: [])
        contents.sessions[connection.client] = session
        for delivery in waiting { deliver(delivery, to: connection.client) }
        return true
    }

    func close(_ connection: Connection, sendsWill: Bool) {
        guard has(connection) else { return }
        connections.removeAll { $0 === connection }
        if contents.sessions[connection.client]?.isPersistent == false { contents.sessions[connection.client] = nil }
        // The plugin does not see wills.
        if sendsWill, let will = connection.will { distribute(Delivery(publication: will, stamp: nil)) }
    }

    func subscribe(_ client: String, to filters: [String], wantsRetained: Bool) {
        let new = filters.compactMap { try? TopicFilter($0) }
        let old = contents.sessions[client]?.filters ?? []
        contents.sessions[client]?.filters = new
        let asking = new.filter { wantsRetained || !old.contains($0) }
        for (topic, var delivery) in contents.retained.sorted(by: { $0.key < $1.key })
        where asking.contains(where: { $0.match(topic) != nil }) {
            delivery.isRetained = true
            deliver(delivery, to: client)
        }
    }

    func acknowledge(_ packetIDs: [UInt16], of client: String) {
        contents.sessions[client]?.waiting.removeAll { packetIDs.contains($0.packetID) }
    }

    // MARK: Messages

    func publish(_ publication: Publication) {
        distribute(Delivery(publication: publication, stamp: isSetUpByCovey ? stamp(publication.topic) : nil))
    }

    private func stamp(_ topic: String) -> BrokerStamp {
        let now = timeline.wall
        var counter = counters[topic] ?? (UInt64(uptime * 1000) + UInt64(counters.count), 0, UnixTime(0))
        counter.number += 1
        counter.time = max(now, UnixTime(counter.time.rawValue + 1))
        counters[topic] = counter
        return BrokerStamp(
            run: run, birth: counter.birth, number: counter.number, time: counter.time,
            lead: counter.time.rawValue - now.rawValue, uptime: uptime, boot: boot)
    }

    private func distribute(_ delivery: Delivery) {
        let publication = delivery.publication
        if publication.isRetained {
            contents.retained[publication.topic] = publication.payload.isEmpty ? nil : delivery
        }
        let clients = contents.sessions.filter { $1.filters.contains { $0.match(publication.topic) != nil } }.keys
        for client in clients.sorted() { deliver(delivery, to: client) }
    }

    private func deliver(_ original: Delivery, to client: String) {
        guard var session = contents.sessions.removeValue(forKey: client) else { return }
        defer { contents.sessions[client] = session }
        var delivery = original
        let needsReceipt = delivery.publication.qos > 0 && session.isPersistent
        guard let connection = connections.first(where: { $0.client == client }) else {
            if needsReceipt || isSetUpByCovey { session.waiting.append(delivery) }
            return
        }
        if needsReceipt, delivery.packetID == 0 {
            session.lastID += 1
            delivery.packetID = session.lastID
        }
        connection.sendToClient(delivery)
        delivery.isDuplicate = true
        if needsReceipt { session.waiting.append(delivery) }
    }
}
