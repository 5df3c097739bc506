// Pure.
import Environment
import Model

/// Routes that come and go while a gateway reads: by a reload, an announced device, or a refused subscription. Other
/// routes are not interrupted.
///
/// A topic never moves to a gateway that has just subscribed to it, as the two gateways could not tell which message
/// was the first that both received. So a gateway is only the *backup* for a route that a peer reads already.
///
/// If no peer does, the gateway *claims* the route: it announces it as primary in a new revision, and processes it once
/// all peers have confirmed that revision. A peer that has the claim makes none of its own any more, and a peer that
/// made one before says so in its confirmation. Therefore all claimants know each other before the first message, and
/// rank the topics alike. Backups claim a route when its last primary is gone.
///
/// A gateway that *releases* a route counts as its primary until it has reported all messages that it processed.
///
/// A gateway that cannot store releases each route that a storing peer has, and becomes its backup. It stays that when
/// its card works again.
extension SharedFeed {
    /// Routes that were claimed or released.
    struct RouteChange: Sendable {
        /// Ascending.
        let routes: [RouteID]
        let revision: UInt64
        /// A peer that hangs must not stop these routes for longer.
        let deadline: MonotonicInstant
    }

    // MARK: Own routes

    mutating func setRoutes(
        _ new: [RouteID], now: MonotonicInstant, _ out: inout [SharedFeedDirective]
    ) {
        // If all gateways removed a route while its messages wait, each of them would process these.
        let ids = Set(new + undecidedRoutes).sorted()
        deferredRoutes = undecidedRoutes.allSatisfy(new.contains) ? nil : new
        let added = ids.filter { !routes.contains($0) }
        let removed = (routes.primary + routes.backup).subtracting(ids).sorted()
        guard !added.isEmpty || !removed.isEmpty else { return }
        routes.revision += 1
        routes.primary = routes.primary.subtracting(removed)
        routes.backup = (routes.backup.subtracting(removed) + added).sorted()
        needsReview = true
        if !added.isEmpty { noteAddition(added, now: now) }
        if !removed.isEmpty { noteRemoval(removed) }
        guard case .serving = phase else { return resetRoles() }
        claimOrphans(now: now)
        publishEntry(now: now, &out)
    }

    private mutating func noteAddition(_ added: [RouteID], now: MonotonicInstant) {
        guard phase != .disconnected else { return }
        additionRevision = routes.revision
        noteSubscription(to: added, now: now)
    }

    private mutating func noteRemoval(_ removed: [RouteID]) {
        forgetSubscription(to: removed)
        releaseEnd = nextTaken
    }

    /// Makes all routes primary, for a new epoch: its hand-over covers them all.
    mutating func resetRoles() {
        if !routes.backup.isEmpty { routes.revision += 1 }
        routes.primary = (routes.primary + routes.backup).sorted()
        routes.backup = []
        claims = []
    }

    /// Claims the backup routes that have no primary. Returns `true` if there were any.
    @discardableResult
    private mutating func claimOrphans(now: MonotonicInstant) -> Bool {
        let orphans = routes.backup.filter { route in
            !isLeftToPeer(route) && !peers.contains { isPresent($0.node) && $0.isPrimary(for: route) }
        }
        guard !orphans.isEmpty else { return false }
        routes.revision += 1
        routes.backup = routes.backup.subtracting(orphans)
        routes.primary = (routes.primary + orphans).sorted()
        claims.append(change(of: orphans, revision: routes.revision, now: now))
        return true
    }

    private func change(of routes: [RouteID], revision: UInt64, now: MonotonicInstant) -> RouteChange {
        RouteChange(routes: routes, revision: revision, deadline: now.advanced(by: settings.handOverTimeout))
    }

    func isClaiming(_ route: RouteID) -> Bool { claims.contains { $0.routes.holds(route) } }

    // MARK: An unwritable card

    mutating func setCanStore(_ canStore: Bool, now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        self.canStore = canStore
        needsReview = true
        guard case .serving = phase else { return }
        yieldRoutes()
        publishEntry(now: now, &out)
    }

    /// Returns `true` if this gateway cannot store, and a present peer that can has the route.
    func isLeftToPeer(_ route: RouteID) -> Bool {
        guard !canStore else { return false }
        return peers.contains { isPresent($0.node) && $0.entry.canStore && $0.entry.routes.contains(route) }
    }

    /// Releases the primary routes that are left to a peer. Returns `true` if there were any.
    @discardableResult
    mutating func yieldRoutes() -> Bool {
        guard !canStore else { return false }
        let yielded = routes.primary.filter(isLeftToPeer)
        guard !yielded.isEmpty else { return false }
        routes.revision += 1
        routes.primary = routes.primary.subtracting(yielded)
        routes.backup = (routes.backup + yielded).sorted()
        releaseEnd = nextTaken
        needsReview = true
        return true
    }

    // MARK: Routes of peers

    /// Applies a later announcement of the same epoch.
    mutating func revise(peerAt index: Int, to entry: SharedFeedEntry, now: MonotonicInstant) {
        let old = peers[index].entry.routes
        peers[index].entry = entry
        let new = entry.routes
        guard old.revision != new.revision else { return }
        let released = old.primary.subtracting(new.primary)
        if !released.isEmpty { peers[index].releases.append(change(of: released, revision: new.revision, now: now)) }
        // A backup has nothing to report, so its routes end at once.
        let ended = old.backup.filter { !new.contains($0) }
        if !ended.isEmpty { discardUnread(of: ended) }
        noteAddition(of: (new.primary + new.backup).filter { !old.contains($0) }, byPeerAt: index)
    }

    /// The revisions for a frame to the peer; `nil` unless this gateway serves.
    func revisions(for peer: Peer) -> ReportFrame.Revisions? {
        guard case .serving = phase else { return nil }
        let isReleased = open.allSatisfy { $0.id.rawValue >= releaseEnd }
        return ReportFrame.Revisions(
            epoch: epoch, own: routes.revision,
            released: isReleased ? routes.revision : peer.sentRevisions?.released ?? 0,
            received: peer.entry.routes.revision)
    }

    /// What the peer has sent since it began its present epoch.
    func answer(of peer: Peer) -> Answer? {
        guard let answer = answers[peer.node] else { return nil }
        return answer.revisions?.epoch == peer.entry.epoch ? answer : nil
    }

    /// `true` if the peer has received this revision, and this gateway has received all claims that the peer made
    /// before.
    func hasConfirmed(_ peer: Peer, revision: UInt64) -> Bool {
        guard let revisions = answer(of: peer)?.revisions else { return false }
        return revisions.received >= revision && revisions.own <= peer.entry.routes.revision
    }

    // MARK: Consequences

    /// Ends the releases and claims that are complete, and claims the routes that have lost their primary.
    mutating func updateRoles(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        if let deferredRoutes, undecidedRoutes.isEmpty { setRoutes(deferredRoutes, now: now, &out) }
        for index in peers.indices where !peers[index].releases.isEmpty { endReleases(ofPeerAt: index, now: now) }
        guard case .serving = phase else { return }
        if yieldRoutes() { publishEntry(now: now, &out) }
        if needsReview, claimOrphans(now: now) { publishEntry(now: now, &out) }
        guard !claims.isEmpty else { return }
        let pending = claims.filter { claim in
            claim.deadline > now && peers.contains { isPresent($0.node) && !hasConfirmed($0, revision: claim.revision) }
        }
        if pending.count < claims.count { needsReview = true }
        claims = pending
    }

    private mutating func endReleases(ofPeerAt index: Int, now: MonotonicInstant) {
        let reported = answer(of: peers[index])?.revisions?.released ?? 0
        while let release = peers[index].releases.first, release.revision <= reported || release.deadline <= now {
            peers[index].releases.removeFirst()
            needsReview = true
            discardUnread(of: release.routes)
        }
    }
}

extension SharedFeed.Peer {
    func isPrimary(for route: RouteID) -> Bool {
        entry.routes.primary.holds(route) || releases.contains { $0.routes.holds(route) }
    }
}
