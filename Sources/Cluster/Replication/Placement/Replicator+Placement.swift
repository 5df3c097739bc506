package import Model

/// Selects the gateways that should hold a log: the first K live ones by rank. The log's own gateway ranks first, and
/// its clones (``Holdings/isClone``) last.
extension Replicator {
    mutating func setMembers(alive: [NodeID], known: [NodeID]) {
        let alive = alive.ascending(with: node)
        var known = known.ascending(with: node)
        for node in alive.missing(in: known) { known.insertSorted(node) }
        guard alive != self.alive || known != self.known else { return }
        let left = self.alive.missing(in: alive)
        let joined = alive.missing(in: self.alive)
        let copiesBefore = self.alive.count == copies ? nil : copies
        self.alive = alive
        self.known = known
        let gone = fetches.filter { !isAlive($0.peer) }
        for fetch in gone { drop(fetch) }
        for log in sortedLogs {
            if copiesBefore == copies, copies < alive.count, clones(of: log).isEmpty {
                updateTargets(of: log, left: left, joined: joined)
            } else {
                place(log)
            }
            markDirty(log)
        }
    }

    mutating func place(_ log: LogName) {
        let targets = targets(of: log)
        logs[log]?.place(on: targets, self: node)
    }

    private func clones(of log: LogName) -> [NodeID] { logs[log]?.claims.filter(\.holdings.isClone).map(\.node) ?? [] }

    /// Applies a membership change to one log. The relative order of the other members stays the same, so all weights
    /// are computed again only if a target left.
    private mutating func updateTargets(of log: LogName, left: [NodeID], joined: [NodeID]) {
        guard var targets = logs[log]?.targets else { return }
        if left.contains(where: { targets.contains($0) }) {
            targets = self.targets(of: log)
        } else if !joined.isEmpty {
            targets = Placement.holders(of: log, among: targets + joined, copies)
        }
        logs[log]?.place(on: targets, self: node)
    }

    func isAlive(_ node: NodeID) -> Bool { alive.position(of: node).isThere }

    func isKnown(_ node: NodeID) -> Bool { known.position(of: node).isThere }

    /// Number of live gateways that should hold each log.
    package var copies: Int { min(settings.copies.count(of: known.count), alive.count) }

    /// The live gateways that should hold the log, in no particular order. Where all should, the logs share one array.
    func targets(of log: LogName) -> [NodeID] {
        copies == alive.count ? alive : placement(of: log)
    }

    /// The live gateways that should hold the log, in order of rank.
    package func placement(of log: LogName) -> [NodeID] {
        let clones = clones(of: log)
        let others = Placement.holders(
            of: log, among: clones.isEmpty ? alive : alive.filter { !clones.contains($0) }, copies)
        return others + clones.filter(isAlive).prefix(copies - others.count)
    }
}
