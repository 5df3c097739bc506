import Environment
import Model
import Synchronization

/// The devices that have recently given way, for the sinks that delete their retained topics. For any thread.
///
/// The list is not saved. If the gateway stops before it has sent the deletions, the retained topics and the entities
/// in Home Assistant stay.
final class EvictedDevices: Sendable {
    /// Sinks look every few seconds while they are connected.
    private static let limit: Int = 2 * Limits.devices

    private let times = Mutex<[DeviceID: MonotonicInstant]>([:])

    var isEmpty: Bool { times.withLock { $0.isEmpty } }

    func contains(_ device: DeviceID) -> Bool { times.withLock { $0[device] != nil } }

    func insert(_ devices: Set<DeviceID>, at now: MonotonicInstant) {
        times.withLock { times in
            for device in devices { times[device] = now }
            guard times.count > Self.limit else { return }
            for (device, _) in times.sorted(by: { $0.value < $1.value }).dropLast(Self.limit) { times[device] = nil }
        }
    }

    /// Removes a device if it has returned.
    func noteReading(of device: DeviceID, at arrival: MonotonicInstant) {
        times.withLock { times in
            if let evictedAt = times[device], evictedAt < arrival { times[device] = nil }
        }
    }
}
