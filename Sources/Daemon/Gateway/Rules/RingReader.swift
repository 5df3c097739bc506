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
        var snapshot = RingSnapshot()
        let ofThisBoot = await context.core.read { [boot = context.clock.timestamp.boot] in
            Set($0.latest.all.lazy.map(\.reading).filter { $0.timestamp.boot == boot }.map(\.series))
        }
        snapshot.latest = await context.latestOfAll().map { item, gateway, hasEnded in
            let (device, isOwn) = (item.series.device, gateway == context.names.gateway)
            let namesNoBoard =
                isSite ? context.names.isOfSite(device, storedBy: gateway) : isOwn || isCommon(item.series)
            var entry = RingSnapshot.Entry(
                SiteSeries(item.series, board: namesNoBoard ? nil : gateway), item.value, quality: item.quality,
                time: item.time)
            entry.isOfThisBoot = isOwn && ofThisBoot.contains(item.series)
            entry.hasEnded = hasEnded
            entry.mayBeOfSite = isSite && !isOwn && context.names.isCommon(device, storedBy: gateway)
            return entry
        }
        snapshot.ownAlarms = Set(await context.core.read { $0.latest.activeAlarms }.map(\.reading.series.metric))
        return snapshot
    }

    /// Returns when these devices were last known to work. GPIO lines and devices whose will says `online` always do.
    func signsOfLife(of devices: [SiteSeries]) async -> [RuleInput] {
        var newest: [DeviceID: UnixTime] = Dictionary(devices.map { ($0.series.device, UnixTime(.min)) }) { $1 }
        let now: UnixTime = context.clock.timestamp.wall
        for (item, _, hasEnded) in await context.latestOfAll() {
            guard let known: UnixTime = newest[item.series.device] else { continue }
            // Sparkplug has this flag in place of a word.
            let isOnline: Bool = item.series.metric == "online" && item.value == .flag(true) && !hasEnded
            newest[item.series.device] = max(known, isOnline ? now : item.time)
        }
        return devices.compactMap { source in
            let device: DeviceID = source.series.device
            // Nothing is known here about the drivers of another board.
            let isSpared: Bool =
                ![nil, context.names.gateway].contains(source.board) || context.directory.isOnline(device)
                || context.configuration.device(configuredAs: device.rawValue)?.gpio != nil
            let time: UnixTime? = isSpared ? now : newest[device].flatMap { $0 == UnixTime(.min) ? nil : $0 }
            return time.map { .signOfLife(source, $0) }
        }
    }
}
