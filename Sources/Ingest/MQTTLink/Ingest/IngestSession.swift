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
    var pause: ReadPause = ReadPause()
    var classifier: MessageClassifier
    /// End of the last connection; `nil` before the first one.
    var connectionEnded: MonotonicInstant?
    var subscriptions: SubscriptionState
    var subscribedVersion = -1
    var topics = TopicCache()
    var connection: Connection?

    var renewal: ConnectionRenewal
    var batch = OpenBatch()
    var owed: OwedAcknowledgements
    var verifier = StampVerifier()
    /// `true` once a message of this connection has had a genuine stamp. Wills have none.
    var hasSeenStamp = false
    /// `true` if the socket has been empty since the last message.
    var hasReadAll = true
    /// Set once the thread has noticed a stop.
    var stopDeadline: MonotonicInstant?

    var lastMessageAt = MonotonicInstant(nanoseconds: 0)
    var isSilent = false
    var lastTick = MonotonicInstant(nanoseconds: 0)
    /// Since when the library has not handled the keep-alive, and the link has not sent one itself.
    var lastKeepAlive = MonotonicInstant(nanoseconds: 0)
    /// When refused filters were last requested again.
    var lastResubscribeAt = MonotonicInstant(nanoseconds: 0)
    private var attempts: Attempts

    init(link: IngestLink, thread: LinkThread) {
        self.link = link
        self.thread = thread
        settings = link.settings
        policy = BatchPolicy(settings.batching)
        classifier = MessageClassifier(
            clientID: settings.clientID, receiveMaximum: settings.receiveMaximum, held: link.previousFilters)
        subscriptions = SubscriptionState(wanted: [], held: link.previousFilters)
        renewal = ConnectionRenewal(receiveMaximum: settings.receiveMaximum)
        owed = OwedAcknowledgements(window: settings.effectiveCommitWindow, keepAlive: settings.keepAlive)
        attempts = Attempts(settings, seed: link.seed, lastVersion: link.status.version)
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
                connection = nil
                if connectedAt != nil { connectionEnded = monotonicNow() }
                link.update { $0.state = .waiting }
                storeLastBatch()
                switch error {
                case .stopped: return
                case .configuration(let error):
                    link.update { $0.lastFailure = LinkFailure(.refused, error.message) }
                    throw error
                case .failure(let failure):
                    if connectedAt != nil, failure.code != .notDurable { subscriptions.connectionEnded() }
                    wait(after: failure, connectedAt: connectedAt)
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
        try open(isRenewal: false)
    }

    func open(isRenewal: Bool) throws(LinkEnd) {
        renewal.connecting(isRenewal: isRenewal)
        try attempts.connect(on: thread, prepare: prepare)
        link.events(.resolved(attempts.addresses))
    }

    private func prepare(_ version: MQTTVersion) throws(LinkEnd) -> Connection {
        let opened = try Connection(settings: settings, version: version, session: .persistent, will: nil)
        opened.owner = self
        connection = opened
        policy.reset()
        owed.reset()
        hasReadAll = true
        let now = monotonicNow()
        classifier.connecting(away: connectionEnded?.duration(to: now) ?? link.offlineDuration, now: now)
        return opened
    }

    private func wait(after failure: LinkFailure, connectedAt: MonotonicInstant?) {
        let now = monotonicNow()
        let (failure, delay) = attempts.failed(failure, at: now, connectedAt: connectedAt)
        link.update {
            $0.since = now
            $0.lastFailure = failure
            $0.failures += 1
            $0.isRecovering = true
            $0.isSilent = false
        }
        isSilent = false
        link.events(.disconnected(failure, retryIn: delay))
        thread.pause(until: now.advanced(by: delay))
    }

    // MARK: Events of the connection

    func received(_ message: mosquitto_message, properties: MessageProperties) {
        let length = Int(message.payloadlen)
        let isOversize = length > Limits.payloadBytes
        let payload =
            length == 0 || isOversize ? [] : Array(UnsafeRawBufferPointer(start: message.payload, count: length))
        let topic = topics.string(message.topic)
        let messageID = message.qos > 0 ? UInt16(truncatingIfNeeded: message.mid) : 0
        let arrival = monotonicNow()
        let packet = MessageClassifier.Packet(
            topic: topic, messageID: messageID, qos: UInt8(message.qos), isRetained: message.retain,
            identifiers: properties.subscriptionIdentifiers)
        if !exchange(&hasReadAll, with: false) { classifier.foundWaiting(now: arrival) }
        let kind = classifier.classify(packet, now: arrival) { connection?.roundTrip ?? .zero }
        var inbound = InboundMessage(
            Message(topic: topic, payload: payload, isRetained: message.retain), id: messageID, qos: packet.qos,
            kind: kind, oversize: isOversize ? length : 0, arrival: arrival)
        if link.gate != nil { inbound.claimedStamp = properties.stamp(of: message) }
        batch.append(inbound, isResent: kind.isResent)
        if !message.retain { renewal.received(qos: packet.qos, isQueued: kind.isQueued, wasInFlight: kind.wasInFlight) }
    }

    func logged(_ line: UnsafePointer<CChar>) {
        classifier.note(line: CString(start: line))
    }

    func subscribed(messageID: Int32, codes: [Int32]) {
        renewal.answered(messageID: messageID)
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

    func unsubscribed(messageID: Int32) {
        renewal.answered(messageID: messageID)
        subscriptions.answered(messageID: messageID)
    }

    func published(messageID: Int32, code: Int32) {}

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
