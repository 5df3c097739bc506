package import Environment
package import Model

/// The upload state of one log at one sink, for status displays.
package struct LogAssignmentView: Hashable, Sendable {
    /// The reason why this gateway does not upload a log with pending readings.
    package enum Wait: Hashable, Sendable {
        /// A peer uploads the log.
        case peer
        /// The gateway waits for a higher rank, or for receipts that peers should publish. It decides again at `until`.
        case rank(until: MonotonicInstant)
        /// Receipts of peers are being checked.
        case proof
        /// The next rank has not acknowledged the last receipts.
        case acknowledgement
    }

    package let log: LogName
    /// Number of readings that are held here and need an upload, as far as this gateway knows.
    package let pending: UInt64
    /// `true` while this gateway uploads the log.
    package let isUploadedHere: Bool
    /// Live peers that upload the log, ascending.
    package let uploaders: [NodeID]
    /// `nil` if nothing is pending, or if this gateway may upload.
    package let wait: Wait?
}

extension UploadCoordinator {
    /// All logs with readings that are pending here for a sink, or that a peer uploads to it; ascending.
    package func overview(of sink: SinkID, now: MonotonicInstant) -> [LogAssignmentView] {
        var views: [LogAssignmentView] = []
        for assignment in assignments where assignment.key.sink == sink {
            let held = logs[assignment.key.log]?.holds ?? OffsetRanges()
            let pending = held.subtracting(assignment.completed).readings
            let uploaders = assignment.peers.filter { peer in
                isAlive(peer.node) && reaches(peer.node, sink) && peer.isActive(now, timeout: settings.heartbeatTimeout)
            }
            guard pending > 0 || !uploaders.isEmpty else { continue }
            views.append(
                LogAssignmentView(
                    log: assignment.key.log, pending: pending, isUploadedHere: assignment.isStarted && pending > 0,
                    uploaders: uploaders.map(\.node).sorted(),
                    wait: pending > 0 ? wait(assignment, isContested: !uploaders.isEmpty, now: now) : nil))
        }
        return views.sorted { $0.log < $1.log }
    }

    private func wait(_ assignment: LogAssignment, isContested: Bool, now: MonotonicInstant) -> LogAssignmentView.Wait?
    {
        if assignment.isStarted { return assignment.announcedAllowance == .chunks(0) ? .acknowledgement : nil }
        if isContested { return .peer }
        guard let due = assignment.reviewDue, due > now else { return .proof }
        return .rank(until: due)
    }
}
