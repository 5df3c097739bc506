// Pure.
package import GatewayCore
package import Model
import RingLog
package import Rules
import Uploads

extension RingSnapshot {
    /// Whose a stored series is.
    package enum Scope: Sendable {
        /// The rules name no board for it.
        case common
        case ofItsBoard
        /// Its gateway has not said yet that it is the site's.
        case mayBeOfSite
    }

    /// Makes the snapshot that the gateway and the simulator give to the rules.
    ///
    /// - Parameter scope: Gets a series, and the name of the gateway that has stored it.
    package init(of core: GatewayCore, owners: LogOwners, boot: BootID, scope: (Series, String) -> Scope) {
        self.init()
        let entries = core.latest.allEntries + core.copiedLatest.allEntries
        let scopes = entries.map { scope($0.stored.reading.series, owners[$0].name) }
        let values = core.values(of: zip(entries, scopes).map { ($0, $1 == .common) }, owners: owners)
        latest = zip(values, scopes).map { value, scope in
            let item = NativeBatch.Item(value.entry.stored, clock: core.ring.clock)
            var entry = Entry(
                SiteSeries(item.series, board: scope == .common ? nil : value.owner.name), item.value,
                quality: item.quality, time: item.time)
            entry.isOfThisBoot = value.entry.owner == nil && value.reading.timestamp.boot == boot
            entry.hasEnded = value.endedAt != nil
            entry.mayBeOfSite = scope == .mayBeOfSite
            return entry
        }
        ownAlarms = Set(core.latest.activeAlarms.map(\.reading.series.metric))
    }
}

extension LatestTable {
    package var activeAlarms: [StoredReading] {
        all.filter { $0.reading.value == .flag(true) && $0.reading.series.device == .alarms }
    }
}
