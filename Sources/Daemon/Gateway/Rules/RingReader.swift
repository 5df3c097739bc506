import Drivers
import Environment
import GatewayCore
import GatewaySetup
import GatewayStatus
import MQTTLink
import Model
import Rules
import SharedFeeds
import TOMLConfiguration

/// Reads the newest readings of the ring for the rules, and says of each whose series it is.
struct RingReader: Sendable {
    private let site: SiteService
    let links: IngestLinks

    private var context: GatewayContext { site.surroundings.context }

    init(_ site: SiteService, links: IngestLinks) {
        self.site = site
        self.links = links
    }

    /// `true` if it has a connection to a broker that peers read too.
    var reachesSharedBroker: Bool {
        let brokers = context.sharedCatalogue.sharedBrokers
        return links.all.contains { brokers.contains($0.name) && $0.link.status.state == .connected }
    }

    /// - Parameter isCommon: Without a site, says whether peers have the same series.
    func snapshot(isCommon: @Sendable (Series) -> Bool) async -> RingSnapshot {
        let isSite = context.configuration.site != nil
        let names = context.names
        let core = await context.core.read { $0 }
        let owners = context.owners(of: core, node: context.node)
        return RingSnapshot(of: core, owners: owners, boot: context.clock.timestamp.boot) { series, gateway in
            let isOwn = gateway == names.gateway
            guard isSite else { return isOwn || isCommon(series) ? .common : .ofItsBoard }
            if names.isOfSite(series.device, storedBy: gateway) { return .common }
            return !isOwn && names.isCommon(series.device, storedBy: gateway) ? .mayBeOfSite : .ofItsBoard
        }
    }

    /// Returns when these devices were last known to work. GPIO lines and devices whose will says `online` always do.
    func signsOfLife(of devices: [SiteSeries]) async -> [RuleInput] {
        var newest = Dictionary(devices.map { ($0.series.device, UnixTime(.min)) }) { $1 }
        let now = context.clock.timestamp.wall
        for (item, _, hasEnded) in await context.latestOfAll() {
            guard let known = newest[item.series.device] else { continue }
            // Sparkplug has this flag in place of a word.
            let isOnline = item.series.metric == "online" && item.value == .flag(true) && !hasEnded
            newest[item.series.device] = max(known, isOnline ? now : item.time)
        }
        return devices.compactMap { source in
            let device = source.series.device
            // Nothing is known here about the drivers of another board.
            let isSpared =
                ![nil, context.names.gateway].contains(source.board) || context.directory.isOnline(device)
                || context.configuration.device(configuredAs: device.rawValue)?.gpio != nil
            let time = isSpared ? now : newest[device].flatMap { $0 == UnixTime(.min) ? nil : $0 }
            return time.map { .signOfLife(source, $0) }
        }
    }
}
