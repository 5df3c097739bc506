package import GatewayCore
package import Model
import RingLog

/// The progress of a ``RepairPass``: the answer to its order, and the member `repair` of ``RingDocument``.
package struct RepairDocument: Sendable {
    private let pass: RepairPass
    /// Own readings that peers have restored since the order.
    private let restored: Int
    /// Own readings that are damaged and not restored, of all processes.
    private let missing: Int

    /// `nil` if no repair was ordered in this process.
    package init?(core: GatewayCore) {
        guard let pass = core.maintenance.repair else { return nil }
        self.pass = pass
        restored = core.restoredByRepair
        missing = core.ring.lostReadings
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("state", word)
            json.member("segments", pass.segments)
            json.member("segments_read", pass.segmentsRead)
            json.member("bytes", pass.bytesRead)
            json.member("damaged", pass.damaged)
            json.member("unanswered", pass.unanswered)
            json.member("restored", restored)
            json.member("missing", missing)
            json.member("reason", reason)
        }
    }

    private var reason: String? {
        if case .ended(let reason) = pass.state { reason } else { nil }
    }

    private var word: String {
        switch pass.state {
        case .reading: "reading"
        case .waiting: "waiting"
        case .done: "done"
        case .ended: "ended"
        }
    }
}
