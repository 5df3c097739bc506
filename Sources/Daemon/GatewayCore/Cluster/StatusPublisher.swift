import Environment
import GossipState
import Model
import Replication
import RingLog
import Uploads

/// Decides which devices and newest values a gateway publishes for people to see anywhere in the cluster: seldom, and
/// few however much it measures.
struct StatusPublisher: Sendable {
    /// Series whose newest value is not published yet, in the order of their change.
    private var stale: [Series] = []
    private var isStale: Set<Series> = []
    /// Series that are or will be published. An entry is never withdrawn.
    private var published: Set<Series> = []
    private var devices: Set<DeviceID> = []
    private(set) var due: MonotonicInstant?

    static let interval = Duration.seconds(10)
    /// Values published at a time: some 60 bytes each.
    static let values = 16
    /// Series that are published at all; the others are found by a query.
    static let maxSeries = GossipSettings().ownEntriesPerSpace
    /// Devices that are published; a gateway seldom has more.
    static let maxDevices = 512

    mutating func note(_ readings: [StoredReading], now: MonotonicInstant) {
        for stored in readings {
            let series = stored.reading.series
            guard published.contains(series) || published.count < Self.maxSeries else { continue }
            published.insert(series)
            if isStale.insert(series).inserted { stale.append(series) }
        }
        if due == nil { due = now.advanced(by: Self.interval) }
    }

    /// The series to publish now.
    mutating func dequeueDue(now: MonotonicInstant) -> [Series]? {
        guard let due, due <= now else { return nil }
        let taken = Array(stale.prefix(Self.values))
        stale.removeFirst(taken.count)
        for series in taken { isStale.remove(series) }
        self.due = stale.isEmpty ? nil : now.advanced(by: Self.interval)
        return taken
    }

    /// Returns `true` once for each device, up to ``maxDevices``.
    mutating func isNew(_ device: DeviceID) -> Bool {
        guard devices.count < Self.maxDevices else { return false }
        return devices.insert(device).inserted
    }
}

extension GatewayCore {
    /// Publishes devices, newest values and the condition of this gateway where they are due.
    mutating func publishStatus(now: MonotonicInstant) {
        guard cluster?.stage.hasStarted ?? false, let due = cluster?.statusPublisher.dequeueDue(now: now) else {
            return
        }
        for series in due {
            guard let stored = latest.reading(of: series) else { continue }
            if cluster?.statusPublisher.isNew(series.device) ?? false {
                let name = StateName(ClusterSpace.devices, Self.key(of: series.device.rawValue))
                publish(Array(series.device.rawValue.utf8), as: name, now: now)
            }
            let value = PeerValue(stored, at: ring.time(of: stored.reading.stamp).time)
            let name = StateName(ClusterSpace.latest, Self.key(of: series.description + "\n" + (series.unit ?? "")))
            publish(value.bytes, as: name, now: now)
        }
        var health = PeerHealth()
        health.isDurable = !isMemoryOnly
        health.pending = sinks.filter(\.isRequired).map { $0.machine.counts.pending }.max() ?? 0
        health.held = UInt64(ring.statistics.readingsHeld)
        health.underReplicated = cluster?.replicator.underReplicated.readings ?? 0
        publish(health.bytes, as: StateName(ClusterSpace.health, [0]), now: now)
    }

    /// 8 bytes: names are longer than keys may be.
    static func key(of text: String) -> [UInt8] {
        var key: [UInt8] = []
        key.append(fixed: text.stableHash)
        return key
    }
}
