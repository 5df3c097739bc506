import Devices
import MQTTSession
import Model

/// A message from a device to a broker.
struct PublishedMessage {
    /// Messages with equal numbers have equal payloads.
    let content: UInt64
    /// The device that sent it, and its measurements.
    let device: DeviceID
    let values: [(metric: String, value: Int)]

    var message: Message { Message(topic: BrokerSession.topic, payload: Array(String(content).utf8)) }
    var hash: UInt64 { message.deliveryHash }
}

/// A broker with the session of one gateway. It keeps messages until they are acknowledged, up to its limits.
///
/// | behaviour | real brokers |
/// |---|---|
/// | unacknowledged messages and waiting ones are limited; what exceeds the limit is dropped without notice | all |
/// | on the next connection, unacknowledged messages come first, in order and with the DUP flag | all |
/// | they keep their packet ids | mosquitto, EMQX |
/// | packet ids restart at 1 on every connection | RabbitMQ |
/// | after a crash the DUP flag is missing | mosquitto |
/// | after a crash the broker returns to the state that it saved last | mosquitto |
/// | one copy for each matching filter | mosquitto with MQTT 5 |
struct ModelBroker {
    struct Traits {
        /// Packet ids restart at 1 on every connection.
        var restartsPacketIDs = false
        /// A message is sent once for each matching filter.
        var copiesPerFilter = false
        /// Limit of waiting messages, besides those in flight.
        var queueLimit = 60
        /// Limit of unacknowledged messages: mosquitto's default.
        var window = 20
        /// The session of a disconnected gateway is kept for this time, in simulated nanoseconds.
        var expiry = Int64.max
    }

    /// One message, or one copy of it, on its way to the gateway.
    struct Delivery: CustomStringConvertible {
        let message: PublishedMessage
        /// The filter that the message matched.
        let filter: String
        /// There are copies of the message for other filters.
        let hasCopies: Bool
        /// No copy of the message was dropped.
        let isWhole: Bool
        var packetID: UInt16 = 0
        /// The DUP flag: it was sent on an earlier connection.
        var isDuplicate = false

        var description: String {
            "id \(packetID)\(isDuplicate ? " DUP" : "") hash \(message.hash) \(message.values.map(\.value))"
        }
    }

    /// The state of a session, which the broker also saves to disk.
    private struct Session {
        var inFlight: [Delivery] = []
        var queue: [Delivery] = []
        var lastID: UInt16 = 0
        var filters: [String] = []
    }

    var traits = Traits()
    private var session: Session?
    private var saved: Session?
    private var sinceSaved = 0
    private(set) var isConnected = false
    private var disconnectedAt: Int64 = 0

    /// Nothing is left to deliver.
    var isEmpty: Bool { session.map { $0.inFlight.isEmpty && $0.queue.isEmpty } ?? true }
    var hasRoom: Bool { session.map { $0.queue.count < traits.queueLimit } ?? true }
    /// `true` if the session gets messages that are published.
    var isSubscribed: Bool { session.map { !$0.filters.isEmpty } ?? false }

    /// Returns the number of copies that were dropped for lack of room.
    mutating func publish(_ message: PublishedMessage) -> Int {
        guard var session else { return 0 }
        defer { self.session = session }
        let filters = traits.copiesPerFilter ? session.filters : Array(session.filters.prefix(1))
        let room = max(0, traits.queueLimit - session.queue.count)
        for filter in filters.prefix(room) {
            session.queue.append(
                Delivery(
                    message: message, filter: filter, hasCopies: filters.count > 1, isWhole: room >= filters.count))
        }
        return max(0, filters.count - room)
    }

    // MARK: Connections

    /// Connects the gateway. Returns `true` if its session is still present.
    mutating func connect(at time: Int64) -> Bool {
        if time - disconnectedAt > traits.expiry { forget() }
        isConnected = true
        guard var known = session else {
            session = Session()
            return false
        }
        for index in known.inFlight.indices where traits.restartsPacketIDs { known.inFlight[index].packetID = 0 }
        known.queue = known.inFlight + known.queue
        known.inFlight = []
        if traits.restartsPacketIDs { known.lastID = 0 }
        session = known
        return true
    }

    mutating func subscribe(_ filters: [String]) {
        let known = session?.filters ?? []
        session?.filters = Set(known + filters).sorted()
    }

    mutating func disconnect(at time: Int64) {
        guard isConnected else { return }
        isConnected = false
        disconnectedAt = time
        guard let inFlight = session?.inFlight else { return }
        for index in inFlight.indices { session?.inFlight[index].isDuplicate = true }
    }

    /// Deletes the session with all its messages.
    mutating func forget() {
        session = nil
        saved = nil
    }

    // MARK: Messages

    /// Returns the messages that can be sent now.
    mutating func send() -> [Delivery] {
        guard isConnected, var session, !session.queue.isEmpty else { return [] }
        let room = max(0, traits.window - session.inFlight.count)
        var sent = Array(session.queue.prefix(room))
        session.queue.removeFirst(sent.count)
        for index in sent.indices where sent[index].packetID == 0 {
            session.lastID = session.lastID == .max ? 1 : session.lastID + 1
            sent[index].packetID = session.lastID
        }
        session.inFlight += sent
        self.session = session
        return sent
    }

    mutating func acknowledge(_ packetIDs: some Sequence<UInt16>) {
        let known = Set(packetIDs)
        session?.inFlight.removeAll { known.contains($0.packetID) }
        sinceSaved += known.count
        // If it saved after each message, a crash would be harmless. If it saved too seldom, a crash would bring back
        // more messages than a gateway has marks for.
        if sinceSaved >= Self.savedEvery { save() }
    }

    private static let savedEvery = 12

    private mutating func save() {
        saved = session
        sinceSaved = 0
    }

    /// Restarts the broker after a crash. It continues with its latest state, or with `isSetBack` with the one that it
    /// saved last. It does not remember which messages it had sent, so they come without the DUP flag.
    mutating func crash(isSetBack: Bool, at time: Int64) {
        disconnect(at: time)
        if isSetBack, let saved { session = saved }
        guard var known = session else { return }
        for index in known.inFlight.indices { known.inFlight[index].isDuplicate = false }
        for index in known.queue.indices { known.queue[index].isDuplicate = false }
        session = known
        save()
    }
}
