import Drivers
import Environment
import GatewayCore
import MQTTLink
import Model
import Rules
import SharedFeeds
import TOMLConfiguration

/// Tells the rules when messages of sensors may have been lost on the way from their brokers, and when none were.
struct BrokerGaps: Sendable {
    private struct Look: Equatable, Sendable {
        var connects: UInt64 = 0
        var losses: UInt64 = 0
        var runningSince: Timestamp?
    }

    /// The last look at each broker.
    private var looks: [String: Look] = [:]
    /// The last boards that have had the site's virtual IP.
    private var holders: [String] = []

    /// Returns what has happened since the last call.
    ///
    /// - Parameter isHeardByPeers: Returns `true` if a peer has the messages of a device that this gateway has missed.
    mutating func news(_ site: SiteService, _ links: IngestLinks, isHeardByPeers: (DeviceID) -> Bool) async
        -> [RuleInput]
    {
        let context = site.surroundings.context
        let now = context.clock.timestamp
        var news: [RuleInput] = []
        // Sensors follow the address only when their connections time out.
        if case let present = site.address.holders, !present.isEmpty,
            case let former = exchange(&holders, with: present), !former.isEmpty, former != present
        {
            news += context.devices(at: SiteConfiguration.brokerName).map { .missedChange($0, metric: nil, now) }
        }
        for (name, link) in links.all {
            let status = link.status
            let losses =
                status.stamps == .verified ? await links.stampStatus(name).losses : BrokerLosses()
            let look = Look(
                connects: status.connects, losses: losses.missing + losses.periods,
                runningSince: status.isSessionPresent ? links.runningSince(name) : nil)
            let earlier = looks.updateValue(look, forKey: name) ?? Look(connects: 1)
            guard look != earlier else { continue }
            let devices = context.devices(at: name)
            if look.connects > earlier.connects, earlier.connects > 0, let since = status.since {
                let time = now.earlier(
                    by: Microseconds(since.duration(to: context.clock.now).nanoseconds / 1000))
                news += devices.filter { !isHeardByPeers($0) }.map { .reconnected($0, time) }
            }
            if look.losses > earlier.losses { news += devices.map { .missedChange($0, metric: nil, now) } }
            // A site's sensors leave a broker that runs on, when its gateway gives up the address.
            let hasAddress = context.configuration.brokers.contains { $0.name == name && $0.siteAddress != nil }
            if let since = look.runningSince, !hasAddress { news += devices.map { .kept($0, since: since) } }
        }
        return news
    }
}

extension GatewayContext {
    fileprivate func devices(at broker: String) -> [DeviceID] {
        let ids = Set(configuration.devices.filter { $0.mqtt?.broker == broker }.map(\.id))
        return directory.all.filter { ids.contains($0.entry.pattern) }.map(\.id)
    }
}
