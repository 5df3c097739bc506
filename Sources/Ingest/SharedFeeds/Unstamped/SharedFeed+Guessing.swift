// Pure.
package import Environment
import Model

/// The way of messages without stamps, and all places where the rest of ``SharedFeed`` calls into it.
///
/// The owner acknowledges a message when it is durable, and reports a hash of its content. The others acknowledge it at
/// once, and remember it until such a report. Equal messages differ only by their order and their times, so this is a
/// guess, and prefers duplicates to losses.
///
/// **It gets no further special cases.** Its duplicates are documented, and stamps are their remedy. Its frames also
/// carry the hand-over, as older gateways expect it there.
///
/// - Whether to process a message: `SharedFeed+Verdicts.swift`; remembered ones: `SharedFeed+Takeover.swift`
/// - Reports: `SharedFeed+Reports.swift`, and `SharedFeed+Listening.swift` for gateways that only listen
/// - The message that a report is about: `SharedFeed+Matching.swift`
/// - Progress of each gateway: `SharedFeed+Progress.swift`
extension SharedFeed {
    // MARK: Messages

    /// Decides about messages that have just arrived. Send ``SharedFeedEvent/durable(_:)`` with the returned id when
    /// those to be taken are durable.
    ///
    /// - Returns: `nil` if there is no decision yet. Keep the messages unacknowledged in this case, and call again
    ///   after the next step.
    package mutating func admit(
        _ messages: [SharedMessage<Payload>], now: MonotonicInstant
    ) -> (decisions: [SharedDecision], taken: BatchID?)? {
        noteWait(now: now)
        if messages.contains(where: isFromQueue) { queuedAt = now }
        if queuedAt.map({ $0.advanced(by: settings.handOverOverlap) <= now }) ?? true {
            unstamped.backlogReports = EarlyReports()
            unstamped.redeliveryReports = EarlyReports()
        }
        let verdicts = messages.map { verdict($0) }
        if verdicts.contains(.wait) {
            if isDiscoveryComplete, messages.contains(where: { !hasServer(of: $0.route) }) {
                unstamped.unownedSince = unstamped.unownedSince ?? now
            }
            undecidedRoutes = messages.map(\.route)
            return nil
        }
        unstamped.unownedSince = nil
        undecidedRoutes = []
        unstamped.lastReadAt = messages.last { !isFromQueue($0) }?.arrival ?? unstamped.lastReadAt
        var decisions: [SharedDecision] = []
        var taken: [Report] = []
        for (var message, verdict) in zip(messages, verdicts) {
            message.earliestArrival = unstamped.stalls.earliestArrival(message.arrival, settings)
            if message.isRedelivery, unstamped.seen.contains(message) {
                decisions.append(.duplicate)
            } else if verdict == .process {
                let isKnown = consumeReport(message)
                if isKnown {
                    counts.known += 1
                    // Its report is used up, and its acknowledgement may be lost.
                    unstamped.seen.note(message)
                }
                decisions.append(isKnown ? .duplicate : .process)
                if !isKnown { taken.append(message.report) }
            } else {
                remember(message, now: now)
                decisions.append(.standBy)
            }
        }
        let batch = taken.isEmpty ? nil : begin(taken)
        unstamped.stalls.admitted(batch, now: now, settings)
        // Batches come in order, so no message is left to which much older reports could apply.
        if let last = messages.last, isConfirmed, !isFromQueue(last) {
            let earliest = unstamped.stalls.earliestArrival(last.arrival, settings)
            unstamped.earlyReports.expire(before: earliest.advanced(by: .zero - settings.takeoverAge))
        }
        return (decisions, batch)
    }

    mutating func noteWait(now: MonotonicInstant) { unstamped.stalls.begin(now: now) }

    /// The link does not read until the stamped messages of its last batch are durable, here or on a peer.
    mutating func notePause(_ isPaused: Bool, now: MonotonicInstant) {
        unstamped.stalls.setPaused(isPaused, now: now, settings)
    }

    private mutating func remember(_ message: SharedMessage<Payload>, now: MonotonicInstant) {
        counts.stoodBy += 1
        unstamped.seen.note(message)
        if consumeReport(message) {
            counts.confirmed += 1
        } else {
            var message = message
            message.keptAt = now
            let dropped = unstamped.memory.append(message)
            counts.dropped += UInt64(dropped)
            if dropped > 0 { endCoverage { _ in true } }
        }
    }

    var rememberedCount: Int { unstamped.memory.count }

    /// Single rescues are normal after a new subscription.
    var hasRescuedForLong: Bool {
        let isLasting = unstamped.rescues.map { $0.lowerBound.duration(to: $0.upperBound) >= .seconds(60) } ?? false
        return isLasting && steppedAt.map(isRescuing) ?? false
    }

    // MARK: Phases

    mutating func beginGuessing(now: MonotonicInstant) {
        unstamped.absenceReports = 0
        unstamped.isLive = (false, false)
        unstamped.simultaneousMatches = 0
        unstamped.addedAt = [:]
        // Reports from before the connection are discarded: peers send them again.
        unstamped.earlyReports = EarlyReports()
        unstamped.forwardedReports = []
        unstamped.askedAt = nil
        unstamped.completeReporters = []
        unstamped.connectedAt = now
        unstamped.backlogReports = EarlyReports()
        unstamped.redeliveryReports = EarlyReports()
        unstamped.unacknowledgedSince = nil
        unstamped.coveringPeers = []
    }

    /// Ends each step.
    mutating func goOnGuessing(now: MonotonicInstant, _ out: inout [SharedFeedDirective<Payload>]) {
        markWitnessed()
        if needsReview { review(&out) }
        expire(now: now, &out)
        requestReports(now: now, &out)
        report(now: now, &out)
    }

    /// Calls `want` with the times at which a tick is needed.
    func forEachGuessingTime(_ want: (MonotonicInstant?) -> Void) {
        if case .joining = phase {
            want(announcementDelayedUntil)
            if !present.isEmpty { want(unstamped.askedAt?.advanced(by: settings.askEvery)) }
        }
        if peers.contains(where: { getsReports($0) && $0.next < reportsEnd })
            || unstamped.listeners.contains(where: { $0.next < reportsEnd })
        {
            want(unstamped.lastReportAt?.advanced(by: settings.reportEvery))
        }
        if let oldest = unstamped.memory.oldest {
            want(unstamped.nextExpiry)
            want(oldest.arrival.advanced(by: settings.takeoverAge))
        }
    }

    mutating func hastenReports() { unstamped.lastReportAt = nil }

    /// A gateway begins to read once it has caught up, or earlier if it has messages that others may lack.
    func mayAnnounce(now: MonotonicInstant) -> Bool {
        if !hasReadingPeers || (isCaughtUp(now: now) && announcementDelayedUntil == nil) { return true }
        // A peer may be about to announce a route that both have just added.
        let hasUnowned = unstamped.unownedSince.map { $0.advanced(by: settings.askEvery) <= now } ?? false
        return hasAllReports && (!isBackedByPeers || hasUnowned)
    }

    /// The others have handed over.
    mutating func dropCoveredBacklog(announcedAt since: MonotonicInstant) {
        // A peer that seemed to read all the time may have received nothing, so messages without a report are
        // processed. Only after a long absence are reports missing because there were too many.
        guard unstamped.absenceReports.take() ?? 0 >= SharedFeedLimits.reports, hasSession,
            let connectedAt = unstamped.connectedAt
        else { return }
        // Others have the messages from this gateway's absence. Only the latest may still be on their way to them.
        let end = MonotonicInstant(nanoseconds: since.nanoseconds - settings.handOverOverlap.nanoseconds)
        let past = claimFromStandby { feed, message in
            guard message.arrival < end else { return .stop }
            return message.arrival >= connectedAt && feed.wasReadByPeer(message.route) ? .take : .leave
        }
        counts.confirmed += UInt64(past.count)
    }

    // MARK: Peers

    /// - Parameter known: The index of the peer with its earlier epoch; `nil` if it had none.
    mutating func noteNewEpoch(of node: NodeID, endingThatAt known: Int?) {
        if let known, peers[known].isUpToDate, !coversAbsence(of: node),
            unstamped.absentees.count < SharedFeedLimits.absentees
        {
            unstamped.absentees.append((node, peers[known].entry.routes))
        }
        // A peer answers only once. After a start, that answer may overtake the peer's announcement.
        if known != nil || isDiscoveryComplete { unstamped.completeReporters.removeAll { $0 == node } }
    }

    mutating func makePeer(_ node: NodeID, _ entry: SharedFeedEntry, replacing known: Peer?, now: MonotonicInstant)
        -> Peer
    {
        let listener = unstamped.listeners.first { $0.node == node && $0.epoch == entry.epoch }
        let missedSince = listener.map(\.missedSince) ?? missedSince(node)
        // Earlier versions apply all reports, so they get only those about messages that they missed.
        let next = firstReport(since: entry.answers ? neededSince(missedSince) : missedSince)
        var peer = Peer(
            node: node, entry: entry, since: listener?.since ?? now, missedSince: missedSince,
            next: listener?.next ?? next, handOverEnd: nextTaken)
        // The announcement may be that of a gateway that died long ago.
        peer.isActive = isPresent(node)
        peer.forwarded = listener?.forwarded ?? [:]
        unstamped.listeners.removeAll { $0.node == node }
        peer.isCovered = coversAbsence(of: node)
        // Only its routes have changed; it was not away.
        if let known, entry.epoch == known.entry.epoch &+ 1 {
            peer.since = known.since
            peer.forwarded = Dictionary(
                uniqueKeysWithValues: unstamped.forwardedReports.map { ($0.reporter, $0.range.upperBound) })
        }
        return peer
    }

    /// Marks the peers that have received all messages so far: when they stop, they miss only later ones.
    private mutating func markWitnessed() {
        guard isConfirmed, isCurrent, !unstamped.memory.isFull else { return }
        for index in peers.indices where peers[index].entry.isCurrent && isPresent(peers[index].node) {
            guard hasConfirmed(peers[index], revision: additionRevision) else { continue }
            peers[index].isUpToDate = true
            unstamped.absentees.removeAll { $0.node == peers[index].node }
        }
    }

    /// `true` if this gateway has read without interruption since before the other one went away.
    func coversAbsence(of node: NodeID) -> Bool { unstamped.absentees.contains { $0.node == node } }

    /// Stops claiming to have all messages of a peer's absence, as this gateway has dropped or missed some. A peer that
    /// is present is covered again once both are up to date.
    ///
    /// - Parameter isAffected: Gets the routes of each peer; `nil` for a legacy gateway.
    mutating func endCoverage(where isAffected: (SharedFeedEntry.Routes?) -> Bool) {
        unstamped.absentees.removeAll { isAffected($0.routes) }
        for index in peers.indices where isAffected(peers[index].entry.routes) { peers[index].isUpToDate = false }
    }

    // MARK: Routes

    mutating func noteSubscription(to added: [RouteID], now: MonotonicInstant) {
        for route in added { unstamped.addedAt[route] = now }
        // Peers that are away may have earlier messages of these routes in their queues, which nobody has processed.
        endCoverage { $0.map { added.contains(where: $0.contains) } ?? true }
    }

    mutating func forgetSubscription(to removed: [RouteID]) {
        for route in removed { unstamped.addedAt[route] = nil }
    }

    /// The peer did not read its new routes while this gateway was away.
    mutating func noteAddition(of added: [RouteID], byPeerAt index: Int) {
        guard added.contains(where: { routes.contains($0) && unstamped.addedAt[$0] == nil }) else { return }
        peers[index].coversLocalAbsence = false
        unstamped.coveringPeers.removeAll { $0 == peers[index].node }
    }

    /// Drops remembered messages of routes that no gateway reads any more. They arrived while the routes were being
    /// removed, and several gateways may have them.
    mutating func discardUnread(of released: [RouteID]) {
        let unread = claimFromStandby { feed, message in
            let route = message.route
            return released.holds(route.id) && !feed.reads(route) && !feed.hasServer(of: route) ? .take : .leave
        }
        counts.dropped += UInt64(unread.count)
    }
}
