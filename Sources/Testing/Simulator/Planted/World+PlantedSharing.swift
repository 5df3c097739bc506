import Devices
import Drivers
import GatewaySetup
import LogFormat
import Model
import SharedFeeds
import TOMLConfiguration

/// Planted bugs between a gateway's ``SharedBroker`` and the cluster.
extension World {
    func tamper(_ route: BrokerRoute) -> BrokerRoute {
        guard has(.ownerByDecoder) else { return route }
        let scales = route.device.rules.filter { $0.deadband == nil }.map(\.scale)
        let decoding = "\(scales) \(route.device.mqtt?.decoding.unit ?? "")"
        return route.identified(as: RouteID(route.id.rawValue ^ decoding.stableHash))
    }

    /// What the plan of a gateway with the planted bug learns of the sharing.
    func tamper(_ decisions: [SharedDecision]) -> [SharedDecision] {
        has(.unsharedBatch) ? decisions.map { _ in .process } : decisions
    }

    /// What a gateway with the planted bug reads from its ring.
    func tamper(_ saved: StampUpdate) -> StampUpdate {
        var read = has(.forgottenStamps) ? StampUpdate() : saved
        if has(.forgottenSession) { read.losses = nil }
        return read
    }

    /// The event as the gateway understands it; `nil` if it is lost.
    func tamper(_ event: SharedBrokerEvent, _ link: SiteLink) -> SharedBrokerEvent? {
        switch event {
        case .message where has(.overtakingReport) && link.batch.contains { $0.delivery.qos == 0 }: return nil
        case .cluster(let own, let present, let pages, let twins, let wasChallenged, _) where has(.unwritableOwner):
            return .cluster(own: own, present: present, pages: pages, twins: twins, wasChallenged: wasChallenged)
        default: return event
        }
    }
}
