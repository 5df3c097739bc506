import Environment
package import Model
import RingLog

/// The newest reading of a series, and whether it still holds.
package struct NewestValue: Sendable {
    package let entry: LatestTable.Entry
    /// The gateway that has stored it.
    package let owner: LogOwners.Owner
    /// `true` if the series belongs to the site, and not to that gateway.
    package let isOfSite: Bool
    /// When its source has ended the value; `nil` if it has not.
    package let endedAt: UnixTime?
    /// `true` if all values of its device have ended, as by a last will.
    package let isOffline: Bool

    package var reading: Reading { entry.stored.reading }
}

extension GatewayCore {
    /// The newest reading of each series of a device, the oldest first.
    package func newestReadings(of device: DeviceID, includingCopies: Bool) -> [Reading] {
        let tables = includingCopies ? [latest, copiedLatest] : [latest]
        return tables.flatMap { $0.readings(of: device) }
            .sorted { ring.clock.time(of: $0.timestamp).time < ring.clock.time(of: $1.timestamp).time }
    }

    /// The types that the series of a device have had, by metric, as far as a start has read them again.
    package func types(of device: DeviceID, includingCopies: Bool) -> [String: SeenTypes] {
        let tables = includingCopies ? [latest, copiedLatest] : [latest]
        return Dictionary(tables.flatMap { $0.types(of: device) }) { $0.union($1) }
    }

    /// The table behind `latest`, the page and the retained topics. A series of the site comes once, whichever gateways
    /// have stored it. Those come first, and then the series of each gateway.
    ///
    /// - Parameters:
    ///   - entries: Of ``latest``, ``copiedLatest`` and ``ReportedValues``.
    ///   - isOfSite: Gets a device, and the name of the gateway that has stored its reading.
    package func newestValues(
        among entries: [LatestTable.Entry], owners: LogOwners, isOfSite: (DeviceID, String) -> Bool
    ) -> [NewestValue] {
        var ofSite: [Series: LatestTable.Entry] = [:]
        var others: [(entry: LatestTable.Entry, isOfSite: Bool)] = []
        for entry in entries {
            let series = entry.stored.reading.series
            if !isOfSite(series.device, owners[entry].name) {
                others.append((entry, false))
            } else if ofSite[series]?.isOlder(than: entry, ring.clock) != false {
                ofSite[series] = entry
            }
        }
        return values(of: ofSite.sorted { $0.key < $1.key }.map { ($1, true) } + others, owners: owners)
    }

    /// Adds to each entry whether it still holds. A value of the site ends for all gateways if one has got its end.
    package func values(of entries: [(entry: LatestTable.Entry, isOfSite: Bool)], owners: LogOwners) -> [NewestValue] {
        let clock = ring.clock
        let endsOfPeers = endsOfPeers.reduce(into: [NodeID: ValueEnds]()) {
            $0[$1.node, default: ValueEnds()].insert($1.end)
        }
        return entries.map { entry, isOfSite in
            var relevant =
                isOfSite ? [ends] + endsOfPeers.values : [entry.owner.map { endsOfPeers[$0] ?? ValueEnds() } ?? ends]
            if entry.arrival == nil, isOfSite || entry.owner == nil { relevant.append(earlierEnds) }
            let later = relevant.flatMap { $0.ends(after: entry.stored.reading, clock: clock) }
            return NewestValue(
                entry: entry, owner: owners[entry], isOfSite: isOfSite,
                endedAt: later.map { clock.time(of: $0.timestamp).time }.min(),
                isOffline: later.contains { $0.metric == nil })
        }
    }

    /// Removes the newest readings of devices. Their history stays.
    ///
    /// - Parameter owner: The gateway that has stored them; `nil` for this one.
    mutating func forgetNewestReadings(of devices: Set<DeviceID>, storedBy owner: NodeID?) {
        if owner == nil { latest.remove(devices, of: nil) } else { copiedLatest.remove(devices, of: owner) }
        ends.remove(devices.filter { !latest.contains($0) && !copiedLatest.contains($0) })
    }

    /// Adds a reading of an earlier process to the newest readings, unless this process has one of the same series.
    ///
    /// - Parameter owner: The gateway that has stored it, if the ring may no longer have its log.
    package mutating func recall(_ stored: StoredReading, of owner: NodeID? = nil) {
        guard owner != nil || ring.isCopy(stored.log) else { return latest.recall(stored) }
        guard let owner = owner ?? ring.owner(ofCopy: stored.log) else { return }
        copiedLatest.updateCopy(stored, of: owner, clock: ring.clock, arrival: nil)
    }
}

extension LogOwners {
    /// The ring may have given up the log of a quiet series.
    package subscript(entry: LatestTable.Entry) -> Owner { entry.owner.map { self[$0] } ?? self[entry.stored.log] }
}

extension LatestTable.Entry {
    /// The clock of a board without the time may be months behind. Then the order of arrival is the better guess.
    func isOlder(than other: Self, _ clock: ClockTable) -> Bool {
        let ours = clock.time(of: stored.reading.timestamp)
        let theirs = clock.time(of: other.stored.reading.timestamp)
        guard !ours.isTrusted || !theirs.isTrusted, arrival != other.arrival else { return ours.time < theirs.time }
        guard let arrival, let later = other.arrival else { return arrival == nil }
        return arrival < later
    }
}
