// Pure.
package import Environment
package import LogFormat
package import Model

/// The state of a broker's stamps at one gateway.
package struct StampStatus: Hashable, Sendable {
    /// The gateways that cannot use stamps. Because of them, all gateways guess.
    package var blockingPeers: [NodeID] = []
    /// The gateways that store messages of this one under another `id` or `topic`, as only one side has an edit.
    package var differingPeers: [NodeID] = []
    package var losses = BrokerLosses()

    package init() {}
}

/// Sends each message on its way: by its stamp, or by guessing.
///
/// All readers of a broker must go the same way, as one that guesses needs the reports of all others. Stamps are
/// recorded on both ways, so that a change of the way repeats nothing.
extension SharedBroker {
    /// `true` if stamps decide about the messages that have one; `nil` until the other gateways are found.
    package var usesStamps: Bool? {
        !isShared || feed.isDiscoveryComplete ? withoutStamps.isEmpty : nil
    }

    /// The link does not read while it waits for ``usesStamps``, so the next messages seem to arrive late.
    package mutating func noteWait(now: MonotonicInstant) { feed.noteWait(now: now) }

    /// `true` if all admitted messages may be acknowledged, as far as this gateway need not store them itself.
    package var mayAcknowledge: Bool { stamped.mayAcknowledge }

    /// `true` after ``SharedBrokerEvent/stopping`` until all messages that would be lost are durable on a peer or being
    /// stored here. That takes 7 s at most.
    package var isFinishing: Bool { stamped.isFinishing }

    /// `true` if this gateway knows that the message is durable.
    package func isStored(_ mark: StampMark) -> Bool { stamped.isStored(mark) }

    /// The messages of a ``SharedBrokerDirective/process(_:_:)`` that are still to be stored. Call it when their turn
    /// has come, and store only these.
    package mutating func dequeue(_ batch: BatchID, _ messages: [SharedMessage], now: MonotonicInstant)
        -> [SharedMessage]
    {
        stamped.dequeue(batch, messages, now: now)
    }

    package var stampStatus: StampStatus {
        var status = StampStatus()
        status.blockingPeers = withoutStamps
        status.differingPeers = Set(stamped.disputed.flatMap { stamped.otherVersionReaders[$0] ?? [] }).sorted()
        status.losses = lossWatch.losses
        return status
    }

    /// Decides about messages that have just arrived. Send ``SharedBrokerEvent/durable(_:)`` with the returned id when
    /// those to be taken are durable, also if there are none.
    ///
    /// - Parameter usesStamps: What ``usesStamps`` was when the batch began.
    /// - Returns: `nil` if there is no decision yet. Keep the messages unacknowledged in this case, and call again
    ///   after the next step.
    package mutating func admit(
        _ messages: [SharedMessage], usesStamps: Bool = false, now: MonotonicInstant
    ) -> (decisions: [SharedDecision], taken: BatchID?)? {
        stamped.notice(now: now)
        guard !stamped.isFull else { return nil }
        let guessed = usesStamps ? messages.filter { $0.stamp == nil } : messages
        var guesses = (decisions: [SharedDecision](repeating: .process, count: guessed.count), taken: BatchID?.none)
        if isShared {
            guard let admission = feed.admit(guessed, now: now) else { return nil }
            guesses = admission
        }
        comparison.record(messages)
        var remaining = guesses.decisions[...]
        var taken = StampSet(capacity: messages.count - guessed.count)
        var needsAcknowledgement = false
        let owners = owners
        let decisions = messages.map { message in
            let decision: SharedDecision
            if usesStamps, let stamp = message.stamp, let mark = message.mark {
                decision = stamped.admit(message, mark, owners: owners, taken: &taken, now: now)
                lossWatch.received(stamp, isUnread: message.isQueued && decision != .duplicate)
            } else {
                decision = checked(remaining.removeFirst(), of: message, taken: &taken)
            }
            if decision == .process, message.stamp != nil, message.messageID > 0 { needsAcknowledgement = true }
            return decision
        }
        feed.notePause(!stamped.mayAcknowledge, now: now)
        if messages.contains(where: { $0.stamp != nil && $0.isQueued }), usesStamps { feed.noteBacklog(now: now) }
        if !usesStamps, messages.contains(where: { $0.stamp != nil }) { stamped.missing.reset(now: now) }
        guard !taken.isEmpty else { return (decisions, guesses.taken) }
        let batch = guesses.taken ?? feed.begin([])
        stamped.begin(batch, taken, needsAcknowledgement: needsAcknowledgement, now: now)
        return (decisions, batch)
    }

    private var owners: StampedFeed.Owners {
        guard isShared else { return { _ in .thisGateway } }
        return { [feed, unheard = stamped.unheard] message in
            let owner = feed.owner(of: message)
            guard owner == .peer, !unheard.isEmpty else { return owner }
            return feed.owner(message.route, message.topic).map(unheard.contains) ?? false ? .nobody : .peer
        }
    }

    /// A stamp overrules a guess that would store a message again.
    private func checked(_ guess: SharedDecision, of message: SharedMessage, taken: inout StampSet)
        -> SharedDecision
    {
        guard guess == .process, let mark = message.mark else { return guess }
        guard !stamped.hasProcessed(mark), !taken.contains(mark) else { return .duplicate }
        taken.insert(mark)
        return .process
    }

    /// The same for remembered messages.
    mutating func unprocessed(_ messages: [SharedMessage], of batch: BatchID, now: MonotonicInstant)
        -> [SharedMessage]
    {
        var taken = StampSet()
        let fresh = messages.filter { checked(.process, of: $0, taken: &taken) == .process }
        stamped.begin(batch, taken, needsAcknowledgement: false, now: now)
        return fresh
    }

    mutating func tellStamped(_ event: SharedFeedEvent, now: MonotonicInstant) {
        switch event {
        case .members(let own, _): stamped.node = own
        case .routes(let routes): stamped.missing.setRoutes(Set(routes.map(\.short)), now: now)
        case .linkUp: stamped.connected(now: now)
        case .linkDown: stamped.disconnected(now: now)
        case .durable(let batch): stamped.finish(batch)
        case .commitWindow(let window): stamped.commitWindow = window
        case .stopping: stamped.stop(now: now)
        // A lost frame shows by the number of the next one.
        case .twins, .challenged, .canStore, .entry, .frame, .lost, .tick: break
        }
    }

    mutating func proceedWithStamps(now: MonotonicInstant) -> [SharedBrokerDirective] {
        let hasLostPeer = stamped.noticeSilence(now: now)
        let hasOtherOwners = exchange(&ownersRevision, with: feed.ownersRevision) != feed.ownersRevision
        if hasLostPeer || hasOtherOwners, !stamped.held.isEmpty {
            stamped.ownersChanged(owners, now: now)
        }
        if exchange(&versionsRevision, with: stamped.identity.revision) != stamped.identity.revision {
            stamped.findOtherVersions(
                among: feed.peers.filter { feed.isPresent($0.node) }.map { peer in
                    (peer.node, peer.entry.routes.primary + peer.entry.routes.backup)
                })
        }
        var nextBatch = feed.nextTaken
        let batches = stamped.proceed(now: now) {
            defer { nextBatch += 1 }
            return BatchID(rawValue: nextBatch)
        }
        feed.notePause(!stamped.mayAcknowledge, now: now)
        // The feed's hand-over waits for them too.
        for _ in batches { _ = feed.begin([]) }
        return batches.map { .process($0.id, $0.messages) }
    }
}
