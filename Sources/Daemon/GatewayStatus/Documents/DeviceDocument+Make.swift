package import APIDocuments
package import Devices
package import Environment
package import GatewayCore
package import Model
package import Supervision
import SupervisionCore

extension DeviceDocument {
    /// - Parameters:
    ///   - child: The device in the supervision tree; `nil` if it does not run.
    ///   - now: The present moment.
    ///   - wall: The same by the wall clock.
    package init(
        _ device: DeviceID, status: DeviceStatus, child: TreeNode?, ledger: Ledger, now: MonotonicInstant,
        wall: UnixTime
    ) {
        self.init()
        id = device.rawValue
        state = status.staleSince != nil ? "stale" : child?.state.rawValue ?? "running"
        restarts = child?.restarts ?? 0
        lastReading = status.lastReadingAt.map {
            UnixTime(wall.rawValue - $0.duration(to: now).nanoseconds / 1_000_000)
        }
        series = status.seriesCount
        counts = ReadingCountsDocument(ledger[device], waiting: ledger.waiting(device))
        lastError = child?.lastFailure ?? status.lastRejection?.detail
    }
}
