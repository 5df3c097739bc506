package import APIDocuments
package import GatewayCore
import RingLog

extension RepairDocument {
    /// `nil` if no repair was ordered in this process.
    package init?(core: GatewayCore) {
        guard let pass = core.maintenance.repair else { return nil }
        self.init()
        switch pass.state {
        case .reading: state = .reading
        case .waiting: state = .waiting
        case .done: state = .done
        case .ended(let reason):
            state = .ended
            self.reason = reason
        }
        segments = pass.segments
        segmentsRead = pass.segmentsRead
        bytes = pass.bytesRead
        damaged = pass.damaged
        unanswered = pass.unanswered
        restored = core.restoredByRepair
        missing = core.ring.lostReadings
    }
}
