// Pure.
import Environment
import Model

/// What a ``SharedFeed`` remembers in order to guess which messages without stamps are stored already.
struct Guesses: Sendable {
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

    /// When routes were added to a connection.
    var addedAt: [RouteID: MonotonicInstant] = [:]
    /// Gateways that stopped while this one was reading. It has read without interruption since.
    var absentees: [(node: NodeID, routes: SharedFeedEntry.Routes)] = []

    // Messages
    var memory = StandbyMemory()
    /// The next check of messages that wait for this gateway's rank.
    var nextExpiry: MonotonicInstant?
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
    /// Number of reports about messages since this gateway went away; `nil` after the hand-over.
    var absenceReports: Int?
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
}
