import Model

/// Makes damaged readings pending again if they can be read again, for example after a temporary disk fault or from a
/// peer's copy. This is the only case in which the watermark goes back.
///
/// | readings | result |
/// |---|---|
/// | damaged, above the watermark | pending |
/// | below the watermark, if any there are counted as damaged | pending; the offsets in between become runs |
/// | all others | unchanged |
///
/// Some of the readings below the watermark may have been sent already, but a duplicate is better than a loss.
extension CompletedOffsets {
    /// - Parameter ranges: Readings that can be read again: ascending, disjoint.
    /// - Parameter known: Known results below the watermark. All others there were uploaded.
    /// - Returns: `true` if any completed reading became pending.
    mutating func reopen(_ ranges: [Range<Offset>], known: [Run]) -> Bool {
        let lost = counted(known)
        let below =
            prefix.damaged > 0 ? ranges.map { $0.clamped(to: .zero..<watermark) }.filter { !$0.isEmpty } : []
        let start = below.first?.lowerBound ?? watermark
        let unfolded = start..<watermark
        let pieces =
            lost.map { Run(range: $0.range.clamped(to: unfolded), kind: $0.kind) }
            + Run(range: unfolded, kind: .uploaded).cut(by: below) + runs.flatMap { $0.without(ranges) }
        guard let anew = Self(watermark: start, counts: UploadCounts(), pieces) else { return false }
        let above = runs.reduce(0) { $0 + $1.count - $1.without(ranges).reduce(0) { $0 + $1.count } }
        let reopened = ranges.reduce(0) { $0 + anew.pendingCount(in: $1) - pendingCount(in: $1) }
        guard reopened > 0 else { return false }
        // The prefix below `start` keeps the counts that the pieces do not contain. At most as many reopened readings
        // were damaged as are counted damaged and not lost now.
        var rest = UploadCounts()
        for result in counts.results where result != .uploaded {
            rest.add(counts[result] - min(counts[result], anew.counts[result]), result)
        }
        let gone = lost.reduce(0) { $1.kind == .damaged ? $0 + $1.count : $0 }
        let likely = above + min(reopened - above, Int(prefix.damaged) - gone)
        let tooMany = Int(rest.completed) - Int(start.rawValue)
        _ = rest.subtract(UInt64(min(max(likely, tooMany), reopened)), .damaged)
        guard let whole = Self(watermark: start, counts: rest, pieces) else { return false }
        self = whole
        return true
    }

    private func pendingCount(in range: Range<Offset>) -> Int { pending(in: range).reduce(0) { $0 + $1.count } }

    private init?(watermark: Offset, counts: UploadCounts, _ pieces: [Run]) {
        self.init(
            watermark: watermark, refused: counts.refused, damaged: counts.damaged, evicted: counts.evicted)
        for piece in pieces { complete(piece.range, as: piece.kind) }
    }

    /// The runs of `known` that fit into the counts of the prefix. A reading that is lost now may have been uploaded
    /// before.
    private func counted(_ known: [Run]) -> [Run] {
        var budget = prefix
        return known.compactMap { run in
            let range = run.range.clamped(to: .zero..<watermark)
            let count = UInt64(range.count)
            guard budget[run.kind] >= count, budget.subtract(count, run.kind) > 0 else { return nil }
            return Run(range: range, kind: run.kind)
        }
    }
}

extension CompletedOffsets.Run {
    var count: Int { range.count }

    /// The run without `ranges`, if it is damaged; otherwise the whole run.
    fileprivate func without(_ ranges: [Range<Offset>]) -> [Self] { kind == .damaged ? cut(by: ranges) : [self] }

    /// `others` are ascending and disjoint.
    fileprivate func cut(by others: [Range<Offset>]) -> [Self] {
        range.without(others).filter { !$0.isEmpty }.map { Self(range: $0, kind: kind) }
    }
}
