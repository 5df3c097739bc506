import Environment
package import Model

/// Selects the gateways that should hold a log: the first K live ones by rank. The log's own gateway ranks first, and
/// its clones (``Holdings/isClone``) last.
///
/// A gateway that does not store its copies is passed over like a dead one. Each gateway watches the holders of its own
/// open log (``CopyWatch``), and publishes the result, so that all come to the same holders. No gateway passes over
/// itself, so a stalled one keeps trying, and its progress ends the stall.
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
        let stalledBefore = exchange(&stalledPeers, with: reportedStalledPeers)
        let isNoneStalled = stalledBefore.isEmpty && stalledPeers.isEmpty
        for log in sortedLogs {
            if joined.contains(log.node) { logs[log]?.followedFrom = nil }
            if copiesBefore == copies, copies < alive.count, isNoneStalled, clones(of: log).isEmpty {
                updateTargets(of: log, left: left, joined: joined)
            } else {
                place(log)
            }
            markDirty(log)
        }
    }

    /// Looks at the holders of the open log, if it has changed or one of them has had its time.
    mutating func watchHolders(_ now: MonotonicInstant) {
        guard let log = watch.log, logs[log]?.isDirty == true || stallDeadline.map({ $0 <= now }) ?? false else {
            return
        }
        // A change of the stalled peers makes others holders, whose time begins then.
        while let state = logs[log], watch.update(state, alive: alive, settings: settings, now: now) {
            updateStalledPeers()
            place(log)
            markDirty(log)
            markUnpublished(log)
        }
    }

    /// The next time at which a peer may become stalled.
    var stallDeadline: MonotonicInstant? { watch.waitingSince?.advanced(by: settings.stallTimeout) }

    /// Records what the own gateway of a log has published about its holders.
    mutating func setStalledPeers(_ peers: [NodeID], of log: LogName) {
        guard peers != stallReports.first(where: { $0.log == log })?.peers ?? [] else { return }
        stallReports.removeAll { $0.log == log }
        if !peers.isEmpty { stallReports.append((log, peers)) }
        updateStalledPeers()
    }

    mutating func updateStalledPeers() {
        guard exchange(&stalledPeers, with: reportedStalledPeers) != stalledPeers else { return }
        for log in sortedLogs {
            place(log)
            markDirty(log)
        }
    }

    /// The live peers that are stalled according to any live gateway, ascending.
    private var reportedStalledPeers: [NodeID] {
        let reported = watch.stalled + stallReports.filter { isAlive($0.log.node) }.flatMap(\.peers)
        return alive.filter { $0 != node && reported.contains($0) }
    }

    /// The live gateways that can store the log, ascending. For its own open log, this gateway relies on its own watch.
    private func candidates(for log: LogName) -> [NodeID] {
        guard !stalledPeers.isEmpty else { return alive }
        let passedOver = log == watch.log ? watch.stalled : stalledPeers
        return alive.filter { $0 == log.node || !passedOver.contains($0) }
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

    /// Number of live gateways that should hold each log, if none is stalled.
    package var copies: Int { min(settings.copies.count(of: known.count), alive.count) }

    /// The live gateways that should hold the log, in no particular order. Where all should, the logs share one array.
    func targets(of log: LogName) -> [NodeID] {
        copies == alive.count ? candidates(for: log) : placement(of: log)
    }

    /// The live gateways that should hold the log, in order of rank.
    package func placement(of log: LogName) -> [NodeID] {
        let clones = clones(of: log)
        let candidates = candidates(for: log)
        let others = Placement.holders(
            of: log, among: clones.isEmpty ? candidates : candidates.filter { !clones.contains($0) }, copies)
        return others + clones.filter(candidates.contains).prefix(copies - others.count)
    }
}
