import CCovey
import CMosquitto
import Devices
import Environment
import Glibc
import Model
import Posix
import Synchronization
import Threads
import Uploads

/// The part of a ``PublishLink`` that runs on its thread. All members belong to this thread.
final class PublishSession: ConnectionOwner {
    /// After so many messages the link pauses. Otherwise a near broker would wake it with each acknowledgement.
    private static let burstSize: Int = 16
    private static let burstPause: Duration = .milliseconds(1)

    private let link: PublishLink
    private let thread: LinkThread
    private let settings: BrokerSettings
    private var connection: Connection?
    private var attempts: Attempts
    /// `false` if the broker does not support retained messages. Such brokers refuse a connection with a retained will.
    private var mayRetain = true
    private var lastTick = MonotonicInstant(nanoseconds: 0)
    /// Id of the offline message whose acknowledgement a stop waits for.
    private var offlineMessageID: Int32?
    /// `true` if the broker has another presence than `online`.
    private var isPresenceDue = false
    private var will: Connection.Will?
    /// Of the oldest message without an acknowledgement.
    private var awaited: (number: UInt64, since: MonotonicInstant, watch: ProgressWatch)?
    private let listener: PublishLink.Listener?
    /// The filters that the broker has not answered yet, by packet id.
    private var subscribing: [Int32: String] = [:]

    init(link: PublishLink, thread: LinkThread) {
        self.link = link
        self.thread = thread
        settings = link.settings
        listener = link.shared.withLock { $0.listener }
        attempts = Attempts(settings, seed: link.seed, lastVersion: link.status.version)
    }

    func run() throws {
        defer { setDisconnected("the link has been stopped") { $0.state = .idle } }
        while !thread.isStopping {
            var connectedAt: MonotonicInstant?
            do {
                try connect()
                connectedAt = monotonicNow()
                try serve()
                connection = nil
                setDisconnected("the link reconnects") { $0.state = .connecting }
            } catch {
                connection = nil
                switch error {
                case .stopped: return
                case .configuration(let error): throw error
                case .failure(let failure): wait(after: failure, connectedAt: connectedAt)
                }
            }
        }
    }

    private func connect() throws(LinkEnd) {
        link.shared.withLock {
            $0.status.state = .connecting
            $0.status.since = monotonicNow()
        }
        link.events(.connecting(attempt: attempts.next))
        do {
            try attempts.connect(on: thread, resolved: locateBroker, prepare: prepare)
        } catch {
            guard case .failure(let failure) = error, failure.code == .retain, mayRetain else { throw error }
            mayRetain = false
            try attempts.connect(on: thread, resolved: locateBroker, prepare: prepare)
        }
        connection?.listenToLog(false)
    }

    /// A name may lead elsewhere at each connection, and at a boot nowhere. So the configuration cannot decide this.
    private func locateBroker(at addresses: [String]) {
        guard link.configuredPresence?.isLocalOnly == true else { return }
        // Linux connects an unspecified address to this machine.
        let isLocal = addresses.contains {
            privateAddress(of: $0) != nil || LocalNetwork.isOwn($0) || ["0.0.0.0", "::"].contains($0)
        }
        let wasLocal = link.shared.withLock { shared in
            if !isLocal, shared.isBrokerLocal == true { shared.queue.discardRetainedValues() }
            return exchange(&shared.isBrokerLocal, with: isLocal)
        }
        if !isLocal, wasLocal != false { link.events(.outsideLocalNetwork) }
    }

    private func prepare(_ version: MQTTVersion) throws(LinkEnd) -> Connection {
        will = link.presence.map { Connection.Will(topic: $0.topic, payload: $0.offline, isRetained: mayRetain) }
        if let message = link.will?(link.status.connects) {
            will = Connection.Will(topic: message.topic, payload: message.payload, isRetained: message.isRetained)
        }
        let opened = try Connection(
            settings: settings, version: version, session: .clean, will: will, password: link.password?())
        opened.owner = self
        connection = opened
        return opened
    }

    /// Runs from the accepted connection to its end. It returns only for ``PublishLink/reconnect()``.
    private func serve() throws(LinkEnd) {
        guard let connection else { throw .failure(LinkFailure(.lost, "there is no connection")) }
        subscribe(connection)
        publishPresence(connection)
        // A peer that cannot reach this gateway may declare it offline. Cloud services would close the connection for
        // a subscription that their policy lacks.
        if let presence = link.presence, attempts.isLocal {
            _ = connection.subscribe(presence.topic, qos: 0, keepsRetainFlag: false)
        }
        link.shared.withLock {
            $0.unavailableReason = nil
            $0.mustReconnect = false
            $0.status.state = .connected
            $0.status.since = monotonicNow()
            $0.status.version = connection.version
            $0.status.connects += 1
        }
        link.events(
            .connected(sessionPresent: connection.connectAck?.isSessionPresent ?? false, version: connection.version))
        while true {
            thread.recordHeartbeat()
            if thread.isStopping || link.shared.withLock({ exchange(&$0.mustReconnect, with: false) }) {
                finish(connection)
                guard thread.isStopping else { return }
                throw .stopped
            }
            if isPresenceDue { publishPresence(connection) }
            let queued = pump(connection)
            if connection.wantsWrite { try connection.write(joiningPackets: queued > 1) }
            if queued >= Self.burstSize {
                _ = thread.wait(
                    socket: -1, read: false, write: false, until: monotonicNow().advanced(by: Self.burstPause))
                continue
            }
            let tickedAt = lastTick
            try turn(connection, until: monotonicNow().advanced(by: .seconds(1)))
            if lastTick != tickedAt { try checkProgress(connection) }
        }
    }

    private func publishPresence(_ connection: Connection) {
        isPresenceDue = false
        guard let presence = link.presence else { return }
        _ = connection.publish(topic: presence.topic, payload: presence.online, retain: true)
    }

    private func turn(_ connection: Connection, until deadline: MonotonicInstant) throws(LinkEnd) {
        let ready = thread.wait(
            socket: connection.socket, read: true, write: connection.wantsWrite, until: deadline)
        if ready.isReadable || ready.isBroken { try connection.read() }
        let now = monotonicNow()
        guard lastTick.duration(to: now) >= .milliseconds(500) else { return }
        lastTick = now
        try connection.tick()
    }

    private func subscribe(_ connection: Connection) {
        guard let listener else { return }
        subscribing = [:]
        for filter in listener.filters + (link.isWithholding ? [] : listener.ownFilters + listener.orderFilters) {
            let keepsRetainFlag = listener.orderFilters.contains(filter)
            switch connection.subscribe(filter, qos: listener.qos, keepsRetainFlag: keepsRetainFlag) {
            case .success(let messageID): subscribing[messageID] = filter
            case .failure(let failure): link.events(.refused(filter: filter, reason: failure.message))
            }
        }
    }

    /// Passes queued messages to the library while the window has room. Returns how many of them have QoS 1.
    private func pump(_ connection: Connection) -> Int {
        for (topic, payload, deadline) in link.shared.withLock({ exchange(&$0.unsent, with: []) }) {
            let lifetime = deadline.map { monotonicNow().duration(to: $0) }
            if let lifetime, lifetime <= .zero { continue }
            if !connection.publishAtMostOnce(topic: topic, payload: payload, lifetime: lifetime) {
                link.shared.withLock { $0.status.refused += 1 }
            }
        }
        var count = 0
        let now = monotonicNow()
        while let item = link.shared.withLock({ $0.queue.next(now: now) }) {
            count += 1
            switch connection.publish(topic: item.topic, payload: item.payload, retain: item.retain) {
            case .success(let messageID): link.shared.withLock { $0.queue.sent(item, messageID: messageID) }
            case .failure(let failure):
                link.shared.withLock { $0.status.refused += 1 }
                guard let ticket = item.ticket else { continue }
                let outcome = failure.code == .tooLarge ? PublishOutcome.tooLarge : PublishOutcome.refused
                link.answer([ticket], outcome(failure.message)) { queue in _ = queue.answered(ticket) }
            }
        }
        return count
    }

    /// Ends a connection that carries nothing any more. With a long keep-alive it would seem open for many minutes.
    private func checkProgress(_ connection: Connection) throws(LinkEnd) {
        let now = monotonicNow()
        let (oldest, timeout) = link.shared.withLock { ($0.queue.oldestInFlight, $0.queue.limits.timeout) }
        guard let oldest else { return }
        var current =
            awaited.flatMap { $0.number == oldest.number ? $0 : nil } ?? (
                number: oldest.number, since: now, watch: ProgressWatch(timeout)
            )
        let bytes = oldest.hasArrived ? nil : covey_socket_progress(connection.socket)
        let isOver = current.watch.isOver(after: current.since.duration(to: now), bytes: bytes)
        awaited = current
        guard isOver else { return }
        let failure = LinkFailure(.timeout, "no acknowledgement came within \(timeout.patience.text)")
        let tickets = link.shared.withLock { shared in
            shared.unavailableReason = failure.message
            let tickets = shared.queue.disconnected()
            shared.status.timedOut += UInt64(tickets.count)
            return tickets
        }
        link.answer(tickets, .timedOut)
        covey_discard_on_close(connection.socket)
        throw .failure(failure)
    }

    private func wait(after failure: LinkFailure, connectedAt: MonotonicInstant?) {
        let now = monotonicNow()
        let (failure, delay) = attempts.failed(failure, at: now, connectedAt: connectedAt)
        setDisconnected(failure.message) {
            $0.state = .waiting
            $0.since = now
            $0.lastFailure = failure
        }
        link.events(.disconnected(failure, retryIn: delay))
        thread.pause(until: now.advanced(by: delay))
    }

    private func setDisconnected(_ reason: String, _ change: (inout PublishStatus) -> Void) {
        let tickets = link.shared.withLock { shared -> [PublishQueue.Ticket]? in
            // If this thread was abandoned during a stop, a newer run may already be connected.
            guard shared.wakeup === thread.wakeup else { return nil }
            shared.unavailableReason = reason
            shared.unsent = []
            change(&shared.status)
            return shared.queue.disconnected()
        }
        guard let tickets else { return }
        link.answer(tickets, .disconnected(reason))
        listener?.notReadyReason(reason)
    }

    /// Publishes the offline presence before a regular disconnect, because the broker then discards the last will.
    private func finish(_ connection: Connection) {
        do {
            let deadline = monotonicNow().advanced(by: .milliseconds(600))
            if let will {
                let sent = connection.publish(topic: will.topic, payload: will.payload, retain: will.isRetained)
                if case .success(let messageID) = sent { offlineMessageID = messageID }
            }
            while offlineMessageID != nil, monotonicNow() < deadline {
                if connection.wantsWrite { try connection.write() }
                try turn(connection, until: deadline)
            }
            // The kernel would go on sending old values and commands after the close, and deliver them when the cable
            // returns.
            if offlineMessageID != nil { covey_discard_on_close(connection.socket) }
            connection.sendDisconnect()
            try connection.write()
        } catch {}
        offlineMessageID = nil
    }

    // MARK: Events of the connection

    func received(_ message: mosquitto_message, properties: MessageProperties) {
        let topic = String(cString: message.topic)
        let payload = UnsafeRawBufferPointer(start: message.payload, count: Int(message.payloadlen))
        if let presence = link.presence, topic == presence.topic, !message.retain,
            payload.elementsEqual(presence.offline)
        {
            isPresenceDue = true
        }
        guard let listener else { return }
        // One byte beyond the limit shows that the payload is too long.
        listener.message(
            Message(topic: topic, payload: Array(payload.prefix(listener.payloadBytes + 1)), isRetained: message.retain)
        )
    }

    func logged(_ line: UnsafePointer<CChar>) {}

    func subscribed(messageID: Int32, codes: [Int32]) {
        guard let filter = subscribing.removeValue(forKey: messageID) else { return }
        if let code = codes.first, code >= 128 {
            link.events(.refused(filter: filter, reason: String(cString: mosquitto_reason_string(code))))
        }
        if subscribing.isEmpty { listener?.notReadyReason(nil) }
    }

    func unsubscribed(messageID: Int32) {}

    func published(messageID: Int32, code: Int32) {
        if messageID == offlineMessageID { offlineMessageID = nil }
        let isAccepted = code < 128
        let ticket = link.shared.withLock { shared in
            if shared.queue.topic(ofMessage: messageID)?.hasPrefix(PublishLink.questionPrefix) != true {
                if isAccepted { shared.status.acknowledged += 1 } else { shared.status.refused += 1 }
            }
            return shared.queue.acknowledged(messageID: messageID)
        }
        guard let ticket else { return }
        link.answer([ticket], Self.outcome(code))
    }

    private static func outcome(_ code: Int32) -> PublishOutcome {
        let text = "the broker says: \(String(cString: mosquitto_reason_string(code)))"
        return switch UInt32(bitPattern: code) {
        case MQTT_RC_NO_MATCHING_SUBSCRIBERS.rawValue: .noSubscriber
        case ..<128: .acknowledged
        case MQTT_RC_PACKET_TOO_LARGE.rawValue: .tooLarge(text)
        case MQTT_RC_PAYLOAD_FORMAT_INVALID.rawValue: .invalid(text)
        case MQTT_RC_QUOTA_EXCEEDED.rawValue: .overQuota(text)
        default: .refused(text)
        }
    }
}
