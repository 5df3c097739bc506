// Pure: no async, no clock, no randomness, no I/O, no iteration over sets or dictionaries.
package import Environment
package import Model
import Replication

/// Decides which messages this gateway processes of a broker that other gateways of its cluster read, too.
///
/// All of them subscribe to all topics. Each topic has one *owner*, which processes the messages and acknowledges them
/// when they are durable. The others *stand by*: they acknowledge at once, and remember the message until the owner
/// reports that it is durable. When an owner fails, the next in rank processes the remembered messages that were not
/// reported.
///
/// In case of doubt the rules prefer duplicates to losses:
///
/// | situation | messages are processed by |
/// |---|---|
/// | all gateways have found each other | the owner: the best rank for the topic of those that read it |
/// | the owner is dead, has left, or has lost the broker | the next in rank: remembered ones that were not reported |
/// | a gateway only listens | the others; by itself only unacknowledged ones that come again and are durable nowhere |
/// | a gateway begins to read | the others; later ones by itself, once the others have handed over |
/// | a gateway adds a route that others read | the others; it stands by until they are gone |
/// | a gateway adds a route that nobody reads | itself and others that add it at the same time, once all know of it |
/// | a gateway stops | itself: remembered ones, if their owner is overdue with its reports |
/// | a gateway removes a route | the others, once it has reported all messages that it processed |
/// | a gateway has just started and has not found others | nobody; the broker keeps them |
/// | nobody reports a message for a minute | the next in rank |
///
/// - Owners of topics: `SharedFeed+Ranks.swift`
/// - Begin and end of reading: `SharedFeed+Phases.swift`
/// - Routes that come and go: `SharedFeed+Routes.swift`
/// - Reports: `SharedFeed+Reports.swift`, and `SharedFeed+Listening.swift` for gateways that only listen
/// - The message that a report is about: `SharedFeed+Matching.swift`
/// - Progress of each gateway: `SharedFeed+Progress.swift`
package struct SharedFeed<Payload: Sendable>: Sendable {
    /// The state of this gateway at the broker.
    enum Phase: Hashable {
        /// Not connected.
        case disconnected
        /// Connected and listening; no messages are assigned to this gateway.
        case joining(since: MonotonicInstant)
        /// Announced to the others as a reader.
        case serving(since: MonotonicInstant)
    }

    /// Another gateway that reads the broker: its announcement, and the state of the reports to and from it.
    struct Peer: Sendable {
        let node: NodeID
        var entry: SharedFeedEntry
        /// When the peer was first known to listen or to read. It has all messages from then on. Older ones in memory
        /// are not assigned to it.
        var since: MonotonicInstant
        /// The time since which the peer had missed messages when it returned; `nil`: nothing is known from before.
        var missedSince: MonotonicInstant?
        /// `false` once the peer is known to be gone.
        var isActive = true
        /// Both gateways were reading at the same time and had received all queued messages, and neither has stopped
        /// since.
        var isUpToDate = false
        /// The peer has read without interruption since before this gateway went away.
        var coversLocalAbsence = false
        /// This gateway has read without interruption since before the peer went away.
        var isCovered = false
        /// Number of the first report that was not sent to the peer.
        var next: UInt64 = 0
        /// All messages that were processed before this one must be reported before the hand-over is complete.
        var handOverEnd: UInt64
        /// End of the reports of others that were passed on to the peer, by reporter.
        var forwarded: [UInt64: UInt64] = [:]
        var isAnswered = false
        /// No reports are sent until then, as frames were lost.
        var pausedUntil: MonotonicInstant?
        /// Routes that the peer has given up, and of which it may still report messages.
        var releases: [RouteChange] = []
        /// The revisions in the last frame to the peer.
        var sentRevisions: ReportFrame.Revisions?
        /// The time of that frame.
        var sentAt: MonotonicInstant?
    }

    /// What a peer has sent to this gateway's present epoch. It is not part of ``Peer``, as it may arrive before the
    /// peer's announcement.
    struct Answer: Sendable {
        /// `nil` from a legacy gateway.
        var revisions: ReportFrame.Revisions?
        /// The peer has reported all messages that it processed before it received this gateway's epoch.
        var hasHandedOver = false
    }

    /// Another gateway that is connected and only listens.
    struct Listener: Sendable {
        let node: NodeID
        let epoch: UInt64
        /// The listener has all messages from then on.
        let since: MonotonicInstant
        /// See ``Peer/missedSince``.
        var missedSince: MonotonicInstant?
        /// Number of the first report that was not sent to the listener.
        var next: UInt64
        /// All messages that were processed before this one must be durable before the answer is complete.
        let handOverEnd: UInt64
        /// This gateway has read without interruption since before the listener went away.
        let isAbsenceCovered: Bool
        var isAnswered = false
        /// End of the reports of others that were passed on to the listener, by reporter.
        var forwarded: [UInt64: UInt64] = [:]
        var askedAt: MonotonicInstant
    }

    /// Reports of another gateway. They are passed on to returning gateways, as the reporter may be gone by then.
    struct ForwardedReports: Sendable {
        let reporter: UInt64
        /// Numbers of the reports that count as received.
        var range: Range<UInt64>
        /// The latest of them.
        var reports: [Report] = []
    }

    package private(set) var settings: SharedFeedSettings
    let reporter: UInt64
    var node: NodeID
    package internal(set) var counts = SharedFeedCounts()

    // Members
    /// Other members that are alive or suspect, ascending.
    var present: [NodeID] = []
    /// See ``SharedFeedEvent/twins(_:)``.
    var twins: [[NodeID]] = []
    var peers: [Peer] = []
    var answers: [NodeID: Answer] = [:]

    // Routes
    var routes = SharedFeedEntry.Routes()
    /// Ascending.
    var fingerprints: [RouteID] = []
    /// A legacy gateway reads the broker, so routes are compared by their fingerprints.
    var usesFingerprints = false
    /// Primary routes that not all peers are known to have received.
    var claims: [RouteChange] = []
    /// The routes of the batch that waits for a decision.
    var undecidedRoutes: [SharedRoute] = []
    /// The routes to read once that batch is decided.
    var deferredRoutes: [SharedRoute]?
    /// When routes were added to a connection.
    var addedAt: [RouteID: MonotonicInstant] = [:]
    /// The revision that added a route last.
    var additionRevision: UInt64 = 0
    /// Batches before this one may have messages of routes that this gateway has given up.
    var releaseEnd: UInt64 = 0

    // Phases
    var startedAt: MonotonicInstant?
    var steppedAt: MonotonicInstant?
    var firstPeerAt: MonotonicInstant?
    var isDiscoveryComplete = false
    var phase = Phase.disconnected
    var lostAt: MonotonicInstant?
    var epoch: UInt64 = 0
    /// This gateway has received all messages that the broker had queued for it.
    var isCurrent = false
    /// All earlier owners have handed over.
    var isConfirmed: Bool { confirmedAt != nil }
    var confirmedAt: MonotonicInstant?
    /// Gateways that stopped while this one was reading. It has read without interruption since.
    var absentees: [(node: NodeID, routes: SharedFeedEntry.Routes?)] = []
    /// The owners of messages in memory may have changed.
    var needsReview = false

    // Messages
    var memory = StandbyMemory<Payload>()
    /// The next check of messages that wait for this gateway's rank.
    var nextExpiry: MonotonicInstant?
    /// Messages that are being processed and not durable yet, oldest first.
    var open: [(id: BatchID, reports: [Report])] = []
    var nextTaken: UInt64 = 0
    var earlyReports = EarlyReports()
    var seen = SeenMessages()
    var stalls = LinkStalls()
    /// The first and the last time of the present series of rescues.
    var rescues: ClosedRange<MonotonicInstant>?

    // Reports
    /// Reports that may still be needed; the first has number ``reportsBase``.
    var reports: [Report] = []
    var reportsBase: UInt64 = 0
    var lastReportAt: MonotonicInstant?
    /// The value of ``reportsEnd`` at that time.
    var lastReportEnd: UInt64 = 0
    /// Reports of others, sorted by the time of the last report. Gateways that have lost the broker still report
    /// earlier messages.
    var forwardedReports: [ForwardedReports] = []

    // Listening
    var listeners: [Listener] = []
    /// The time until which each other gateway is known to have received all messages.
    var readUntil: [(node: NodeID, until: MonotonicInstant)] = []
    /// Arrival of the last message that was admitted and that the broker had not queued.
    var lastReadAt: MonotonicInstant?
    /// The broker may have queued messages for this gateway.
    var hasSession = false
    /// Number of reports about messages since this gateway went away; `nil` after the hand-over.
    var absenceReports: Int?
    /// Arrival of the last queued message, or the time of the connection.
    var queuedAt: MonotonicInstant?
    /// Messages reach this gateway and their owners at the same time, so the broker has delivered all queued messages.
    /// One flag for each QoS, as QoS 0 overtakes the queue of QoS 1.
    var isLive = (atMostOnce: false, atLeastOnce: false)
    /// Number of such messages with QoS 1 since the last one that reached its owner earlier.
    var simultaneousMatches = 0
    /// A peer knows until when this gateway read before, so not all gateways were down at the same time.
    var isRememberedByPeers = false
    /// The time since which a batch waits while this gateway listens, as no peer reads one of its routes.
    var unownedSince: MonotonicInstant?
    /// Time of the last request for reports while this gateway listens.
    var askedAt: MonotonicInstant?
    /// Time of the connection to the broker.
    var connectedAt: MonotonicInstant?
    /// Reports about messages that reached others before ``connectedAt``. They apply to queued messages only, not to
    /// later ones with the same content.
    var backlogReports = EarlyReports()
    /// Reports about messages from before this gateway went away. It may not have acknowledged these, so the reports
    /// apply only to redeliveries, and to queued messages from ``unacknowledgedSince`` on.
    var redeliveryReports = EarlyReports()
    /// When the latest of the redelivered messages reached its owner.
    var unacknowledgedSince: MonotonicInstant?
    /// Gateways that have all messages of their routes from before ``connectedAt``, and have reported them.
    var coveringPeers: [NodeID] = []
    /// Gateways that have reported completely since ``connectedAt``.
    var completeReporters: [NodeID] = []

    /// - Parameter reporter: A random number that was never used before.
    package init(node: NodeID, reporter: UInt64, settings: SharedFeedSettings = SharedFeedSettings()) {
        self.node = node
        self.reporter = reporter
        self.settings = settings
    }

    /// Processes one event. The directives must be performed in order.
    package mutating func step(
        _ event: SharedFeedEvent, now: MonotonicInstant
    ) -> [SharedFeedDirective<Payload>] {
        var out: [SharedFeedDirective<Payload>] = []
        if startedAt == nil { startedAt = now }
        steppedAt = now
        switch event {
        case .members(let own, let present): setMembers(own, present, now: now, &out)
        case .twins(let groups): twins = groups
        case .entry(let entry, let node): receiveEntry(entry, of: node, now: now)
        case .routes(let routes): setRoutes(routes, now: now, &out)
        case .linkUp(let epoch, let hasSession): linkUp(epoch, hasSession, now: now)
        case .linkDown: linkDown(now: now)
        case .frame(let bytes, let node): receive(bytes, from: node, now: now, &out)
        case .lost(let node): lost(node, now: now)
        case .durable(let id):
            stalls.finished(id, now: now, settings)
            finish(id)
        case .commitWindow(let window): settings.commitWindow = window
        case .stopping: processOverdue(now: now, &out)
        case .tick: break
        }
        proceed(now: now, &out)
        return out
    }

    /// Decides about messages that have just arrived. Send ``SharedFeedEvent/durable(_:)`` with the returned id when
    /// those to be taken are durable.
    ///
    /// - Returns: `nil` if there is no decision yet. Keep the messages unacknowledged in this case, and call again
    ///   after the next step.
    package mutating func admit(
        _ messages: [SharedMessage<Payload>], now: MonotonicInstant
    ) -> (decisions: [SharedDecision], taken: BatchID?)? {
        stalls.begin(now: now)
        if messages.contains(where: isFromQueue) { queuedAt = now }
        if queuedAt.map({ $0.advanced(by: settings.handOverOverlap) <= now }) ?? true {
            backlogReports = EarlyReports()
            redeliveryReports = EarlyReports()
        }
        let verdicts = messages.map { verdict($0) }
        if verdicts.contains(.wait) {
            if isDiscoveryComplete, messages.contains(where: { !hasServer(of: $0.route) }) {
                unownedSince = unownedSince ?? now
            }
            undecidedRoutes = messages.map(\.route)
            return nil
        }
        unownedSince = nil
        undecidedRoutes = []
        lastReadAt = messages.last { !isFromQueue($0) }?.arrival ?? lastReadAt
        var decisions: [SharedDecision] = []
        var taken: [Report] = []
        for (var message, verdict) in zip(messages, verdicts) {
            message.earliestArrival = stalls.earliestArrival(message.arrival, settings)
            if message.isRedelivery, seen.contains(message) {
                decisions.append(.duplicate)
            } else if verdict == .process {
                let isKnown = consumeReport(message)
                if isKnown {
                    counts.known += 1
                    // Its report is used up, and its acknowledgement may be lost.
                    seen.note(message)
                }
                decisions.append(isKnown ? .duplicate : .process)
                if !isKnown { taken.append(message.report) }
            } else {
                remember(message, now: now)
                decisions.append(.standBy)
            }
        }
        let batch = taken.isEmpty ? nil : begin(taken)
        stalls.admitted(batch, now: now, settings)
        // Batches come in order, so no message is left to which much older reports could apply.
        if let last = messages.last, isConfirmed, !isFromQueue(last) {
            let earliest = stalls.earliestArrival(last.arrival, settings)
            earlyReports.expire(before: earliest.advanced(by: .zero - settings.takeoverAge))
        }
        return (decisions, batch)
    }

    private mutating func remember(_ message: SharedMessage<Payload>, now: MonotonicInstant) {
        counts.stoodBy += 1
        seen.note(message)
        if consumeReport(message) {
            counts.confirmed += 1
        } else {
            var message = message
            message.keptAt = now
            let dropped = memory.append(message)
            counts.dropped += UInt64(dropped)
            if dropped > 0 { endCoverage { _ in true } }
        }
    }

    /// Registers messages that are being processed from now on.
    mutating func begin(_ taken: [Report]) -> BatchID {
        let id = BatchID(rawValue: nextTaken)
        nextTaken += 1
        open.append((id, taken))
        return id
    }
}
