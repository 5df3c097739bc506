import CMosquitto
import Devices
import Environment
import MQTTSession
import Model
import Synchronization

/// The part of an ``IngestLink`` that runs on its thread: it connects, receives messages, and waits before
/// reconnecting. All members belong to this thread.
final class IngestSession: ConnectionOwner {
    let link: IngestLink
    let thread: LinkThread
    let settings: BrokerSettings
    var policy: BatchPolicy
    var classifier: MessageClassifier
    /// End of the last connection; `nil` before the first one.
    var connectionEnded: MonotonicInstant?
    var subscriptions: SubscriptionState
    var subscribedVersion = -1
    var topics = TopicCache()
    var connection: Connection?

    /// The open batch.
    var messages: [InboundMessage] = []
    var messageBytes = 0
    var acknowledgeable = 0
    var redeliveries: UInt64 = 0
    var oversize: UInt64 = 0

    var lastMessageAt = MonotonicInstant(nanoseconds: 0)
    var isSilent = false
    var lastTick = MonotonicInstant(nanoseconds: 0)
    /// When refused filters were last requested again.
    var lastResubscribeAt = MonotonicInstant(nanoseconds: 0)
    private var attempts: Attempts

    init(link: IngestLink, thread: LinkThread) {
        self.link = link
        self.thread = thread
        settings = link.settings
        policy = BatchPolicy(settings.batching)
        classifier = MessageClassifier(clientID: settings.clientID, receiveMaximum: settings.receiveMaximum)
        subscriptions = SubscriptionState(wanted: [], held: link.previousFilters)
        attempts = Attempts(settings, seed: link.seed)
    }

    func run() throws {
        defer { link.update { $0.state = .idle } }
        while !thread.isStopping {
            var connectedAt: MonotonicInstant?
            do {
                try connect()
                connectedAt = monotonicNow()
                try serve()
            } catch {
                dropBatch()
                connection = nil
                switch error {
                case .stopped: return
                case .configuration(let error):
                    link.update { $0.lastFailure = LinkFailure(.refused, error.message) }
                    throw error
                case .failure(let failure): wait(after: failure, connectedAt: connectedAt)
                }
            }
        }
    }

    private func connect() throws(LinkEnd) {
        link.update {
            $0.state = .connecting
            $0.since = monotonicNow()
        }
        link.events(.connecting(attempt: attempts.next))
        try attempts.connect(on: thread, prepare: prepare)
        link.events(.resolved(attempts.addresses))
    }

    private func prepare(_ version: MQTTVersion) throws(LinkEnd) -> Connection {
        let opened = try Connection(settings: settings, version: version, session: .persistent, will: nil)
        opened.owner = self
        connection = opened
        policy.reset()
        let now = monotonicNow()
        classifier.connecting(away: connectionEnded?.duration(to: now) ?? link.offlineDuration, now: now)
        return opened
    }

    private func wait(after failure: LinkFailure, connectedAt: MonotonicInstant?) {
        let now = monotonicNow()
        if connectedAt != nil { connectionEnded = now }
        let (failure, delay) = attempts.failed(failure, at: now, connectedAt: connectedAt)
        link.update {
            $0.state = .waiting
            $0.since = now
            $0.lastFailure = failure
            $0.failures += 1
            $0.isSilent = false
        }
        isSilent = false
        link.events(.disconnected(failure, retryIn: delay))
        thread.pause(until: now.advanced(by: delay))
    }

    /// Discards messages that were read but not acknowledged. The broker sends them again.
    private func dropBatch() {
        messages.removeAll()
        messageBytes = 0
        acknowledgeable = 0
        redeliveries = 0
        oversize = 0
        link.update { $0.waiting = 0 }
    }

    // MARK: Events of the connection

    func received(_ message: mosquitto_message, identifiers: [UInt32]) {
        let length = Int(message.payloadlen)
        let isOversize = length > Limits.payloadBytes
        let payload: [UInt8] =
            length == 0 || isOversize ? [] : Array(UnsafeRawBufferPointer(start: message.payload, count: length))
        let topic = topics.string(message.topic)
        let messageID = message.qos > 0 ? UInt16(truncatingIfNeeded: message.mid) : 0
        let arrival = monotonicNow()
        let packet = MessageClassifier.Packet(
            topic: topic, messageID: messageID, qos: UInt8(message.qos), isRetained: message.retain,
            identifiers: identifiers)
        let kind = classifier.classify(packet, now: arrival) { connection?.roundTrip ?? .zero }
        messages.append(
            InboundMessage(
                message: Message(topic: topic, payload: payload, isRetained: message.retain), messageID: messageID,
                qos: UInt8(message.qos), isRedelivery: kind.isRedelivery, isFurtherCopy: kind.isFurtherCopy,
                isQueued: kind.isQueued, hasRestartedID: kind.hasRestartedID,
                oversize: isOversize ? length : 0, arrival: arrival, wasInFlight: kind.wasInFlight))
        messageBytes += payload.count + topic.utf8.count
        if message.qos > 0 { acknowledgeable += 1 }
        if kind.isResent { redeliveries += 1 }
        if isOversize { oversize += 1 }
    }

    func logged(_ line: UnsafePointer<CChar>) {
        classifier.note(line: CString(start: line))
    }

    func subscribed(messageID: Int32, codes: [Int32]) {
        let answers = subscriptions.answered(messageID: messageID, codes: codes) { code in
            "the broker says: \(String(cString: mosquitto_reason_string(code)))"
        }
        for answer in answers {
            switch answer {
            case .subscribed(let filter, let qos):
                classifier.setRefused(filter, false)
                link.events(.subscribed(filter: filter, qos: qos))
            case .refused(let filter, let reason): refuse(filter, reason)
            }
        }
    }

    func published(messageID: Int32, code: Int32) {}

    /// Records that the messages of the batch may be durable from now on.
    func batchHandedOver() {
        for message in messages where message.qos > 0 { classifier.handedOver(messageID: message.messageID) }
    }

    func refuse(_ filter: String, _ reason: String) {
        classifier.setRefused(filter, true)
        link.update { status in
            status.refusedFilters.removeAll { $0.filter == filter }
            // The status lists a bounded number of them. The events report all.
            guard status.refusedFilters.count < 256 else { return }
            status.refusedFilters.append(RefusedFilter(filter: filter, reason: reason))
            status.refusedFilters.sort { $0.filter < $1.filter }
        }
        link.events(.refused(filter: filter, reason: reason))
    }
}

/// The bytes of a C string, without copying it.
struct CString: Sequence, IteratorProtocol {
    private var pointer: UnsafePointer<CChar>

    init(start: UnsafePointer<CChar>) {
        pointer = start
    }

    mutating func next() -> UInt8? {
        let byte = pointer.pointee
        guard byte != 0 else { return nil }
        pointer += 1
        return UInt8(bitPattern: byte)
    }
}
