import Synchronization

/// The share of the ring that holds readings which cannot be deleted yet. All devices share this value.
package final class RingPressure: Sendable {
    private let value = Atomic<Int>(0)

    package init() {}

    /// 0 to 100.
    package var percent: Int {
        get { value.load(ordering: .relaxed) }
        set { value.store(newValue, ordering: .relaxed) }
    }
}

/// The priority of a device while readings that are not yet uploaded fill the ring.
///
/// | priority       | readings are accepted while those not yet uploaded fill less than  |
/// |----------------|--------------------------------------------------------------------|
/// | 0, 1, 2, 3, 4  | 50, 60, 70, 80, 90 % of the ring                                   |
/// | 5 to 9         | always accepted; the configured policy for a full ring applies     |
package struct Priority: Hashable, Sendable {
    /// 0 to 9.
    package let level: Int

    package init(_ level: Int) {
        precondition((0...9).contains(level), "priority \(level)")
        self.level = level
    }

    package static let ordinary = Priority(5)

    func isAccepted(at percent: Int) -> Bool { level >= Priority.ordinary.level || percent < 50 + 10 * level }
}
