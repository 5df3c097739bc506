// Pure.
import Devices
import Environment
import GatewaySetup
package import LogFormat
package import MQTTLink
import MQTTSession
package import Model
package import SharedFeeds

/// One message on one of its routes, with all that is needed to process it later for another gateway. A class, as each
/// step of a batch passes it on.
package final class Claim: Sendable {
    /// What few claims have.
    struct Extras: Sendable {
        /// Replaces the route's decoder, for formats in which earlier messages say how to read this one.
        var decoder: (any Devices.Decoder)?
        /// The devices that have died with the Sparkplug node of a stamped message. They share its stamp.
        var deaths: [DeviceID] = []
        /// All entries that read the message, if some of them may take values from others.
        var readers: [EntryReader] = []
    }

    package let inbound: InboundMessage
    /// Its index in its batch.
    package let place: Int
    let time: MessageTime
    let route: BrokerRoute
    /// `nil` if the route takes the topic but not this message. Only its stamp is stored then, so that the numbers have
    /// no gap.
    package let device: DeviceID?
    let extras: Extras?

    init(
        _ inbound: InboundMessage, place: Int, time: MessageTime, route: BrokerRoute, device: DeviceID?,
        extras: Extras? = nil
    ) {
        self.inbound = inbound
        self.place = place
        self.time = time
        self.route = route
        self.device = device
        self.extras = extras
    }

    /// Returns the same claim, except for the arguments.
    func with(place: Int? = nil, device: DeviceID? = nil, extras: Extras? = nil) -> Claim {
        Claim(
            inbound, place: place ?? self.place, time: time, route: route, device: device ?? self.device,
            extras: extras ?? self.extras)
    }

    var readers: [EntryReader] { extras?.readers ?? [] }
    var deaths: [DeviceID] { extras?.deaths ?? [] }
    package var mark: StampMark? { inbound.stamp?.stamp.mark(onRoute: route.id.rawValue) }

    /// - Parameter isCompared: `false` saves the hashes, which only other gateways need.
    func shared(isCompared: Bool, usesStamps: Bool) -> SharedMessage {
        let message = inbound.message
        let stamp = inbound.stamp?.stamp
        return SharedMessage(
            route: route.id, topic: isCompared ? message.topic.stableHash : 0,
            hash: isCompared ? message.deliveryHash : 0,
            bytes: message.topic.utf8.count + message.payload.count, arrival: inbound.arrival,
            messageID: inbound.messageID,
            isRedelivery: inbound.isRedelivery, wasInFlight: inbound.wasInFlight,
            isQueued: usesStamps ? time.isQueued : inbound.isQueued, stamp: stamp, payload: self)
    }
}

extension SharedMessage {
    package var claim: Claim { payload(as: Claim.self) }
}
