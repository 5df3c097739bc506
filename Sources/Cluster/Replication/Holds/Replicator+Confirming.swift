import Environment
package import Model

/// The holds that a leaving gateway has requested.
struct Confirmations: Sendable {
    struct Request: Sendable {
        let id: HoldID
        var granted: [NodeID: OffsetRanges] = [:]
    }

    var logs: [LogName: Request] = [:]
    var nextRequests: MonotonicInstant?
}

/// A claim may be out of date: its gateway may be cut off, and have evicted the readings since. So a gateway that
/// leaves gives up its disk only if, for each reading, one peer has granted a hold.
extension Replicator {
    /// The readings here that are not uploaded, and for which no live peer has granted a hold; ascending by log. The
    /// parameters are those of ``heldOnlyHere(besides:claimed:)``.
    package func unconfirmedRanges(
        besides completed: (LogName) -> OffsetRanges, claimed: (LogName, NodeID) -> OffsetRanges
    )
        -> [(log: LogName, ranges: OffsetRanges)]
    {
        sortedLogs.compactMap { log in
            var ranges = rangesNeedingCopies(of: log, besides: completed, claimed: claimed)
            for peer in logs[log]?.claims ?? [] where isAlive(peer.node) {
                guard let granted = confirmations.logs[log]?.granted[peer.node] else { continue }
                ranges.subtract(granted.intersection(peer.ranges))
            }
            return ranges.isEmpty ? nil : (log, ranges)
        }
    }

    /// Requests holds from all live holders, for a few logs at a time.
    mutating func requestConfirmations(
        of wanted: [LogName], _ now: MonotonicInstant, _ directives: inout [ReplicationDirective],
        _ generator: inout some RandomNumberGenerator
    ) {
        guard !wanted.isEmpty, confirmations.nextRequests ?? now <= now else { return }
        confirmations.nextRequests = now.advanced(by: ReplicatorLimits.confirmationInterval)
        for log in wanted.prefix(ReplicatorLimits.holds) {
            guard let state = logs[log] else { continue }
            let id = confirmations.logs[log]?.id ?? HoldID(generator.next())
            if confirmations.logs[log] == nil { confirmations.logs[log] = Confirmations.Request(id: id) }
            for peer in state.claims where isAlive(peer.node) {
                let ranges = state.held.subtracting(state.uploaded).intersection(peer.ranges)
                guard !ranges.isEmpty else { continue }
                let frame = ReplicationFrame.holdRequest(id, log, ranges.bounded(to: ReplicatorLimits.ranges))
                directives.append(.frame(frame.encoded, to: peer.node))
            }
        }
    }

    /// Ignores a grant that answers another request.
    mutating func receiveConfirmation(_ id: HoldID, _ log: LogName, _ ranges: OffsetRanges, from peer: NodeID) {
        guard confirmations.logs[log]?.id == id else { return }
        confirmations.logs[log]?.granted[peer] = ranges
    }
}
