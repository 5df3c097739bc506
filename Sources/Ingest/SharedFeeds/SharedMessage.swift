// Pure.
package import Environment
package import LogFormat
import Model

/// A hash that identifies a route from topics of a broker to devices. One gateway of those with the same route
/// processes each message.
///
/// It is made of topic filter and device id, so that a changed rule or unit does not change the owner of a topic.
package struct RouteID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    /// Its form in a ``StampStream``.
    var short: UInt32 { StampStream.route(of: rawValue) }

    package static func < (left: RouteID, right: RouteID) -> Bool { left.rawValue < right.rawValue }
}

/// Identifies the content of a message on one route: a hash of topic, payload and route, the same on every gateway.
/// Messages with the same content have the same key, and differ only in their order.
struct MessageKey: Hashable, Sendable {
    let rawValue: UInt64

    /// - Parameters:
    ///   - hash: Hash of topic and payload.
    ///   - isAcknowledged: `true` for QoS 1. It is the lowest bit of the key.
    init(hash: UInt64, route: RouteID, isAcknowledged: Bool) {
        let mixed = (hash ^ (route.rawValue &* 0x9E37_79B9_7F4A_7C15)) &* 0xC2B2_AE3D_27D4_EB4F
        rawValue = ((mixed ^ (mixed >> 29)) & ~1) | (isAcknowledged ? 1 : 0)
    }

    init(rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// The statement that a message is durable at some gateway.
struct Report: Sendable {
    let key: MessageKey
    /// When the message reached that gateway. The delay of the report makes it somewhat later.
    let arrival: MonotonicInstant
}

/// A message on one of its routes, as this gateway received it.
package struct SharedMessage: Sendable {
    package let route: RouteID
    /// Hash of the topic, the same on every gateway: each topic has one owner.
    package let topic: UInt64
    /// Size of topic and payload, for the limit of the memory.
    package let bytes: Int
    package let arrival: MonotonicInstant
    /// MQTT's packet identifier; 0 with QoS 0.
    package let messageID: UInt16
    /// The broker may have sent it before.
    package let isRedelivery: Bool
    /// The broker has sent it before, perhaps into a connection that ended before this gateway decided about it.
    let wasInFlight: Bool
    /// The broker had queued the message: others may have received it long before.
    package let isQueued: Bool
    /// `nil` if it has none.
    package let stamp: BrokerStamp?
    /// What the caller needs to process it later. A generic type would cost more than all decisions about it.
    private let payload: any Sendable
    let key: MessageKey
    /// The time since which the message may have waited in the socket, because the link did not read.
    var earliestArrival: MonotonicInstant
    /// The time since which this gateway remembers the message for another one.
    var keptAt: MonotonicInstant?

    /// - Parameter hash: Hash of topic and payload.
    package init(
        route: RouteID, topic: UInt64, hash: UInt64, bytes: Int, arrival: MonotonicInstant, messageID: UInt16,
        isRedelivery: Bool, wasInFlight: Bool = false, isQueued: Bool = false, stamp: BrokerStamp? = nil,
        payload: any Sendable
    ) {
        self.route = route
        self.topic = topic
        self.bytes = bytes
        self.arrival = arrival
        self.messageID = messageID
        self.isRedelivery = isRedelivery
        self.wasInFlight = wasInFlight || isRedelivery
        self.isQueued = isQueued
        self.stamp = stamp
        self.payload = payload
        key = MessageKey(hash: hash, route: route, isAcknowledged: messageID > 0)
        earliestArrival = arrival
    }

    package func payload<Payload>(as type: Payload.Type) -> Payload {
        guard let payload = payload as? Payload else { preconditionFailure("the payload is no \(type)") }
        return payload
    }

    package var mark: StampMark? { stamp?.mark(onRoute: route.rawValue) }

    var report: Report { Report(key: key, arrival: arrival) }
}

extension [RouteID] {
    /// The array must be ascending.
    func holds(_ route: RouteID) -> Bool {
        position(of: route).isThere
    }

    /// The routes that `other`, which must be ascending, lacks.
    func subtracting(_ other: [RouteID]) -> [RouteID] { filter { !other.holds($0) } }
}
