// Pure.
import Environment
import Model

/// Begin and end of reading.
extension SharedFeed {
    // MARK: Events

    mutating func setMembers(
        _ own: NodeID, _ present: [NodeID], now: MonotonicInstant, _ out: inout [SharedFeedDirective<Payload>]
    ) {
        if own != node {
            node = own
            restart(now: now, &out)
        }
        for node in self.present where !present.contains(node) { gatewayStopped(node, now: now) }
        self.present = present.sorted()
        if !present.isEmpty, firstPeerAt == nil { firstPeerAt = now }
        needsReview = true
    }

    /// Announces all routes under a new epoch, and waits until the others hand over.
    mutating func restart(now: MonotonicInstant, _ out: inout [SharedFeedDirective<Payload>]) {
        guard case .serving = phase else { return resetRoles() }
        epoch &+= 1
        announce(now: now, &out)
    }

    mutating func receiveEntry(_ entry: SharedFeedEntry?, of node: NodeID, now: MonotonicInstant) {
        guard node != self.node else { return }
        let known = peers.firstIndex { $0.node == node }
        if let known, peers[known].entry.epoch == entry?.epoch {
            if let entry { revise(peerAt: known, to: entry, now: now) }
            needsReview = true
            return
        }
        if let known {
            if peers[known].isUpToDate, !coversAbsence(of: node), absentees.count < SharedFeedLimits.absentees {
                absentees.append((node, peers[known].entry.routes))
            }
        }
        needsReview = true
        // A peer answers only once. After a start, that answer may overtake the peer's announcement.
        if known != nil || isDiscoveryComplete { completeReporters.removeAll { $0 == node } }
        // An answer of a legacy gateway does not say in which epoch it was sent.
        if entry == nil || answers[node]?.revisions == nil { answers[node] = nil }
        guard let entry else {
            if known != nil { gatewayStopped(node, now: now) }
            return peers.removeAll { $0.node == node }
        }
        let listener = listeners.first { $0.node == node && $0.epoch == entry.epoch }
        let missedSince = listener.map(\.missedSince) ?? missedSince(node)
        // Earlier versions apply all reports, so they get only those about messages that they missed.
        let next = firstReport(since: entry.answers ? neededSince(missedSince) : missedSince)
        var peer = Peer(
            node: node, entry: entry, since: listener?.since ?? now, missedSince: missedSince,
            next: listener?.next ?? next,
            handOverEnd: nextTaken)
        // The announcement may be that of a gateway that died long ago.
        peer.isActive = isPresent(node)
        peer.forwarded = listener?.forwarded ?? [:]
        listeners.removeAll { $0.node == node }
        peer.isCovered = coversAbsence(of: node)
        if let known {
            // Only its routes have changed; it was not away.
            if entry.epoch == peers[known].entry.epoch &+ 1 {
                peer.since = peers[known].since
                peer.forwarded = Dictionary(
                    uniqueKeysWithValues: forwardedReports.map { ($0.reporter, $0.range.upperBound) })
            }
            peers[known] = peer
        } else {
            peers.append(peer)
        }
    }

    mutating func linkUp(_ epoch: UInt64, _ hasSession: Bool, now: MonotonicInstant) {
        if case .serving = phase {
            lostAt = nil
            return
        }
        guard phase == .disconnected else { return }
        phase = .joining(since: now)
        self.epoch = epoch
        self.hasSession = hasSession
        absenceReports = 0
        queuedAt = hasSession ? now : nil
        isLive = (false, false)
        simultaneousMatches = 0
        addedAt = [:]
        // Reports from before the connection are discarded: peers send them again.
        earlyReports = EarlyReports()
        forwardedReports = []
        askedAt = nil
        completeReporters = []
        connectedAt = now
        backlogReports = EarlyReports()
        redeliveryReports = EarlyReports()
        unacknowledgedSince = nil
        coveringPeers = []
        needsReview = true
    }

    mutating func linkDown(now: MonotonicInstant) {
        switch phase {
        case .disconnected: break
        case .joining:
            phase = .disconnected
            needsReview = true
        case .serving:
            lostAt = lostAt ?? now
            lastReportAt = nil
        }
    }

    // MARK: Consequences

    mutating func proceed(now: MonotonicInstant, _ out: inout [SharedFeedDirective<Payload>]) {
        if !isDiscoveryComplete, settledAt.map({ $0 <= now }) ?? false {
            isDiscoveryComplete = true
            needsReview = true
        }
        updateRoles(now: now, &out)
        if let lostAt, lostAt.advanced(by: settings.linger) <= now {
            report(now: now, &out)
            withdraw(&out)
        }
        if case .joining = phase, isDiscoveryComplete, mayAnnounce(now: now) { announce(now: now, &out) }
        if case .serving(let since) = phase, !isConfirmed, mayBegin(since, now: now) { confirm(since, now: now) }
        if case .serving = phase, !isCurrent, isCaughtUp(now: now) { publishEntry(now: now, &out) }
        markWitnessed()
        if needsReview { review(&out) }
        expire(now: now, &out)
        requestReports(now: now, &out)
        report(now: now, &out)
    }

    /// A gateway begins to read once it has caught up, or earlier if it has messages that others may lack.
    private func mayAnnounce(now: MonotonicInstant) -> Bool {
        if !hasReadingPeers || (isCaughtUp(now: now) && announcementDelayedUntil == nil) { return true }
        // A peer may be about to announce a route that both have just added.
        let hasUnowned = unownedSince.map { $0.advanced(by: settings.askEvery) <= now } ?? false
        return hasAllReports && (!isBackedByPeers || hasUnowned)
    }

    /// `true` once the broker has delivered all queued messages, and the peers have had the time to receive them, too.
    func isCaughtUp(now: MonotonicInstant) -> Bool {
        queuedAt.map { $0.advanced(by: settings.handOverOverlap) <= now } ?? true
    }

    /// Marks the peers that have received all messages so far: when they stop, they miss only later ones.
    private mutating func markWitnessed() {
        guard isConfirmed, isCurrent, !memory.isFull else { return }
        for index in peers.indices where peers[index].entry.isCurrent && isPresent(peers[index].node) {
            guard hasConfirmed(peers[index], revision: additionRevision) else { continue }
            peers[index].isUpToDate = true
            absentees.removeAll { $0.node == peers[index].node }
        }
    }

    /// `true` if this gateway has read without interruption since before the other one went away.
    func coversAbsence(of node: NodeID) -> Bool { absentees.contains { $0.node == node } }

    /// Stops claiming to have all messages of a peer's absence, as this gateway has dropped or missed some. A peer that is
    /// present is covered again once both are up to date.
    ///
    /// - Parameter isAffected: Gets the routes of each peer; `nil` for a legacy gateway.
    mutating func endCoverage(where isAffected: (SharedFeedEntry.Routes?) -> Bool) {
        absentees.removeAll { isAffected($0.routes) }
        for index in peers.indices where isAffected(peers[index].entry.routes) { peers[index].isUpToDate = false }
    }

    private var settledAt: MonotonicInstant? {
        (startedAt?.advanced(by: settings.discoveryTimeout)).orEarlier(
            firstPeerAt?.advanced(by: settings.announcementTimeout))
    }

    private mutating func announce(now: MonotonicInstant, _ out: inout [SharedFeedDirective<Payload>]) {
        phase = .serving(since: now)
        confirmedAt = nil
        resetRoles()
        answers = [:]
        for index in peers.indices {
            peers[index].coversLocalAbsence = false
            // Peers wait for a hand-over from each epoch.
            peers[index].isAnswered = false
            peers[index].handOverEnd = nextTaken
        }
        publishEntry(now: now, &out)
        needsReview = true
    }

    mutating func publishEntry(now: MonotonicInstant, _ out: inout [SharedFeedDirective<Payload>]) {
        isCurrent = isCaughtUp(now: now)
        let entry = SharedFeedEntry(
            epoch: epoch, fingerprints: fingerprints, routes: routes, isCurrent: isCurrent, hasSession: hasSession)
        out.append(.announce(entry))
    }

    private func mayBegin(_ since: MonotonicInstant, now: MonotonicInstant) -> Bool {
        guard since.advanced(by: settings.activationDelay) <= now else { return false }
        return since.advanced(by: settings.handOverTimeout) <= now
            || peers.allSatisfy { answer(of: $0)?.hasHandedOver ?? false || !readsSameRoutes($0) }
    }

    private mutating func confirm(_ since: MonotonicInstant, now: MonotonicInstant) {
        confirmedAt = now
        needsReview = true
        // A peer that seemed to read all the time may have received nothing, so messages without a report are processed.
        // Only after a long absence are reports missing because there were too many.
        guard absenceReports.take() ?? 0 >= SharedFeedLimits.reports, hasSession, let connectedAt else { return }
        // Others have the messages from this gateway's absence. Only the latest may still be on their way to them.
        let end = MonotonicInstant(nanoseconds: since.nanoseconds - settings.handOverOverlap.nanoseconds)
        let past = claimFromStandby { feed, message in
            guard message.arrival < end else { return .stop }
            return message.arrival >= connectedAt && feed.wasReadByPeer(message.route) ? .take : .leave
        }
        counts.confirmed += UInt64(past.count)
    }

    private mutating func withdraw(_ out: inout [SharedFeedDirective<Payload>]) {
        phase = .disconnected
        lostAt = nil
        confirmedAt = nil
        resetRoles()
        endCoverage { _ in true }
        out.append(.announce(nil))
        needsReview = true
    }
}
