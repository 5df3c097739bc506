package import Model

/// Answers which readings may be released.
extension UploadCoordinator {
    /// Ranges of a log that every required sink has, or will never get from this gateway; `nil` if no gateway requires
    /// a sink.
    package func completedRanges(_ log: LogName) -> OffsetRanges? { atRequiredSinks(log) { $0.completed } }

    /// The ranges that a peer claims to have completed at every required sink. This is no proof.
    package func completedRanges(_ log: LogName, claimedBy peer: NodeID) -> OffsetRanges {
        atRequiredSinks(log) { $0.claimed(by: peer) } ?? OffsetRanges()
    }

    /// Readings that the sink lacks and only this gateway can upload: neither the log's own gateway nor a peer with
    /// this sink is alive and holds them. Logs without such readings are left out.
    package func pendingOnlyHere(for sink: SinkID) -> [(log: LogName, ranges: OffsetRanges)] {
        var found: [(log: LogName, ranges: OffsetRanges)] = []
        for assignment in assignments where assignment.key.sink == sink {
            let log = assignment.key.log
            guard let holders = logs[log] else { continue }
            var pending = holders.holds.subtracting(assignment.completed)
            for (peer, holds) in holders.peers where isAlive(peer) && (peer == log.node || hasSink(peer, sink)) {
                pending.subtract(holds)
            }
            if !pending.isEmpty { found.append((log, pending)) }
        }
        return found
    }

    private func atRequiredSinks(_ log: LogName, _ ranges: (LogAssignment) -> OffsetRanges?) -> OffsetRanges? {
        var common: OffsetRanges?
        for sink in required {
            let completed = slots[UploadKey(sink: sink, log: log)].flatMap { ranges(assignments[$0]) } ?? OffsetRanges()
            common = common.map { $0.intersection(completed) } ?? completed
        }
        return common
    }

    /// The offset below which every required sink has all readings of the log, on any gateway. Zero if a sink lacks the
    /// first one; `nil` if no gateway requires a sink. Readings that were never held here are not proved, and end the
    /// range.
    package func releasable(_ log: LogName) -> Offset? { completedRanges(log)?.prefixEnd }

    /// The offset below which no reading held here needs an upload, so that this gateway may release them. At least
    /// ``releasable(_:)``, as readings that are not held here do not matter; `nil` if no gateway requires a sink.
    package func releasableHere(_ log: LogName) -> Offset? {
        guard let completed = completedRanges(log) else { return nil }
        guard let holds = logs[log]?.holds else { return completed.prefixEnd }
        let needed = holds.subtracting(completed)
        return max(needed.lowest ?? holds.end, completed.prefixEnd)
    }

    /// `true` if no reading held here needs an upload to a required sink.
    package func isComplete(_ log: LogName) -> Bool {
        guard let holds = logs[log]?.holds, let completed = completedRanges(log) else { return true }
        return completed.contains(holds)
    }

    /// Ranges of the log that the sink is proved to have.
    package func proved(_ sink: SinkID, _ log: LogName) -> OffsetRanges {
        slots[UploadKey(sink: sink, log: log)].map { assignments[$0].proved } ?? OffsetRanges()
    }

    /// Ranges of the log that the sink is known to have refused.
    package func refused(_ sink: SinkID, _ log: LogName) -> OffsetRanges {
        slots[UploadKey(sink: sink, log: log)].map { assignments[$0].refused } ?? OffsetRanges()
    }

    /// The pending readings to which this gateway limits its upload, as gateways of higher rank have evicted them;
    /// `nil` if it has no limit.
    package func limitedRanges(_ sink: SinkID, _ log: LogName) -> OffsetRanges? {
        guard let slot = slots[UploadKey(sink: sink, log: log)], let limit = assignments[slot].limit else { return nil }
        return pending(slot).intersection(.zero..<limit)
    }

    /// `true` while the claims of this gateway say that it uploads the log to the sink.
    package func isWorking(_ sink: SinkID, _ log: LogName) -> Bool {
        slots[UploadKey(sink: sink, log: log)].map { assignments[$0].isWorking } ?? false
    }
}
