package import MQTTLink
package import Model
import Synchronization
package import Uploads

/// Publishes batches, and finds out if they are too large for the broker.
package final class BatchPublisher: Sendable {
    private struct State {
        var finder = SizeLimitFinder()
        /// Larger messages are not tried until then, as each would cost connections.
        var learned: (bytes: Int, until: ContinuousClock.Instant)?
        /// The last batch, if it waits for an absent subscriber at the virtual IP. The broker queues it only once, so
        /// repeating it shows whether that subscriber is back.
        var queued: (topic: String, payload: [UInt8])?
    }

    /// A poor link may have ended those connections, or the broker may get another limit.
    private static let memory = Duration.seconds(6 * 3600)
    /// Of MQTT and TLS, in each direction.
    private static let headerBytes = 30

    private let link: PublishLink
    private let limit: ByteCount?
    private let needsSubscriber: Bool
    private let meter: TrafficMeter
    private let state = Mutex(State())

    package init(_ link: PublishLink, limit: ByteCount?, needsSubscriber: Bool, meter: TrafficMeter) {
        self.link = link
        self.limit = limit
        self.needsSubscriber = needsSubscriber
        self.meter = meter
    }

    package func publish(_ payload: [UInt8], to topic: String) async -> SendOutcome {
        // A session does not move with the virtual IP, so the ring is the safer place to wait.
        let deferred = SendOutcome.deferred(reason: "waiting for the subscriber of \(topic), which is not connected")
        if let queued = state.withLock(\.queued) {
            let outcome = await attempt(queued.payload, to: queued.topic)
            if outcome == .onlyQueued { return deferred }
            state.withLock { $0.queued = nil }
            if outcome == .acknowledged, queued == (topic, payload) { return .accepted }
        }
        let outcome = await attempt(payload, to: topic)
        guard outcome == .onlyQueued, link.settings.isAtVirtualIP else {
            return outcome.outcome(of: topic, needsSubscriber: needsSubscriber)
        }
        state.withLock { $0.queued = (topic, payload) }
        return deferred
    }

    package func attempt(_ payload: [UInt8], to topic: String) async -> PublishOutcome {
        if let limit, payload.count > limit.rawValue {
            return .tooLarge("\(payload.count) bytes are more than the limit of \(limit)")
        }
        if let learned = state.withLock(\.learned), payload.count > learned.bytes, ContinuousClock.now < learned.until {
            return .tooLarge("the broker closes the connection for messages of more than \(learned.bytes) bytes")
        }
        let before = link.status
        let outcome = await link.publish(topic: topic, payload: payload, needsSubscriber: needsSubscriber)
        guard before.state == .connected else { return explained(outcome) }
        meter.add(sent: payload.count + topic.utf8.count + Self.headerBytes, received: Self.headerBytes)
        let result = state.withLock { state -> PublishOutcome in
            switch outcome {
            case .acknowledged, .noSubscriber, .onlyQueued: state.finder.acknowledged(bytes: payload.count)
            case .disconnected:
                guard let limit = state.finder.closed(connection: before.connects, underMessageOf: payload.count) else {
                    break
                }
                state.learned = (limit, .now + Self.memory)
                return .tooLarge("the broker closes the connection for a message of \(payload.count) bytes")
            default: break
            }
            return outcome
        }
        return explained(result)
    }

    /// The link takes connections that end soon for a sign of a second client with its id.
    func explained(_ outcome: PublishOutcome) -> PublishOutcome {
        guard case .disconnected = outcome, link.status.lastFailure?.code == .takenOver,
            state.withLock(\.finder.isFailing)
        else { return outcome }
        return .disconnected(
            "the broker closes the connection after each batch; check its limits of size and quota, its ACL, "
                + "and that no other client has this client id"
        )
    }
}
