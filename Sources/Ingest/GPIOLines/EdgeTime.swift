package import Environment
package import Model

/// Converts the kernel's timestamps of edges to stamps. The kernel uses the monotonic clock, while stamps count the
/// time since boot including suspend. Both clocks are read together: between two suspends their difference is constant.
package struct EdgeTime: Sendable {
    private let nanoseconds: Int64
    private let stamp: Stamp

    /// - Parameter nanoseconds: Monotonic time at which `stamp` was read.
    package init(nanoseconds: Int64, stamp: Stamp) {
        self.nanoseconds = nanoseconds
        self.stamp = stamp
    }

    package init(sampling clock: any Environment.Clock) {
        let before = clock.now.nanoseconds
        let stamp = clock.stamp
        let after = clock.now.nanoseconds
        self.init(nanoseconds: before + (after - before) / 2, stamp: stamp)
    }

    /// The stamp of an edge at this monotonic time.
    package func stamp(at edge: Int64) -> Stamp {
        let elapsed = edge - nanoseconds
        // Round down for negative values too, so that edges keep their order.
        let microseconds = elapsed >= 0 ? elapsed / 1000 : (elapsed - 999) / 1000
        return Stamp(
            boot: stamp.boot, uptime: Microseconds(stamp.uptime.rawValue + microseconds), wallOffset: stamp.wallOffset,
            isTrusted: stamp.isTrusted)
    }
}
