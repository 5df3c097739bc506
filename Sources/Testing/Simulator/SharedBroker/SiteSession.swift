import Devices
import LogFormat

/// A message of a sensor to the broker that all gateways read.
struct SiteMessage {
    let topic: String
    /// Stands for the payload. Messages with the same topic and payload have the same number.
    let content: Int
    let qos: UInt8
    let publishedAt: Int64
    var stamp: BrokerStamp?
}

/// The session of one gateway at the broker that all gateways read. It behaves as mosquitto does: QoS 1 has a window of
/// unacknowledged messages, which QoS 0 overtakes, and QoS 0 is queued for an absent client only if that is configured.
struct SiteSession {
    struct Delivery {
        /// Index in ``SharedSite/messages``.
        let message: Int
        let qos: UInt8
        var packetID: UInt16 = 0
        var isDuplicate = false
    }

    static let window = 20

    private(set) var isPresent = false
    private(set) var isConnected = false
    var filters: [TopicFilter] = []
    private var inFlight: [Delivery] = []
    private var queue: [Delivery] = []
    private var lastID: UInt16 = 0

    var isEmpty: Bool { inFlight.isEmpty && queue.isEmpty }

    var messages: [Int] { (inFlight + queue).map(\.message) }

    var queued: Int { queue.count }

    /// Returns `false` if the session does not get the message.
    mutating func publish(_ message: SiteMessage, number: Int, queuesQoS0: Bool) -> Bool {
        guard filters.contains(where: { $0.match(message.topic) != nil }), isConnected || message.qos > 0 || queuesQoS0
        else { return false }
        queue.append(Delivery(message: number, qos: message.qos))
        return true
    }

    mutating func connect() {
        isPresent = true
        isConnected = true
        for index in inFlight.indices { inFlight[index].isDuplicate = true }
        queue = inFlight + queue
        inFlight = []
    }

    mutating func disconnect() { isConnected = false }

    /// Returns the messages that can be sent now.
    mutating func send() -> [Delivery] {
        guard isConnected else { return [] }
        var sent: [Delivery] = []
        var held: [Delivery] = []
        for var delivery in queue {
            if delivery.qos > 0 {
                guard inFlight.count < Self.window else {
                    held.append(delivery)
                    continue
                }
                if delivery.packetID == 0 {
                    lastID = lastID == .max ? 1 : lastID + 1
                    delivery.packetID = lastID
                }
                inFlight.append(delivery)
            }
            sent.append(delivery)
        }
        queue = held
        return sent
    }

    mutating func acknowledge(_ packetIDs: [UInt16]) { inFlight.removeAll { packetIDs.contains($0.packetID) } }
}
