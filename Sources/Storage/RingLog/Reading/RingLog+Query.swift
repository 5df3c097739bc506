import LogFormat
package import Model

extension RingLog {
    /// A query for readings from `from` up to, but not including, `to`, in all logs that this ring created, and with
    /// `copies` in all others too. At most `limit` readings: the newest with `newestFirst`, else the oldest.
    package func queryPlan(
        from: UnixTime?, to: UnixTime?, newestFirst: Bool, limit: Int, after: QueryPlace? = nil, copies: Bool = false
    ) -> QueryPlan {
        queryPlan(from: from, to: to, newestFirst: newestFirst, limit: limit, after: after) { log in
            copies || indexes[log]?.origin == .own ? .all : .nothing
        }
    }

    /// A query for the parts of logs that `scope` returns, for readings behind `after` in the order of time.
    ///
    /// - Parameter blocks: Maximum number of blocks whose times do not overlap the start of the answer. The answer ends
    ///   before the first block that is left out. Blocks with uncertain times, and those that reach back to the start,
    ///   are always included.
    package func queryPlan(
        from: UnixTime?, to: UnixTime?, newestFirst: Bool, limit: Int, after: QueryPlace? = nil,
        blocks: Int = .max, scope: (LogID) -> LogScope
    ) -> QueryPlan {
        let bound = after?.nextTime(newestFirst: newestFirst)
        let from = newestFirst ? from : [from, bound].compactMap(\.self).max()
        let start = newestFirst ? [bound, to].compactMap(\.self).min() : from
        var list = CandidateList(newestFirst: newestFirst, start: start, most: blocks)
        for log in logOrder {
            let part = scope(log)
            if case .nothing = part { continue }
            for entry in indexes[log]?.entries ?? [] {
                let earliest = UnixTime(entry.earliest)
                let latest = UnixTime(entry.latest)
                if entry.isTrusted {
                    if let from, latest < from { continue }
                    if let to, earliest >= to { continue }
                    if newestFirst, let bound, earliest > bound { continue }
                }
                guard list.includes(earliest, latest, isTrusted: entry.isTrusted) else { continue }
                for entry in part.parts(of: entry) {
                    list.append(
                        QueryPlan.Candidate(
                            log: log, place: place(of: entry), first: entry.first, end: entry.end, earliest: earliest,
                            latest: latest, isTrusted: entry.isTrusted))
                }
            }
        }
        list.cut()
        var known: [Int: SeriesTable] = [:]
        for candidate in list.all where known[candidate.place.segment] == nil {
            known[candidate.place.segment] = table(of: candidate.place.segment)
        }
        return QueryPlan(
            store: store, geometry: options.geometry, tables: known, clocks: clocks, candidates: list.all, from: from,
            to: to, newestFirst: newestFirst, limit: limit, after: after, completeUntil: list.horizon)
    }
}

/// The first blocks of a query in the order of time. Drops surplus blocks regularly, so that it never holds many more
/// than it returns.
private struct CandidateList {
    private(set) var all: [QueryPlan.Candidate] = []
    /// Start of the part that was left out.
    private(set) var horizon: UnixTime?
    private let newestFirst: Bool
    /// Start of the answer.
    private let start: UnixTime?
    private let most: Int

    init(newestFirst: Bool, start: UnixTime?, most: Int) {
        self.newestFirst = newestFirst
        self.start = start
        self.most = most
    }

    /// `true` if the block is not completely behind the horizon.
    func includes(_ earliest: UnixTime, _ latest: UnixTime, isTrusted: Bool) -> Bool {
        guard isTrusted, let horizon else { return true }
        return newestFirst ? latest > horizon : earliest < horizon
    }

    mutating func append(_ candidate: QueryPlan.Candidate) {
        all.append(candidate)
        if all.count / 2 >= most, all.count.nonzeroBitCount == 1 { cut() }
    }

    /// Blocks with uncertain times come first, because they can never be left out unread. Then come those that reach
    /// back to the start, without which the answer could not begin. Then follow `most` others.
    mutating func cut() {
        all.sort { left, right in
            if left.isTrusted != right.isTrusted { return !left.isTrusted }
            return newestFirst ? left.latest > right.latest : left.earliest < right.earliest
        }
        let needed = all.prefix(while: isNeeded).count
        guard all.count - needed > most else { return }
        let first = all[needed + most]
        horizon = newestFirst ? first.latest : first.earliest
        all.removeSubrange((needed + most)...)
    }

    private func isNeeded(_ candidate: QueryPlan.Candidate) -> Bool {
        guard candidate.isTrusted else { return true }
        guard let start else { return false }
        return newestFirst ? candidate.latest >= start : candidate.earliest <= start
    }
}
