package import Model
import Synchronization

/// The configured and discovered devices of all brokers together. Its limit bounds the memory when a sender creates
/// topics without end. The devices of all drivers are admitted here, so this is also where reserved names are refused.
package final class DeviceRegistry: Sendable {
    package let senders = SenderNames()
    private let limit: Int
    private let hasDerivedSeries: Atomic<Bool>
    private let known = Mutex<Set<DeviceID>>([])

    package init(limit: Int = Limits.devices, hasDerivedSeries: Bool = false) {
        self.limit = limit
        self.hasDerivedSeries = Atomic(hasDerivedSeries)
    }

    private var reserved: [DeviceID] { DeviceID.reserved(hasDerivedSeries: hasDerivedSeries.load(ordering: .relaxed)) }

    /// A reload has added the first derived series, or removed the last.
    package func setHasDerivedSeries(_ has: Bool) { hasDerivedSeries.store(has, ordering: .relaxed) }

    /// Adds the device if it is new; `false` if its name is reserved, or the limit is reached.
    ///
    /// - Parameter isAnnounced: `true` leaves the last quarter of the places to configured devices.
    package func admit(_ id: DeviceID, isAnnounced: Bool = false) -> Bool {
        known.withLock { known in
            if known.contains(id) { return true }
            guard known.count < (isAnnounced ? limit - limit / 4 : limit), !reserved.contains(id) else { return false }
            known.insert(id)
            return true
        }
    }

    /// The reason why ``admit(_:isAnnounced:)`` has refused a device.
    package func rejection(of id: DeviceID) -> Rejection {
        let name = excerpt(id.rawValue.utf8)
        return reserved.contains(id)
            ? Rejection(.badName, "the device name \(name) is reserved for the gateway's own data")
            : Rejection(.tooManyDevices, "device limit reached: \(name) is not added")
    }

    /// Frees the place of a device that was removed from the configuration.
    package func remove(_ id: DeviceID) {
        known.withLock { _ = $0.remove(id) }
    }

    package var count: Int { known.withLock { $0.count } }

    /// Sorted by name.
    package var ids: [DeviceID] { known.withLock { $0.sorted() } }
}
