import Environment
package import GatewayCore
package import KeyValue
import LogFormat
package import Model
import RingLog
import Synchronization

/// Saves the newest reading of series that seldom get one, so that `covey latest` shows them after a restart. The others are found in the newest
/// readings of the ring, so they need no writes.
package final class QuietSeries: Sendable {
    /// The newest readings of the ring that a start searches.
    package static let recalledReadings = 16_384

    package let store: any KeyValueStore
    /// The saved readings, by series.
    private let kept = Mutex<[Series: Place]>([:])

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

    /// The readings to save now, as a start might not find them in the ring: at least half of ``recalledReadings`` newer ones have followed.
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
        let new = kept.withLock { kept in
            quiet.filter { kept.updateValue(Place($0), forKey: $0.reading.series) != Place($0) }
        }
        return new.map { .put(.latest, key: key($0.reading.series), value: StoredReadingRecord.encode($0)) }
    }

    /// The saved readings. Unreadable records are left out.
    package func load() async throws(KeyValueError) -> [StoredReading] {
        let readings = try await store.scan(.latest, prefix: "", limit: Limits.series).compactMap {
            StoredReadingRecord.decode($0.value)
        }
        kept.withLock { kept in for stored in readings { kept[stored.reading.series] = Place(stored) } }
        return readings
    }

    private func key(_ series: Series) -> String { "\(series)\u{1F}\(series.unit ?? "")" }
}
