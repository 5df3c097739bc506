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
    private let links: IngestLinks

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

    /// See ``GatewayKnowledge/ringSnapshot(of:node:boot:isCommon:)``.
    func snapshot(isCommon: @Sendable (Series) -> Bool) async -> RingSnapshot {
        let core = await context.core.read { $0 }
        return context.ringSnapshot(
            of: core, node: context.node, boot: context.clock.timestamp.boot, isCommon: isCommon)
    }

    /// See ``GatewayKnowledge/signsOfLife(of:in:now:isOnline:)``.
    func signsOfLife(of devices: [SiteSeries]) async -> [RuleInput] {
        let core = await context.core.read { $0 }
        return context.signsOfLife(
            of: devices, in: core, now: context.clock.timestamp.wall, isOnline: context.directory.isOnline)
    }

    /// The state of each link.
    var looks: [BrokerGaps.Link] {
        get async {
            var looks: [BrokerGaps.Link] = []
            for (name, link) in links.all {
                let status = link.status
                looks.append(
                    BrokerGaps.Link(
                        name, connects: status.connects, since: status.since,
                        losses: status.stamps == .verified ? await links.stampStatus(name).losses : BrokerLosses(),
                        runningSince: status.isSessionPresent ? links.runningSince(name) : nil))
            }
            return looks
        }
    }
}
