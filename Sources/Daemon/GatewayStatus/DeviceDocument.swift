package import Catalogue
package import Devices
package import Environment
package import GatewayCore
package import Model
package import Supervision
import SupervisionCore

/// A device in the answer of `covey devices --json`.
package struct DeviceDocument: Sendable {
    private let id: DeviceID
    private let driver: String
    private let status: DeviceStatus
    /// The device in the supervision tree; `nil` if it does not run.
    private let child: TreeNode?
    /// The name of the other gateway that processes the device's messages; `nil` if this one does.
    private let owner: String?
    private let retirement: Retirement?

    package init(
        _ id: DeviceID, driver: String, status: DeviceStatus, child: TreeNode?, owner: String?,
        retirement: Retirement? = nil
    ) {
        self.id = id
        self.driver = driver
        self.status = status
        self.child = child
        self.owner = owner
        self.retirement = retirement
    }

    /// - Parameters:
    ///   - now: The present moment.
    ///   - wall: The same by the wall clock.
    package func write(to json: inout JSONWriter, ledger: Ledger, now: MonotonicInstant, wall: UnixTime) {
        json.object { json in
            json.member("id", id.rawValue)
            json.member("driver", driver)
            let state = status.staleSince != nil ? "stale" : child?.state.rawValue ?? "running"
            json.member("state", retirement == nil ? state : "retired")
            json.member("restarts", child?.restarts ?? 0)
            json.member(
                "last_t",
                status.lastReadingAt.map { wall.rawValue - $0.duration(to: now).nanoseconds / 1_000_000 })
            json.member("series", status.seriesCount)
            ledger[id].write(to: &json, waiting: ledger.waiting(id))
            json.member("taken_by", owner)
            json.member("last_error", child?.lastFailure ?? status.lastRejection?.detail)
        }
    }
}
