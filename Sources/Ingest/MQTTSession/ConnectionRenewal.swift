// Pure.
package import Environment

/// Decides when a working connection is replaced by a new one, so that the broker sends the rest of its queue.
///
/// mosquitto 2.0 counts each queued QoS 0 message against the client's window of unacknowledged messages, and never
/// refunds it (`db__message_dequeue_first`). After such a backlog it holds back some or all messages with QoS 1 until
/// the client connects again. A client cannot see this, so it reconnects after each backlog that may have had QoS 0.
///
/// A broker discards the QoS 0 messages that it has not yet written to a connection that ends. Therefore the link first
/// sends a *barrier*: a request without an effect, whose answer follows all those messages.
package struct ConnectionRenewal: Sendable {
    package enum Action: Hashable, Sendable {
        case sendBarrier
        case renew
    }

    private enum State {
        /// The broker has answered no request yet, so its messages come from the queue.
        case receivingBacklog(messages: Int)
        /// The backlog may have filled the window. That does no harm unless a device sends with QoS 0.
        case awaitingQoS0
        case needsBarrier
        /// `isLast` becomes `false` if more of the queue may follow the answer.
        case awaitingBarrier(messageID: Int32, sentAt: MonotonicInstant, isLast: Bool)
        case due
        case unneeded
    }

    /// Half of mosquitto's default window.
    private static let largeBacklog = 10
    /// Renewals in a row. Each releases a part of a mixed queue, but fast live messages look like a backlog too.
    package static let renewalLimit = 16
    /// Barriers that are repeated only because of acknowledgements. A busy link may never be without them.
    private static let repetitionLimit = 8
    /// mosquitto also drops answers while too many packets wait for a client.
    private static let barrierTimeout = Duration.seconds(10)

    private let backlogThreshold: Int
    private var state = State.unneeded
    private var renewals = 0
    private var repetitions = 0
    /// `true` once a message with QoS 0 has arrived on any connection.
    package private(set) var hasSeenQoS0 = false

    package init(receiveMaximum: Int) { backlogThreshold = min(Self.largeBacklog, receiveMaximum) }

    /// Call this before the broker has answered, as the first messages may arrive together with the answer over TLS.
    package mutating func connecting(isRenewal: Bool) {
        renewals = isRenewal ? renewals + 1 : 0
        repetitions = 0
        state = renewals < Self.renewalLimit ? .receivingBacklog(messages: 0) : .unneeded
    }

    package mutating func connected(sessionPresent: Bool) {
        if !sessionPresent { state = .unneeded }
    }

    /// Records a message that is not retained.
    package mutating func received(qos: UInt8, isQueued: Bool, wasInFlight: Bool) {
        if qos == 0 { hasSeenQoS0 = true }
        switch state {
        case .receivingBacklog(let messages):
            // The renewal itself has left these unacknowledged.
            if renewals > 0, wasInFlight { return }
            if renewals == 0, qos == 0 {
                // One message fills the window of a broker with `max_inflight_messages 1`.
                state = .needsBarrier
            } else if messages + 1 < backlogThreshold {
                state = .receivingBacklog(messages: messages + 1)
            } else {
                state = hasSeenQoS0 ? .needsBarrier : .awaitingQoS0
            }
        case .awaitingQoS0 where qos == 0: state = .needsBarrier
        case .awaitingBarrier(let messageID, let sentAt, _) where qos > 0 && isQueued:
            state = .awaitingBarrier(messageID: messageID, sentAt: sentAt, isLast: false)
        default: break
        }
    }

    /// Records acknowledgements, for which the broker may send more of its queue.
    package mutating func acknowledged() {
        guard case .awaitingBarrier(let messageID, let sentAt, true) = state, repetitions < Self.repetitionLimit
        else { return }
        repetitions += 1
        state = .awaitingBarrier(messageID: messageID, sentAt: sentAt, isLast: false)
    }

    package mutating func sentBarrier(messageID: Int32, now: MonotonicInstant) {
        state = .awaitingBarrier(messageID: messageID, sentAt: now, isLast: true)
    }

    /// Records a SUBACK or an UNSUBACK.
    package mutating func answered(messageID: Int32) {
        switch state {
        case .receivingBacklog: state = .unneeded
        case .awaitingBarrier(messageID, _, let isLast): state = isLast ? .due : .needsBarrier
        default: break
        }
    }

    package func action(now: MonotonicInstant) -> Action? {
        switch state {
        case .needsBarrier: .sendBarrier
        case .awaitingBarrier(_, let sentAt, _) where sentAt.duration(to: now) >= Self.barrierTimeout: .sendBarrier
        case .due: .renew
        default: nil
        }
    }
}
