import LogFormat
import SharedFeeds

/// The guarantees for stamped messages. Each has an identity, so these checks compare sets.
extension World {
    /// The time after a partition or a pause in which gateways find each other again.
    private static let reunionTime = 25 * SimulatedTime.second

    /// No message is lost that a gateway has acknowledged, or has held while it ran or stopped.
    func checkStampedMessages(_ copies: [[SharedSite.Copy]], _ site: SharedSite) {
        guard let plugin = site.plugin else { return }
        let links = gateways.compactMap { $0.process?.site }
        let required = links.reduce(plugin.required) { $0.union($1.admitted) }
        // A full ring that rejects a reading has counted it.
        let isCounted = scenario.faults.contains(.rejectNew)
        if let lost = required.filter({ copies[$0].isEmpty && (!isCounted || plugin.copies[$0] == nil) }).min() {
            return fail(.sharedComplete, nil, describe(lost, of: 1, [], site))
        }
        checkReportedLosses(copies, site, plugin)
        let isDamaged = gateways.contains { !hasSoundDisk($0) }
        guard plugin.hasDeliveredAll, site.sensors.allSatisfy({ $0.qos > 0 }), !isDamaged, plugin.splitAt == nil,
            let missing = links.map(\.broker.stampStatus.losses.missing).max(), missing > 0
        else { return }
        fail(.sharedComplete, nil, "\(missing) messages count as missing, although the broker has delivered all")
    }

    /// Call it before a gateway stores a message. It may be a copy only if no gateway within reach knows of the first.
    func checkCopy(ofStamped message: Int, at gateway: SimulatedGateway, _ site: SharedSite) {
        guard let plugin = site.plugin else { return }
        noteSplit(site)
        let earlier = plugin.copies[message, default: []].map { site.copies[$0] }
        plugin.copies[message, default: []].append(site.copies.count)
        guard let copy = earlier.first(where: { isKnown($0, to: gateway, plugin) }) else { return }
        fail(.sharedOnce, gateway, describe(message, of: 1, [copy], site) + ", and now again")
    }

    private func isKnown(_ copy: SharedSite.Copy, to gateway: SimulatedGateway, _ plugin: SitePlugin)
        -> Bool
    {
        if copy.gateway == gateway.index {
            // The stamp is in the block of the reading.
            return hasSoundDisk(gateway) && (copy.durableAt != nil || reference.keyOfValue[copy.value] != nil)
        }
        // Its gateway died before it could report it, and is telling its peers only now.
        if copy.durableAt == nil, let link = gateways[copy.gateway].process?.site, link.startedAt > copy.admittedAt,
            !isSettled(gateways[copy.gateway], plugin)
        {
            return false
        }
        if let splitAt = plugin.splitAt, splitAt + Self.reunionTime >= min(time, copy.admittedAt + Self.reunionTime) {
            return false
        }
        return gateways.contains { other in
            guard isSettled(other, plugin), let link = other.process?.site, other.leaving == nil else { return false }
            let isStoring =
                other.index == copy.gateway && copy.admittedAt >= link.startedAt
                && time - copy.admittedAt < Self.hungCommit
            return isStoring || copy.mark.map(link.broker.isStored) == true
        }
    }

    func hasSoundDisk(_ gateway: SimulatedGateway) -> Bool {
        !gateway.history.isRotten && !gateway.history.wasRolledBack && !gateway.history.wasMemoryOnly
    }

    /// `true` if the gateway has run without a pause for long enough to be known to the others.
    private func isSettled(_ gateway: SimulatedGateway, _ plugin: SitePlugin) -> Bool {
        guard let link = gateway.process?.site, gateway.parked == nil else { return false }
        return time - max(link.startedAt, plugin.wakeTimes[gateway.index] ?? 0) > 5 * SimulatedTime.second
    }

    /// A pause is no partition: the gateway that returns from it must ask before it stores.
    func noteSplit(_ site: SharedSite) {
        guard let plugin = site.plugin else { return }
        let isCut = gateways.contains { one in
            gateways.contains {
                one !== $0 && (network[one.index, $0.index].isCut || network[one.index, $0.index].cloggedUntil > time)
            }
        }
        if isCut || isSplit(gateways.filter { isSettled($0, plugin) }) { plugin.splitAt = time }
    }
}
