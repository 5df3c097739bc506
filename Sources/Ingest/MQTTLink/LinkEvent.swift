package import Devices
package import Environment
import LogFormat
package import MQTTSession
package import Model

/// One message from the broker.
package struct InboundMessage: Sendable {
    /// The payload is empty if ``oversize`` is not 0.
    package let message: Message
    /// MQTT's packet identifier, which identifies the message within its session until it is acknowledged; 0 with QoS
    /// 0.
    package let messageID: UInt16
    package let qos: UInt8
    /// The broker has, or may have, sent it before with this id: compare it with the stored messages.
    package let isRedelivery: Bool
    /// It arrived before for another subscription. Only acknowledge it.
    package var isFurtherCopy: Bool
    /// The broker queued it while the gateway was offline, or sends it again with another id.
    package let isQueued: Bool
    /// Message ids began again on this connection, so an equal id says little.
    package let hasRestartedID: Bool
    /// Size of a payload over ``Limits/payloadBytes``, else 0. Reject and count such a message. It is acknowledged like
    /// the others, or the broker would send it again and again.
    package let oversize: Int
    /// When the message was read. Its batch is delivered up to a commit window later.
    package let arrival: MonotonicInstant
    /// The broker has, or may have, sent it on an earlier connection, even if it was not delivered from there.
    package var wasInFlight = false
    private var stamping: Stamping = .none

    private enum Stamping: Sendable {
        case none
        case claimed(ClaimedStamp)
        case verified(ReceivedStamp)
    }

    /// `nil` unless the broker's plugin has stamped it, and for a retained message.
    package var stamp: ReceivedStamp? { message.isRetained ? nil : verifiedStamp }

    /// The stamp that a retained message got when it was published. It only dates the value.
    package var retainedStamp: ReceivedStamp? { message.isRetained ? verifiedStamp : nil }

    /// Setting it replaces the ``claimedStamp``.
    package var verifiedStamp: ReceivedStamp? {
        get { if case .verified(let stamp) = stamping { stamp } else { nil } }
        set { stamping = newValue.map(Stamping.verified) ?? .none }
    }

    var claimedStamp: ClaimedStamp? {
        get { if case .claimed(let stamp) = stamping { stamp } else { nil } }
        set { stamping = newValue.map(Stamping.claimed) ?? .none }
    }

    package init(
        _ message: Message, id: UInt16, qos: UInt8, kind: MessageClassifier.Kind, oversize: Int = 0,
        arrival: MonotonicInstant
    ) {
        self.message = message
        self.qos = qos
        self.oversize = oversize
        self.arrival = arrival
        messageID = id
        isRedelivery = kind.isRedelivery
        isFurtherCopy = kind.isFurtherCopy
        isQueued = kind.isQueued
        hasRestartedID = kind.hasRestartedID
        wasInFlight = kind.wasInFlight
    }
}

/// Whether the messages of a link have stamps.
package enum StampSupport: Hashable, Sendable {
    /// No message has arrived yet.
    case unknown
    case absent
    case verified
    /// They have stamps, but the link cannot read the notice of the plugin.
    case unverified
    /// The connection uses MQTT 3.1.1, which has no place for them.
    case oldProtocol
}

/// Messages that are committed and then acknowledged together, in the order of arrival.
package struct LinkBatch: Sendable {
    package let messages: [InboundMessage]
    package let reason: CloseReason

    package init(messages: [InboundMessage], reason: CloseReason) {
        self.messages = messages
        self.reason = reason
    }
}

/// Events of a link. Handlers run on the link's thread and must not block.
package enum LinkEvent: Hashable, Sendable {
    case connecting(attempt: Int)
    /// The IP addresses of the broker's host. A link that receives messages reports them before each
    /// ``connected(sessionPresent:version:)``.
    case resolved([String])
    /// Without a session, the broker restarts the message ids, and stored marks of earlier messages do not apply.
    case connected(sessionPresent: Bool, version: MQTTVersion)
    /// A new connection has taken over the session without a gap; see `ConnectionRenewal`.
    case renewed
    case disconnected(LinkFailure, retryIn: Duration)
    /// The broker keeps the session and its queued messages for a shorter time than requested.
    case sessionShortened(Duration)
    /// Reported when it changes, before the messages that it concerns are delivered.
    case stamps(StampSupport)
    /// The plugin says that the broker has lost messages before its start. It says so again on each connection.
    case queueLost(since: UnixTime)
    case subscribed(filter: String, qos: Int)
    case refused(filter: String, reason: String)
    /// The broker has answered all requests of a connection, or of a later change, and has granted these filters.
    case subscriptionsAnswered(granted: [String])
    /// Connected, but without a message for this long. Reported once per silence.
    case silent(Duration)
    /// The first message after ``silent(_:)``.
    case silenceEnded
    /// The broker gets none of the gateway's own topics. See ``PublishLink/Presence/isLocalOnly``.
    case outsideLocalNetwork
    /// A batch was acknowledged. `window`: time from its first message to the acknowledgement; `commit`: the part of it
    /// that was needed to make the batch durable.
    case batch(count: Int, reason: CloseReason, window: Duration, commit: Duration)
}

package enum LinkState: String, Hashable, Sendable {
    case idle, connecting, connected, waiting
}

/// The state of a link. Counts start when the link is created.
package struct LinkStatus: Sendable {
    package internal(set) var state = LinkState.idle
    package internal(set) var since: MonotonicInstant?
    package internal(set) var version: MQTTVersion?
    package internal(set) var isSessionPresent = false
    package internal(set) var stamps = StampSupport.unknown
    /// Successful connections.
    package internal(set) var connects: UInt64 = 0
    /// Failed attempts and lost connections.
    package internal(set) var failures: UInt64 = 0
    package internal(set) var lastFailure: LinkFailure?
    /// `true` from a failure until the next connection, also while an attempt is under way.
    package internal(set) var isRecovering = false
    /// Messages that were delivered and are durable.
    package internal(set) var messages: UInt64 = 0
    package internal(set) var bytes: UInt64 = 0
    package internal(set) var redeliveries: UInt64 = 0
    package internal(set) var oversize: UInt64 = 0
    package internal(set) var batches: UInt64 = 0
    /// Batches that could not be made durable. The broker keeps their messages.
    package internal(set) var abandonedBatches: UInt64 = 0
    /// Messages in a batch that is still open or being committed.
    package internal(set) var waiting = 0
    /// Observed limit of unacknowledged messages of the broker, if it has one.
    package internal(set) var inFlightLimit: Int?
    package internal(set) var lastMessageAt: MonotonicInstant?
    package internal(set) var isSilent = false
    /// How long the broker keeps the session, if this is shorter than requested (MQTT 5).
    package internal(set) var grantedExpiry: Duration?
    /// The subscribed filters.
    package internal(set) var filters: [String] = []
    /// Filters that the broker refused on the current or last connection, sorted.
    package internal(set) var refusedFilters: [RefusedFilter] = []

    package init() {}
}

package struct RefusedFilter: Hashable, Sendable {
    package let filter: String
    package let reason: String
}
