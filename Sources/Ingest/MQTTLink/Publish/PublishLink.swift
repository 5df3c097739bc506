package import Devices
package import Environment
package import Model
import Synchronization
import Threads

/// The state of a publishing link. Counts start when the link is created.
package struct PublishStatus: Sendable {
    package internal(set) var state = LinkState.idle
    package internal(set) var version: MQTTVersion?
    package internal(set) var connects: UInt64 = 0
    package internal(set) var lastFailure: LinkFailure?
    package internal(set) var since: MonotonicInstant?
    /// Acknowledged messages, including latest values.
    package internal(set) var acknowledged: UInt64 = 0
    package internal(set) var refused: UInt64 = 0
    package internal(set) var timedOut: UInt64 = 0
    package internal(set) var queueFull: UInt64 = 0
    package internal(set) var waiting = 0
    package internal(set) var inFlight = 0
    package internal(set) var latestWaiting = 0
    /// Latest values that were replaced by a newer one before they were sent.
    package internal(set) var latestSuperseded: UInt64 = 0
    /// Latest values that were dropped because there are more than ``PublishLimits/latestTopics`` topics.
    package internal(set) var latestDropped: UInt64 = 0
    /// Events that were not sent although the link was connected, as they came too fast.
    package internal(set) var eventsSkipped: UInt64 = 0

    package init() {}
}

/// The publishing connection to one broker. It sends batches of the `mqtt` sink, which wait for the broker's
/// acknowledgement, and retained latest values, which do not. It is separate from ``IngestLink``, so that publishing
/// does not wait behind acknowledgements that the ingest link withholds.
package final class PublishLink: Sendable {
    /// A retained topic that shows if the gateway is online.
    package struct Presence: Hashable, Sendable {
        package let topic: String
        /// Published whenever the link connects.
        package let online: [UInt8]
        /// Published by the broker as last will if the connection is lost, and by the link when it is stopped.
        package let offline: [UInt8]

        /// What precedes this topic, and all others of the gateway's own at this broker.
        package let root: String
        /// `true` if all of these topics are withheld from a broker outside the local network.
        package var isLocalOnly: Bool = false

        package init(root: String = "", topic: String, online: [UInt8], offline: [UInt8]) {
            self.root = root
            self.topic = root + topic
            self.online = online
            self.offline = offline
        }
    }

    /// The arguments of ``offerLatest(topic:payload:lifetime:)``.
    package struct LatestValue: Sendable {
        let topic: String
        let payload: [UInt8]
        let lifetime: Duration?
        /// While the link is connected, no later value replaces an event.
        let isEvent: Bool

        package init(topic: String, payload: [UInt8], lifetime: Duration?, isEvent: Bool = false) {
            self.isEvent = isEvent
            self.topic = topic
            self.payload = payload
            self.lifetime = lifetime
        }
    }

    struct Shared {
        var queue: PublishQueue
        var waiters: [PublishQueue.Ticket: CheckedContinuation<PublishOutcome, Never>] = [:]
        /// The reason why nothing can be published now; `nil` while connected.
        var unavailableReason: String? = "the link has not connected yet"
        var status = PublishStatus()
        var wakeup: Wakeup?
        var settings: BrokerSettings
        var listener: Listener?
        var mustReconnect = false
        /// `nil` until the broker's name is resolved.
        var isBrokerLocal: Bool?
        var unsent: [(topic: String, payload: [UInt8], deadline: MonotonicInstant?)] = []
    }

    /// The ages of a connection at which a gateway corrects what the broker retains of its peers. Earlier it may not
    /// have found them yet. By the end, a peer that died with the broker counts as dead.
    package static let repairPeriod = Duration.seconds(15)...Duration.seconds(120)

    package let configuredPresence: Presence?
    /// The last will of a link without presence, from the number of earlier connections.
    let will: (@Sendable (UInt64) -> Message)?
    /// Makes the password of each connection, for one that expires.
    let password: (@Sendable () -> String)?
    let seed: UInt64

    let events: @Sendable (LinkEvent) -> Void
    let shared: Mutex<Shared>

    /// `settings.clientID` must differ from that of the ingest link. `seed`: for the random reconnect delays. `events`
    /// is called on the link's thread and must not block. It receives only the connecting, connected, refused and
    /// disconnected events of ``LinkEvent``.
    package init(
        settings: BrokerSettings, presence: Presence?, will: (@Sendable (UInt64) -> Message)? = nil,
        password: (@Sendable () -> String)? = nil, limits: PublishLimits = PublishLimits(), seed: UInt64,
        events: @escaping @Sendable (LinkEvent) -> Void
    ) {
        configuredPresence = presence
        self.will = will
        self.password = password
        self.seed = seed
        self.events = events
        shared = Mutex(Shared(queue: PublishQueue(limits: limits), settings: settings))
    }

    /// `nil` if the broker does not get the gateway's own topics, or may not get them yet.
    package var presence: Presence? { isWithholding ? nil : configuredPresence }

    /// `true` if the gateway's own topics need a local broker, and this one is not known to be local.
    package var isWithholding: Bool {
        configuredPresence?.isLocalOnly == true && shared.withLock { $0.isBrokerLocal != true }
    }

    /// `true` if that broker has turned out to be outside the local network.
    package var isOutside: Bool { shared.withLock { $0.isBrokerLocal == false } }

    /// See ``Presence/root``.
    package var topicRoot: String { configuredPresence?.root ?? "" }

    package var settings: BrokerSettings { shared.withLock { $0.settings } }

    /// Sets the settings of the next ``run(heartbeat:)``. Returns `true` if they differ from the current ones.
    package func replace(_ settings: BrokerSettings) -> Bool {
        shared.withLock { shared in
            defer { shared.settings = settings }
            return shared.settings != settings
        }
    }

    /// Publishes with QoS 1 and returns when the broker has acknowledged the message or the publish has failed, at the
    /// latest after the timeout in the limits. Without a connection it fails at once.
    package func publish(topic: String, payload: [UInt8], retain: Bool = false) async -> PublishOutcome {
        let ticket = shared.withLock { $0.queue.makeTicket() }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                let refusal = shared.withLock { shared -> PublishOutcome? in
                    if Task.isCancelled { return .cancelled }
                    if let absence = shared.unavailableReason { return .disconnected(absence) }
                    guard
                        shared.queue.add(ticket, topic: topic, payload: payload, retain: retain)
                    else {
                        shared.status.queueFull += 1
                        return .queueFull
                    }
                    shared.waiters[ticket] = waiter
                    return nil
                }
                if let refusal { waiter.resume(returning: refusal) } else { wake() }
            }
        } onCancel: {
            answer([ticket], .cancelled) { queue in _ = queue.answered(ticket) }
        }
    }

    /// Queues a retained value for QoS 1. A newer value of the same topic replaces one that is still queued. Values are
    /// kept while there is no connection. Can be called on any thread and does not block.
    ///
    /// - Parameter lifetime: If the value is not sent within it, its topic is among ``takeOverdueTopics()`` instead.
    package func offerLatest(topic: String, payload: [UInt8], lifetime: Duration? = nil) {
        offerLatest([LatestValue(topic: topic, payload: payload, lifetime: lifetime)])
    }

    /// Queues several retained values, and wakes the link only once for them.
    package func offerLatest(_ values: [LatestValue]) {
        let now = monotonicNow()
        let hasRoom = shared.withLock { shared in
            for value in values {
                let expiry = value.lifetime.map { now.advanced(by: $0) }
                if value.isEvent, shared.unavailableReason == nil {
                    shared.queue.append(event: value.payload, topic: value.topic, expiry: expiry)
                } else {
                    shared.queue.offer(topic: value.topic, payload: value.payload, expiry: expiry)
                }
            }
            return shared.queue.inFlightCount < shared.queue.limits.window
        }
        // Otherwise the next acknowledgement wakes the link.
        if hasRoom { wake() }
    }

    /// The topics whose values were not sent in time. Each is returned once.
    package func takeOverdueTopics() -> Set<String> { shared.withLock { $0.queue.takeOverdue() } }

    /// Ends the present connection as a stop does, and connects again at once.
    package func reconnect() {
        shared.withLock { $0.mustReconnect = true }
        wake()
    }

    /// `nil` without a connection.
    package var connectionAge: Duration? {
        shared.withLock { $0.status.state == .connected ? $0.status.since?.duration(to: monotonicNow()) : nil }
    }

    package var status: PublishStatus {
        shared.withLock { shared in
            var status = shared.status
            status.waiting = shared.queue.waitingCount
            status.inFlight = shared.queue.inFlightCount
            status.latestWaiting = shared.queue.latestCount
            status.latestSuperseded = shared.queue.superseded
            status.latestDropped = shared.queue.droppedLatest
            status.eventsSkipped = shared.queue.skippedEvents
            return status
        }
    }

    /// Keeps the link connected until the task is cancelled. Then it publishes the offline presence, disconnects, and
    /// returns within a second. Throws the same errors as ``IngestLink/run(heartbeat:)``. Can be called again after it
    /// returned.
    package func run(heartbeat: @escaping @Sendable () -> Void) async throws {
        let settings = settings
        try settings.validate()
        try await LinkThread.run(name: "mqtt-\(settings.name)-pub", heartbeat: heartbeat) { thread in
            self.shared.withLock { $0.wakeup = thread.wakeup }
            try PublishSession(link: self, thread: thread).run()
        }
    }

    func wake() {
        shared.withLock { $0.wakeup }?.signal()
    }

    /// Resumes the callers with these tickets, after `change` has closed the tickets in the queue.
    func answer(
        _ tickets: [PublishQueue.Ticket], _ outcome: PublishOutcome,
        closing change: (inout PublishQueue) -> Void = { _ in }
    ) {
        let waiters = shared.withLock { shared in
            change(&shared.queue)
            return tickets.compactMap { shared.waiters.removeValue(forKey: $0) }
        }
        for waiter in waiters { waiter.resume(returning: outcome) }
    }
}
