// Pure.
package import Environment
import Model

// Gateways share a broker without stamps as follows.
//
// The owner of a topic reports its durable messages by a 64-bit hash of route, topic and payload. It cannot
// identify them by time, because two gateways may be seconds apart. The other gateways acknowledge each message at
// once, and keep it in memory until it is reported. The next gateway in rank processes those messages if the owner
// dies, loses the broker or removes the route, or if a report is long overdue.
//
// A starting gateway looks for peers for up to 10 s, and acknowledges nothing meanwhile. It drops the messages that
// they stored in its absence, works through its backlog, and then takes over its share of the topics.
//
// The same applies to last wills, and while `covey status` shows a broker's stamps as `waiting`. Changing the broker's
// address clears the messages that a gateway keeps for other owners.

// Without stamps, these events cause duplicates or losses. A backlog is what the broker queued during an absence.
//
// - A connection to RabbitMQ ends. Duplicated: those of the last `commit_window`, because RabbitMQ assigns new ids.
// - A renamed gateway reads its old session. Duplicated: those published meanwhile.
// - An edit changes a device's `topic`, `id` or `device_path`. Duplicated: all, until every gateway has the change.
// - A topic filter that overlaps another is added or removed. Duplicated: the queued ones of a removed filter; with
//   brokers other than mosquitto, perhaps the first one of a new filter.
// - An owner dies or loses its connection. Duplicated: those that it has stored but not reported: 250 ms (at most 64
//   messages and one commit), plus the network's delay.
// - Gateways cannot reach each other, or one hangs for over 5 s. Duplicated: all of that time, and of up to 12 s before
//   and after it.
// - A gateway returns, and no peer has read its routes all the time. Duplicated: the backlog for which no peer
//   remembers a report. If the only running gateway has restarted, that is the whole backlog from before the restart,
//   up to 1,000 messages with mosquitto's defaults.
// - A gateway dies while it and an owner read the same backlog. Duplicated: its share of the backlog, for as long as
//   both were behind.
// - An owner dies while a peer returns. Duplicated: the owner's unreported messages from that peer's absence.
// - An overloaded broker or network delivers a backlog slowly, or pauses for 200 ms. Duplicated: the rest of the
//   backlog.
// - A broker repeats its saved queue after a power cut, and the link stalls for over 5 s. Duplicated: the rest of that
//   queue.
// - A gateway returns to a large QoS 0 backlog at mosquitto 2.0.11. Duplicated: the end of the backlog, which live
//   messages overtake.
// - A gateway resumes its session with a new card, and another name or address. Duplicated: the backlog for which it
//   gets no report.
// - A gateway stops while an owner's reports are overdue. Duplicated: those that it holds for that owner.
// - A sensor repeats a payload within 10 s during one of these events or a takeover, or within a minute in a QoS 1
//   backlog. Duplicated or lost: one repeat, or a few seconds of them if they come faster than once a second.
// - A peer's memory for the owner is full, and the owner dies permanently. Lost: those that did not fit, counted as
//   `dropped`.
// - All gateways die before a message is stored. Lost: those that the broker has not kept. With QoS 1 and persistent
//   sessions, none, unless a gateway was just starting or has a new card, and one dies again within a minute of
//   returning.
// - A returning gateway takes a topic from an owner that is over 5 s behind, and all gateways die during the handover.
//   Lost: the latest ones, even with QoS 1.
// - A gateway returns after more than 16,384 messages, and a peer was connected all the time. Lost: any of its backlog
//   that the peer did not receive.
// - All gateways remove a route. Lost: those not yet processed, counted as `dropped`.
// - The broker loses the session, and the gateway restarts without a record of that, as with an unwritable card or an
//   old image. Seldom lost: a redelivered message with the same id, topic and payload as one of the old session.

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
        _ messages: [SharedMessage], now: MonotonicInstant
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

    private mutating func remember(_ message: SharedMessage, now: MonotonicInstant) {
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
    mutating func goOnGuessing(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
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
        if peers.contains(where: { isPresent($0.node) && $0.next < reportsEnd })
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
        let next = firstReport(since: neededSince(missedSince))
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
    /// - Parameter isAffected: Gets the routes of each peer.
    mutating func endCoverage(where isAffected: (SharedFeedEntry.Routes) -> Bool) {
        unstamped.absentees.removeAll { isAffected($0.routes) }
        for index in peers.indices where isAffected(peers[index].entry.routes) { peers[index].isUpToDate = false }
    }

    // MARK: Routes

    mutating func noteSubscription(to added: [RouteID], now: MonotonicInstant) {
        for route in added { unstamped.addedAt[route] = now }
        // Peers that are away may have earlier messages of these routes in their queues, which nobody has processed.
        endCoverage { added.contains(where: $0.contains) }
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
            return released.holds(route) && !feed.reads(route) && !feed.hasServer(of: route) ? .take : .leave
        }
        counts.dropped += UInt64(unread.count)
    }
}
