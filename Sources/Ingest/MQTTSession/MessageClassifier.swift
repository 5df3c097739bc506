// Pure.
package import Environment

/// Classifies each message of one broker as new, sent again, or a further copy for another filter, as far as the
/// connection shows it. ``StoredMessages`` then compares the uncertain ones with what is stored.
package struct MessageClassifier: Sendable {
    /// The header fields of a PUBLISH packet.
    package struct Packet: Sendable {
        package let topic: String
        /// 0 with QoS 0.
        package let messageID: UInt16
        package let qos: UInt8
        package let isRetained: Bool
        /// Subscription identifiers; empty before MQTT 5.
        package let identifiers: [UInt32]

        package init(topic: String, messageID: UInt16, qos: UInt8, isRetained: Bool, identifiers: [UInt32]) {
            self.topic = topic
            self.messageID = messageID
            self.qos = qos
            self.isRetained = isRetained
            self.identifiers = identifiers
        }
    }

    package struct Kind: Hashable, Sendable {
        /// The broker has sent this message before, or may have.
        package let isResent: Bool
        /// As ``isResent``, also if the connection ended before the message was passed on for storage.
        package let wasInFlight: Bool
        /// The broker sent it before with the same message id.
        package let isRedelivery: Bool
        /// The message arrived before, for another subscription.
        package let isFurtherCopy: Bool
        /// The broker queued it while the gateway was offline, or sends it again with another message id.
        package let isQueued: Bool
        /// The broker may have given this message an id that another one has had within the session.
        package let hasRestartedID: Bool
    }

    private var watch: RedeliveryWatch
    private var backlog = BacklogWatch()
    private var overlaps = OverlappingFilters()
    /// Ids of messages that were read but never passed on for storage. Their redelivery is new, even if an older
    /// message with this id is stored.
    private var unstored = MessageIDs()
    /// No message with QoS 1 has arrived on this connection yet.
    private var awaitsFirst = true
    /// A message of this session was acknowledged, or may have been by an earlier process.
    private var hasAcknowledged = true
    /// The first message has id 1 although earlier ones were acknowledged: the broker restarts message ids on each
    /// connection, as RabbitMQ does. With other brokers this happens by chance, once in 65,535 messages.
    private var hasRestartedIDs = false
    /// The highest id of this connection; `nil` once an id has not grown. HiveMQ uses each id again as soon as its
    /// message is acknowledged.
    private var highestID: UInt16? = 0
    /// When the broker last sent or got something; `nil` once it has been silent for ``longestStall``.
    private var activeAt: MonotonicInstant?

    /// After a longer silence, the queue is over even on a poor link. A broker that has lost its power gives the next
    /// ids a second time, so a door that opens again would look like a replay.
    private static let longestStall: Duration = .seconds(5)

    /// `receiveMaximum`: how many messages a broker can have unacknowledged, and so resend. `held`: filters that
    /// earlier links of this client have requested.
    package init(clientID: String, receiveMaximum: Int, held: [String] = []) {
        overlaps.expectCopies(for: held)
        watch = RedeliveryWatch(clientID: clientID, receiveMaximum: receiveMaximum)
    }

    // MARK: The connection

    /// Call this before the broker has answered, as the first messages may arrive together with the answer over TLS.
    /// `away`: time since messages could last be read; `nil` if unknown.
    package mutating func connecting(away: Duration?, now: MonotonicInstant) {
        awaitsFirst = true
        hasRestartedIDs = false
        highestID = 0
        activeAt = now
        watch.connected(sessionPresent: true)
        backlog.connected(sessionPresent: true, away: away, now: now)
    }

    /// `filters`: those whose messages carry subscription identifiers.
    package mutating func connected(sessionPresent: Bool, filters: [String], now: MonotonicInstant) {
        if !sessionPresent {
            watch.connected(sessionPresent: false)
            // A new session restarts the message ids.
            unstored = MessageIDs()
            hasAcknowledged = false
            overlaps.expectCopies(for: filters)
            backlog.connected(sessionPresent: false, away: nil, now: now)
        }
        noteActivity(now)
        setFilters(filters)
    }

    package mutating func setFilters(_ filters: [String]) { overlaps.change(to: filters) }

    /// A filter that the broker refused receives no copies.
    package mutating func setRefused(_ filter: String, _ isRefused: Bool) { overlaps.setRefused(filter, isRefused) }

    /// The subscription identifier of a filter that needs one, and therefore a SUBSCRIBE of its own; `nil` if it needs
    /// none.
    package func identifier(of filter: String) -> UInt32? {
        overlaps.contains(filter) ? OverlappingFilters.identifier(of: filter) : nil
    }

    /// `true` while the library's debug log is needed.
    package var needsLog: Bool { watch.needsLog }

    /// `true` until the broker's queue is known to be empty.
    package var mayHaveBacklog: Bool { backlog.isOpen }

    /// Reads a line of the debug log. Other lines are ignored.
    package mutating func note(line: some Sequence<UInt8>) { watch.note(line: line) }

    /// Sets the DUP flag of the next message directly, in place of a log line.
    package mutating func note(isDuplicate: Bool, of packet: Packet) {
        guard watch.needsLog else { return }
        watch.note(
            RedeliveryWatch.Flags(
                isDuplicate: isDuplicate, qos: Int(packet.qos), isRetained: packet.isRetained,
                messageID: packet.messageID))
    }

    // MARK: Messages

    /// `roundTrip` is called only while it matters.
    package mutating func classify(
        _ packet: Packet, now: MonotonicInstant, roundTrip: () -> Duration
    ) -> Kind {
        let isResent = watch.classify(
            messageID: packet.messageID, qos: Int(packet.qos), isRetained: packet.isRetained)
        if awaitsFirst, packet.qos > 0 {
            awaitsFirst = false
            hasRestartedIDs = packet.messageID == 1 && hasAcknowledged
        }
        var isRedelivery = isResent && !hasRestartedIDs
        if packet.qos > 0 {
            if let highest = highestID { highestID = packet.messageID > highest ? packet.messageID : nil }
            if isRedelivery {
                isRedelivery = !unstored[packet.messageID]
            } else {
                unstored[packet.messageID] = true
            }
        }
        if let activeAt, activeAt.duration(to: now) > Self.longestStall { self.activeAt = nil }
        noteActivity(now)
        let isFurtherCopy = !packet.identifiers.isEmpty && !overlaps.admit(packet)
        return Kind(
            isResent: isRedelivery || (isResent && hasRestartedIDs), wasInFlight: isResent, isRedelivery: isRedelivery,
            isFurtherCopy: isFurtherCopy,
            isQueued: backlog.isQueued(qos: packet.qos, now: now, roundTrip: roundTrip)
                || (isResent && hasRestartedIDs),
            hasRestartedID: hasRestartedIDs || highestID == nil || activeAt == nil)
    }

    /// Call it before ``classify(_:now:roundTrip:)`` if the link did not have to wait for the message.
    package mutating func foundWaiting(now: MonotonicInstant) {
        backlog.foundWaiting(now: now)
        noteActivity(now)
    }

    private mutating func noteActivity(_ now: MonotonicInstant) { if activeAt != nil { activeAt = now } }

    /// A message with QoS 1 was passed on for storage, and may be durable from now on.
    package mutating func handedOver(messageID: UInt16) { unstored[messageID] = false }

    /// Messages were acknowledged, so the broker may send more.
    package mutating func acknowledged(now: MonotonicInstant) {
        hasAcknowledged = true
        backlog.acknowledged(now: now)
        noteActivity(now)
    }
}
