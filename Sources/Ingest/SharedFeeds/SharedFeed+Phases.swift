// Pure.
import Environment
import Model

/// Begin and end of reading.
extension SharedFeed {
    // MARK: Events

    mutating func setMembers(
        _ own: NodeID, _ present: [NodeID], now: MonotonicInstant, _ out: inout [SharedFeedDirective]
    ) {
        if own != node {
            node = own
            restart(now: now, &out)
        }
        for node in self.present where !present.contains(node) { gatewayStopped(node) }
        self.present = present.sorted()
        if !present.isEmpty, firstPeerAt == nil { firstPeerAt = now }
        needsReview = true
    }

    /// Announces all routes under a new epoch, and waits until the others hand over.
    mutating func restart(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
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
        noteNewEpoch(of: node, endingThatAt: known)
        needsReview = true
        // An answer without revisions does not say in which epoch it was sent.
        if entry == nil || answers[node]?.revisions == nil { answers[node] = nil }
        guard let entry else {
            if known != nil { gatewayStopped(node) }
            return peers.removeAll { $0.node == node }
        }
        let peer = makePeer(node, entry, replacing: known.map { peers[$0] }, now: now)
        if let known { peers[known] = peer } else { peers.append(peer) }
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
        queuedAt = hasSession ? now : nil
        beginGuessing(now: now)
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
            hastenReports()
        }
    }

    // MARK: Consequences

    mutating func proceed(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        if !isDiscoveryComplete, discoveryEnd.map({ $0 <= now }) ?? false {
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
        goOnGuessing(now: now, &out)
    }

    /// A message has come from the broker's queue.
    mutating func noteBacklog(now: MonotonicInstant) { queuedAt = now }

    /// `true` once the broker has delivered all queued messages, and the peers have had the time to receive them, too.
    func isCaughtUp(now: MonotonicInstant) -> Bool {
        queuedAt.map { $0.advanced(by: settings.handOverOverlap) <= now } ?? true
    }

    /// When the search for other gateways ends.
    var discoveryEnd: MonotonicInstant? {
        let latest = startedAt?.advanced(by: settings.discoveryTimeout)
        return wasChallenged ? latest : latest.orEarlier(firstPeerAt?.advanced(by: settings.announcementTimeout))
    }

    private mutating func announce(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        phase = .serving(since: now)
        confirmedAt = nil
        resetRoles()
        yieldRoutes()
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

    mutating func publishEntry(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        isCurrent = isCaughtUp(now: now)
        let entry = SharedFeedEntry(
            epoch: epoch, routes: routes, isCurrent: isCurrent, hasSession: hasSession,
            canStore: canStore)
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
        dropCoveredBacklog(announcedAt: since)
    }

    private mutating func withdraw(_ out: inout [SharedFeedDirective]) {
        phase = .disconnected
        lostAt = nil
        confirmedAt = nil
        resetRoles()
        endCoverage { _ in true }
        out.append(.announce(nil))
        needsReview = true
    }
}
