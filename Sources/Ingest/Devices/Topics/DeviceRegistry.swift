package import Model
import Synchronization

/// The configured and discovered devices of all brokers together. Its limit bounds the memory when a sender creates
/// topics without end. The devices of all drivers are admitted here, so this is also where reserved names are refused.
///
/// A message cannot wait for an eviction. So a full table admits a new device to a spare place, and the
/// gateway evicts another afterwards.
package final class DeviceRegistry: Sendable {
    private struct State {
        var known: Set<DeviceID> = []
        var newcomers: Set<DeviceID> = []
        /// The latest devices that were removed, in two generations. They may return while new ones are refused.
        var former: (young: Set<DeviceID>, old: Set<DeviceID>) = ([], [])
        var canEvict: Bool = true
    }

    package let senders = SenderNames()
    package let limit: Int
    private let sparePlaces: Int
    private let hasDerivedSeries: Atomic<Bool>
    private let removals = Atomic<UInt64>(0)
    private let state = Mutex(State())

    package init(limit: Int = Limits.devices, sparePlaces: Int = 0, hasDerivedSeries: Bool = false) {
        self.limit = limit
        self.sparePlaces = sparePlaces
        self.hasDerivedSeries = Atomic(hasDerivedSeries)
    }

    private var reserved: [DeviceID] { DeviceID.reserved(hasDerivedSeries: hasDerivedSeries.load(ordering: .relaxed)) }

    /// A reload has added the first derived series, or removed the last.
    package func setHasDerivedSeries(_ has: Bool) { hasDerivedSeries.store(has, ordering: .relaxed) }

    /// Adds a device that a message names, if it is new. Returns `false` if its name is reserved, or there is no place.
    package func admit(_ id: DeviceID) -> Bool {
        state.withLock { state in
            if state.known.contains(id) { return true }
            var places = state.canEvict ? limit + sparePlaces : limit
            if state.former.young.contains(id) || state.former.old.contains(id) { places = limit + 2 * sparePlaces }
            guard state.known.count < places, !reserved.contains(id) else { return false }
            state.known.insert(id)
            state.newcomers.insert(id)
            return true
        }
    }

    /// Adds a device of the configuration, or of an earlier run, even to a full table. Returns `false` if its name is
    /// reserved.
    package func register(_ id: DeviceID) -> Bool {
        guard !reserved.contains(id) else { return false }
        state.withLock { _ = $0.known.insert(id) }
        return true
    }

    func contains(_ id: DeviceID) -> Bool { state.withLock { $0.known.contains(id) } }

    /// Returns the devices that were admitted since the last call.
    package func drainNewcomers() -> Set<DeviceID> { state.withLock { exchange(&$0.newcomers, with: []) } }

    /// It is `false` while the table is full and no device can give way. New devices then get no spare place.
    package var canEvict: Bool {
        get { state.withLock { $0.canEvict } }
        set { state.withLock { $0.canEvict = newValue } }
    }

    /// The reason why ``admit(_:)`` has refused a device.
    package func rejection(of id: DeviceID) -> Rejection {
        let name = excerpt(id.rawValue.utf8)
        return reserved.contains(id)
            ? Rejection(.badName, "the device name \(name) is reserved for the gateway's own data")
            : Rejection(.tooManyDevices, "device limit reached: \(name) is not added")
    }

    /// Frees the place of a device that was evicted, or removed from the configuration.
    package func remove(_ id: DeviceID) {
        state.withLock { state in
            state.known.remove(id)
            state.newcomers.remove(id)
            if state.former.young.count >= 4 * limit { state.former = ([], state.former.young) }
            state.former.young.insert(id)
        }
        removals.add(1, ordering: .releasing)
    }

    /// Increases with each removal. An admission holds as long as it stays the same.
    package var generation: UInt64 { removals.load(ordering: .acquiring) }

    package var count: Int { state.withLock { $0.known.count } }

    /// Sorted by name.
    package var ids: [DeviceID] { state.withLock { $0.known }.sorted() }
}
