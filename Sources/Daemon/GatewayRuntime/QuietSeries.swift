import Environment
package import GatewayCore
package import KeyValue
import LogFormat
package import Model
import RingLog
import Synchronization

/// Saves the newest reading of series that seldom get one, so that `covey latest` shows them after a restart. The
/// others are found in the newest readings of their gateway's logs, so they need no writes.
package final class QuietSeries: Sendable {
    /// The newest readings of each gateway that a start searches.
    package static let recalledReadings = 16_384

    package let store: any KeyValueStore
    /// The saved readings, by their keys.
    private let kept = Mutex<[String: Place]>([:])

    private struct Place: Equatable {
        let log: LogID
        let offset: Offset

        init(_ stored: StoredReading) {
            log = stored.log
            offset = stored.offset
        }
    }

    package init(store: any KeyValueStore) {
        self.store = store
    }

    /// The readings to save now, as a start might not find them in the ring: at least half of ``recalledReadings``
    /// newer ones have followed.
    package func writes(for core: GatewayCore) -> [KeyValueWrite] {
        var following: [LogID: Int] = [:]
        var count = 0
        for log in core.ring.logs.reversed() {
            count += Offset.zero.distance(to: log.end)
            following[log.log] = count
        }
        let quiet = core.latest.readings(matching: []).filter { stored in
            let behind = following[stored.log].map { $0 - Offset.zero.distance(to: stored.offset) } ?? .max
            return behind > Self.recalledReadings / 2
        }
        var records = quiet.map { StoredReadingRecord(stored: $0, owner: nil) }
        for (owner, entries) in Dictionary(grouping: core.copiedLatest.allEntries, by: \.owner) {
            records += Self.quiet(among: entries.map(\.stored), core.ring.clock).map {
                StoredReadingRecord(stored: $0, owner: owner)
            }
        }
        let new = kept.withLock { kept in
            records.filter { kept.updateValue(Place($0.stored), forKey: $0.key) != Place($0.stored) }
        }
        return new.map { .put(.latest, key: $0.key, value: $0.encoded) }
    }

    /// - Parameter copies: The newest readings of one other gateway.
    private static func quiet(among copies: [StoredReading], _ clock: ClockTable) -> [StoredReading] {
        let log = copies.max { clock.time(of: $0.reading.stamp).time < clock.time(of: $1.reading.stamp).time }?.log
        guard let end = copies.filter({ $0.log == log }).map(\.offset).max() else { return [] }
        return copies.filter { $0.log != log || $0.offset.distance(to: end) > recalledReadings / 2 }
    }

    /// The saved readings by the gateway that has stored them, which is `nil` for this one. Unreadable records are left
    /// out.
    package func load() async throws(KeyValueError) -> [NodeID?: [StoredReading]] {
        let records = try await store.scan(.latest, prefix: "", limit: 2 * Limits.series).compactMap {
            StoredReadingRecord(encoded: $0.value)
        }
        kept.withLock { kept in for record in records { kept[record.key] = Place(record.stored) } }
        return Dictionary(grouping: records, by: \.owner).mapValues { $0.map(\.stored) }
    }
}
