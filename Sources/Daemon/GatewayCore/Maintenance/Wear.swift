package import Environment
import Model
import RingLog

/// The wear that a ring has caused on its flash since it was made, by all processes that wrote to it.
package struct Wear: Hashable, Sendable {
    /// Bytes written, merged blocks, padding and the index included. The zeros of a new ring are not, as they would
    /// mislead any rate.
    package var bytes: UInt64 = 0
    /// Commits that became durable, each with one `fdatasync`.
    package var syncs: UInt64 = 0
    /// The running time of these processes. The time between them does not count, as nothing is written then.
    package var seconds: UInt64 = 0

    package init() {}

    /// A rate over a shorter time would mislead, as a start writes more.
    private static let leastSeconds: UInt64 = 600

    /// `nil` in the first ten minutes of a ring.
    package var bytesPerDay: Double? {
        seconds < Self.leastSeconds ? nil : Double(bytes) / Double(seconds) * 86_400
    }

    /// The life of a card with that endurance in bytes, from its first day on; `nil` if there is no rate yet.
    ///
    /// - Parameter cardBytesPerDay: The writes of all programs, if they are known.
    package func years(endurance: Int64, cardBytesPerDay: Double? = nil) -> Double? {
        (cardBytesPerDay ?? bytesPerDay).flatMap { $0 > 0 ? Double(endurance) / $0 / 365.25 : nil }
    }
}

extension Wear {
    /// `nil` unless the record has exactly three varints.
    init?(_ record: [UInt8]) {
        var rest = record[...]
        guard let bytes = readVarint(&rest), let syncs = readVarint(&rest), let seconds = readVarint(&rest) else {
            return nil
        }
        guard rest.isEmpty else { return nil }
        self.bytes = bytes
        self.syncs = syncs
        self.seconds = seconds
    }

    var record: [UInt8] {
        var record: [UInt8] = []
        for value in [bytes, syncs, seconds] { record.append(varint: value) }
        return record
    }
}

/// Measures the wear of the ring's flash, by this process and by earlier ones.
struct WearMeter: Sendable {
    let startedAt: MonotonicInstant
    /// The wear by earlier processes.
    private(set) var earlier = Wear()
    /// The last durable record. It never decreases, as the next start has at least this.
    var kept = Wear()
    /// What this process has written to the index of the history.
    var indexBytes: UInt64 = 0

    init(startedAt: MonotonicInstant) {
        self.startedAt = startedAt
    }

    mutating func restore(_ record: [UInt8]) {
        earlier = Wear(record) ?? Wear()
        kept = earlier
    }
}

extension GatewayCore {
    /// The last durable record. It never decreases, also after a crash.
    package var keptWear: Wear { maintenance.wear.kept }

    /// The wear until `now`. After a crash, the bytes of the last seconds are missing.
    package func wear(now: MonotonicInstant) -> Wear {
        var wear = maintenance.wear.earlier
        wear.bytes += UInt64(ring.bytesWritten - ring.zeroBytes) + maintenance.wear.indexBytes
        wear.syncs += UInt64(ring.commits)
        wear.seconds += UInt64(max(0, maintenance.wear.startedAt.duration(to: now).components.seconds))
        return wear
    }
}
