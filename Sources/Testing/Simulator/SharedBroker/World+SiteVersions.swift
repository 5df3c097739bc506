import GatewaySetup
import LogFormat
import Model
import SharedFeeds

/// Changes between a gateway's ``SharedBroker`` and the cluster: legacy gateways, and planted bugs.
///
/// A legacy gateway runs the same code, without the fields that it neither sends nor understands. So it takes all its
/// peers for legacy gateways, and acts as one.
extension World {
    func isLegacy(_ gateway: SimulatedGateway) -> Bool { version(of: gateway.index) == .first }

    func sharedRoute(_ route: BrokerRoute) -> SharedRoute {
        let fingerprint = route.shared.fingerprint
        return has(.ownerByDecoder) ? SharedRoute(id: fingerprint, fingerprint: fingerprint) : route.shared
    }

    /// What a gateway with the planted bug reads from its ring.
    func tamper(_ saved: StampUpdate) -> StampUpdate {
        var read = has(.forgottenStamps) ? StampUpdate() : saved
        if has(.forgottenSession) { read.losses = nil }
        return read
    }

    /// `nil` if the gateway's version has no such directive.
    func asSent(
        _ directive: SharedBrokerDirective<SiteLink.Claim>, by gateway: SimulatedGateway
    ) -> SharedBrokerDirective<SiteLink.Claim>? {
        guard isLegacy(gateway), let id = gateway.process?.site?.broker.id else { return directive }
        switch directive {
        case .publish(let key, let pages):
            return key == id.rawValue ? .publish(key: key, pages: pages.map(Self.legacy(page:))) : nil
        case .send(let bytes, let node): return .send(Self.legacy(message: bytes), to: node)
        case .process, .save, .sessionLost: return directive
        }
    }

    /// The event as the gateway understands it; `nil` if it is lost.
    func tamper(_ event: SharedBrokerEvent, _ link: SiteLink, of gateway: SimulatedGateway) -> SharedBrokerEvent? {
        switch event {
        case .message where has(.overtakingReport) && link.batch.contains { $0.delivery.qos == 0 }: return nil
        case .message(let bytes, let node) where isLegacy(gateway):
            return .message(Self.legacy(message: bytes), from: node)
        case .cluster(let own, let present, let pages, let twins, let wasChallenged, _) where has(.unwritableOwner):
            return .cluster(own: own, present: present, pages: pages, twins: twins, wasChallenged: wasChallenged)
        case .cluster(let own, let present, let pages, _, _, _) where isLegacy(gateway):
            let known = pages.filter { $0.key == link.broker.id.rawValue }
            let legacy = known.map { BrokerPage(key: $0.key, node: $0.node, bytes: Self.legacy(page: $0.bytes)) }
            return .cluster(own: own, present: present, pages: legacy)
        default: return event
        }
    }

    /// Clears the flag of the revision. It follows the epoch, two counts of one byte each, and the routes.
    private static func legacy(page: [UInt8]) -> [UInt8] {
        var page = page
        page[10 + 8 * Int(page[9])] &= 3
        return page
    }

    /// Clears the flags of keys and revisions. They follow the broker, the recipient and the reporter.
    private static func legacy(message: [UInt8]) -> [UInt8] {
        var message = message
        message[24] &= 0x0F
        return message
    }
}
