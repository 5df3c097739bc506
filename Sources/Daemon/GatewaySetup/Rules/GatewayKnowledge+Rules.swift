// Pure.
import Catalogue
import ConnectorKit
import Drivers
package import GatewayCore
package import Model
import RingLog
package import Rules
package import TOMLConfiguration

// What the rules get of a gateway.

extension GatewayKnowledge {
    /// Returns the rules without the catalogue.
    ///
    /// - Parameters:
    ///   - configuration: With its adjustments.
    ///   - brokers: The ``sharedBrokers``.
    package func ruleSet(of configuration: GatewayConfiguration, sharing brokers: Set<String>) -> RuleSet {
        let names = names
        let directory = names.directory
        var rules = configuration.ruleSet(sharing: brokers)
        let isShared: @Sendable (DeviceID) -> Bool = { device in
            !brokers.isEmpty && configuration.elements(of: device, in: directory).contains { $0.isRead(from: brokers) }
        }
        rules.isOfSharedBroker = isShared
        rules.adopt(notifiersOfPeers: names.notifiersOfPeers.all, defaults: names.notifiersOfPeers.defaults)
        rules.isOfSite = { names.isOfSite($0) }
        rules.exists = { [isSite = rules.isSite] source in
            let device = source.series.device
            if isSite { return names.exists(device, on: source.board) }
            return source.board == nil
                && (device == .derived || directory.element(of: device) != nil || isShared(device))
        }
        let element: @Sendable (String) -> String = { name in
            DeviceID(validating: name).flatMap(directory.element) ?? name
        }
        rules.canAsk = { series in
            let id = element(series.device.rawValue)
            return configuration.possibleReaders(of: id).contains(where: \.hasDriver)
                || !configuration.questions(for: series, readAs: id, at: UnixTime(0)).isEmpty
        }
        rules.route = { configuration.route(of: element($0)) }
        rules.bridge = { configuration.bridge(of: element($0))?.rawValue }
        return rules
    }

    /// - Parameter isCommon: Without a site, says whether peers have the same series.
    package func ringSnapshot(of core: GatewayCore, node: NodeID, boot: BootID, isCommon: (Series) -> Bool)
        -> RingSnapshot
    {
        let isSite = configuration.site != nil
        let names = names
        let owners = owners(of: core, node: node)
        return RingSnapshot(of: core, owners: owners, boot: boot) { series, gateway in
            let isOwn = gateway == names.gateway
            guard isSite else { return isOwn || isCommon(series) ? .common : .ofItsBoard }
            if names.isOfSite(series.device, storedBy: gateway) { return .common }
            return !isOwn && names.isCommon(series.device, storedBy: gateway) ? .mayBeOfSite : .ofItsBoard
        }
    }

    /// Returns when these devices were last known to work. GPIO lines and devices whose will says `online` always do.
    package func signsOfLife(
        of devices: [SiteSeries], in core: GatewayCore, now: UnixTime, isOnline: (DeviceID) -> Bool
    ) -> [RuleInput] {
        var newest = Dictionary(devices.map { ($0.series.device, UnixTime(.min)) }) { $1 }
        for (item, _, hasEnded) in latestOfAll(in: core) {
            guard let known = newest[item.series.device] else { continue }
            // Sparkplug has this flag in place of a word.
            let saysOnline = item.series.metric == "online" && item.value == .flag(true) && !hasEnded
            newest[item.series.device] = max(known, saysOnline ? now : item.time)
        }
        return devices.compactMap { source in
            let device = source.series.device
            // Nothing is known here about the drivers of another board.
            let isSpared =
                ![nil, names.gateway].contains(source.board) || isOnline(device)
                || configuration.device(configuredAs: device.rawValue)?.gpio != nil
            let time = isSpared ? now : newest[device].flatMap { $0 == UnixTime(.min) ? nil : $0 }
            return time.map { .signOfLife(source, $0) }
        }
    }
}
