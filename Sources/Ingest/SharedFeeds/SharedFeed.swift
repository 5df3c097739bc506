// Pure: no async, no clock, no randomness, no I/O, no iteration over sets or dictionaries.
package import Environment
package import Model
import Replication

/// Decides which messages this gateway processes of a broker that other gateways of its cluster read, too.
///
/// All of them subscribe to all topics. Each topic has one *owner*, which processes its messages. The others *stand
/// by*, and the next in rank takes over when the owner fails.
///
/// | situation | messages are processed by |
/// |---|---|
/// | all gateways have found each other | the owner: the best rank for the topic of those that read it |
/// | the owner is dead, has left, or has lost the broker | the next in rank |
/// | a gateway only listens | the others |
/// | a gateway begins to read | the others; later ones by itself, once the others have handed over |
/// | a gateway adds a route that others read | the others; it stands by until they are gone |
/// | a gateway adds a route that nobody reads | itself and others that add it at the same time, once all know of it |
/// | a gateway removes a route | the others, once all messages that it processed are durable |
/// | a gateway cannot store | the others that can; it stands by until they are gone, or cannot store either |
/// | a gateway has just started and has not found others | nobody; the broker keeps them |
///
/// - Owners of topics: `SharedFeed+Ranks.swift`
/// - Begin and end of reading: `SharedFeed+Phases.swift`
/// - Routes that come and go: `SharedFeed+Routes.swift`
///
/// That holds for all messages. Which of them are stored already is known by ``StampedFeed`` if they have stamps, and
/// is guessed otherwise. `Unstamped/SharedFeed+Guessing.swift` has all calls from here into that guessing.
package struct SharedFeed: Sendable {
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
        /// `nil` until the peer serves.
        var revisions: ReportFrame.Revisions?
        /// The peer has reported all messages that it processed before it received this gateway's epoch.
        var hasHandedOver = false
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
    /// `false` while this gateway's ring is not writable.
    var canStore: Bool = true
    /// Primary routes that not all peers are known to have received.
    var claims: [RouteChange] = []
    /// The routes of the batch that waits for a decision.
    var undecidedRoutes: [RouteID] = []
    /// The routes to read once that batch is decided.
    var deferredRoutes: [RouteID]?
    /// The revision that added a route last.
    var additionRevision: UInt64 = 0
    /// Batches before this one may have messages of routes that this gateway has given up.
    var releaseEnd: UInt64 = 0

    // Phases
    var startedAt: MonotonicInstant?
    var steppedAt: MonotonicInstant?
    var firstPeerAt: MonotonicInstant?
    /// See ``SharedFeedEvent/challenged``.
    var wasChallenged = false
    var isDiscoveryComplete = false
    var phase = Phase.disconnected
    var lostAt: MonotonicInstant?
    var epoch: UInt64 = 0
    /// This gateway has received all messages that the broker had queued for it.
    var isCurrent = false
    /// All earlier owners have handed over.
    var isConfirmed: Bool { confirmedAt != nil }
    var confirmedAt: MonotonicInstant?
    /// The owners of messages in memory may have changed.
    var needsReview = false

    /// Increases whenever they may have.
    var ownersRevision: UInt64 = 0
    /// The broker may have queued messages for this gateway.
    var hasSession = false
    /// Arrival of the last queued message, or the time of the connection.
    var queuedAt: MonotonicInstant?

    /// Batches that are being processed and not durable yet, oldest first. Stamped messages have no reports.
    var open: [(id: BatchID, reports: [Report])] = []
    var nextTaken: UInt64 = 0

    var unstamped = Guesses()

    /// - Parameter reporter: A random number that was never used before.
    package init(node: NodeID, reporter: UInt64, settings: SharedFeedSettings = SharedFeedSettings()) {
        self.node = node
        self.reporter = reporter
        self.settings = settings
    }

    /// Processes one event. The directives must be performed in order.
    package mutating func step(
        _ event: SharedFeedEvent, now: MonotonicInstant
    ) -> [SharedFeedDirective] {
        var out: [SharedFeedDirective] = []
        if startedAt == nil { startedAt = now }
        steppedAt = now
        switch event {
        case .members(let own, let present): setMembers(own, present, now: now, &out)
        case .twins(let groups): twins = groups
        case .challenged: wasChallenged = true
        case .canStore(let canStore): setCanStore(canStore, now: now, &out)
        case .entry(let entry, let node): receiveEntry(entry, of: node, now: now)
        case .routes(let routes): setRoutes(routes, now: now, &out)
        case .linkUp(let epoch, let hasSession): linkUp(epoch, hasSession, now: now)
        case .linkDown: linkDown(now: now)
        case .frame(let bytes, let node): receive(bytes, from: node, now: now, &out)
        case .lost(let node): lost(node, now: now)
        case .durable(let id): finish(id, now: now)
        case .commitWindow(let window): settings.commitWindow = window
        case .stopping: processOverdue(now: now, &out)
        case .tick: break
        }
        proceed(now: now, &out)
        return out
    }

    /// Registers messages that are being processed from now on.
    mutating func begin(_ taken: [Report]) -> BatchID {
        let id = BatchID(rawValue: nextTaken)
        nextTaken += 1
        open.append((id, taken))
        return id
    }
}
