// Pure: no async, no clock, no randomness, no I/O, and no result depends on the order of a set or a dictionary.
import Environment
import LogFormat
import Model

/// Stores each stamped message once. It has the set of those that are durable, here or on another gateway.
///
/// **A message is acknowledged or forgotten only when it is in that set.** Until then this gateway *holds* it. Owners
/// and timers only decide who processes it:
///
/// | a message that is not in the set | is processed |
/// |---|---|
/// | its topic is this gateway's, and no peer works on it | at once |
/// | the same, but this gateway has just started or hung, or the members have changed | after a request |
/// | the same, but a commit of this gateway hangs | after that commit, and a request |
/// | its topic has no owner, or has become this gateway's | after a request |
/// | a peer reads it on another version of its route (``MessageIdentity``) | after a request |
/// | a peer was storing it when that peer went | after a request |
/// | its owner has not stored it in time | after a request |
/// | its owner in a named site has sent nothing for 3.5 s, although asked | after a request to the others |
/// | it is the backlog of a gateway that may have been cut off (``Isolation``) | after a search, and a request |
///
/// A *request* asks all peers, and their answers say what they have stored and are working on. So gateways that hear
/// each other never both process a message. `StampedFeed+Peers.swift` has that exchange. A lone gateway has no peers,
/// and owns all topics.
struct StampedFeed: Sendable {
    typealias Message = SharedMessage
    typealias Owners = (Message) -> SharedFeed.Owner

    struct Held: Sendable {
        let message: Message
        let mark: StampMark
        let since: MonotonicInstant
        /// When its owner should have stored it.
        let overdueAt: MonotonicInstant
        /// When this gateway asks to process it.
        var dueAt: MonotonicInstant
    }

    /// Messages that this gateway is making durable.
    struct Batch: Sendable {
        let id: BatchID
        var marks: StampSet
        let needsAcknowledgement: Bool
        /// They were held, so later messages of their topics must wait for them.
        let wasHeld: Bool
        let since: MonotonicInstant
    }

    struct Request: Sendable {
        let number: UInt64
        /// May be empty: the answers also bring this gateway's set up to date.
        let marks: StampSet
        let since: MonotonicInstant
        var sentAt: MonotonicInstant?
        var deadline: MonotonicInstant
    }

    /// The state of the connection to the broker.
    private enum Connection: Sendable {
        enum Link: Sendable {
            case notConnectedYet
            case connected
            case disconnected(since: MonotonicInstant)
        }

        case running(Link)
        /// The gateway stops, and stores the held messages that its broker will not send again. `commitDeadline` is set
        /// while a peer is storing some of them. From that time on, this gateway stores them itself.
        case stopping(Link, since: MonotonicInstant, commitDeadline: MonotonicInstant?)

        var link: Link {
            switch self {
            case .running(let link), .stopping(let link, _, _): link
            }
        }
    }

    /// A commit and its report take this long at most, unless a gateway is in trouble.
    static var commitTime: Duration { .seconds(3) }
    /// Longest wait for a peer that seems to be alive, but does not answer or does not finish its work. Longer than the
    /// detection of a death.
    static var patience: Duration { .seconds(20) }
    /// A peer that sends nothing for so long loses its messages, as it loses its duties.
    static var silenceTime: Duration { .milliseconds(3500) }
    /// Longer than the usual commit window, so that an owner's report normally makes the inquiry needless.
    static var inquiryTime: Duration { .milliseconds(1500) }
    /// How long a stopping gateway waits for answers. This allows for a slow link, or for one repetition.
    private static var stopRequestTime: Duration { repetitionInterval + .milliseconds(500) }
    /// The same for its second request, after a peer has failed to commit.
    private static var lastRequestTime: Duration { .milliseconds(300) }
    /// A stop follows the end of its own connection within this time.
    private static var disconnectionTime: Duration { .milliseconds(300) }
    /// Longest wait of a gateway that stops for a peer's commit of messages which the broker will not send again.
    private static var lastCommitTime: Duration { .seconds(5) }
    /// After a longer time without a step, the peers may have taken this gateway for dead.
    private static var hangTime: Duration { .seconds(2) }
    /// Messages of one request: a batch for one commit.
    private static var requestLimit: Int { 2048 }

    let sender: UInt64
    var node: NodeID
    var commitWindow = Duration.seconds(1)
    /// Only then does ``silenceTime`` apply. Elsewhere a short partition would double rows.
    var sinksMergeCopies: Bool = true
    var stored: StoredStamps
    var identity: MessageIdentity
    /// For each route, the present peers that read another version of it.
    private(set) var otherVersionReaders: [UInt32: [NodeID]] = [:]
    /// The part of those routes on which both versions have had the same topic.
    private(set) var disputed: Set<UInt32> = []
    var missing: MissingMessages
    var counts = SharedFeedCounts()
    var peers: [Peer] = []
    var isolation = Isolation.none
    /// What the last peers to go were storing. They may have finished, and may tell others first when they return.
    var unfinished = StampSet()

    /// In the order of their arrival.
    private(set) var held: [Held] = []
    private(set) var heldMarks = StampSet()
    private var heldBytes = 0
    private var heldAcknowledgeable = 0
    private var nextDue: MonotonicInstant?
    private(set) var open: [Batch] = []
    var request: Request?
    private var requests: UInt64 = 0
    /// `true` once all peers have answered a request, since the last event after which they may have done this
    /// gateway's work.
    private var isUpToDate = false
    /// `false` while neither this gateway nor a peer has seen a stamp. It sends nothing then.
    var isInUse: Bool
    private var hasRoutes = false
    private var connection: Connection = .running(.notConnectedYet)
    private var steppedAt: MonotonicInstant?
    private var rescuedAt: MonotonicInstant?

    /// - Parameter sender: A random number that was never used before.
    init(node: NodeID, sender: UInt64, saved: StampUpdate, sessionExpiry: Duration) {
        self.node = node
        self.sender = sender
        // Numbers of requests differ from those of an earlier process, whose answers may still arrive.
        requests = (sender >> 40) << 16
        stored = StoredStamps(saved.merged, sessionExpiry: sessionExpiry)
        identity = MessageIdentity(saved: saved)
        missing = MissingMessages(saved: saved)
        isInUse = !saved.merged.isEmpty
    }

    /// `true` if all messages with QoS 1 that were admitted are in the set.
    var mayAcknowledge: Bool { heldAcknowledgeable == 0 && !open.contains(where: \.needsAcknowledgement) }

    /// No further messages may be admitted. They wait at the broker.
    var isFull: Bool { held.count >= SharedFeedLimits.messages || heldBytes >= SharedFeedLimits.bytes }

    private var isStopping: Bool { if case .stopping = connection { true } else { false } }

    /// `true` while a gateway that stops holds messages which its broker will not send again.
    var isFinishing: Bool { isStopping && held.contains { isLostAtStop($0) } }

    // MARK: Messages

    /// Decides about a message that has just arrived, and has this mark.
    ///
    /// - Parameter taken: The messages of its batch that this gateway processes. Pass them to
    ///   ``begin(_:_:needsAcknowledgement:now:)``.
    mutating func admit(
        _ message: Message, _ mark: StampMark, owners: Owners, taken: inout StampSet, now: MonotonicInstant
    ) -> SharedDecision {
        isInUse = true
        isolation.received(isQueued: message.isQueued, now: now)
        if isDuplicate(message, mark, now: now) {
            counts.known += 1
            return .duplicate
        }
        // It comes again, and this gateway has it already.
        if isPending(mark) || taken.contains(mark) { return .standBy }
        var owner = owners(message)
        // Each version of a route has an owner of its own.
        let hasOtherVersion =
            otherVersionReaders[mark.stream.route] != nil || identity.history.isReplaced(mark.stream.route)
        let needsRequest = hasOtherVersion || isolation.end != nil || identity.finds(mark, in: unfinished)
        if owner == .thisGateway, needsRequest { owner = .nobody }
        let isBehindOthers =
            heldMarks.parts[mark.stream] != nil || open.contains { $0.wasHeld && $0.marks.parts[mark.stream] != nil }
        // Peers disregard all work of a gateway whose oldest commit takes too long.
        let isUndisputed = peers.isEmpty || isUpToDate && !hasHungCommit(now: now)
        if owner == .thisGateway, isUndisputed, !isBehindOthers, claimEnd(of: mark, now: now) == nil {
            taken.insert(mark)
            return .process
        }
        // An owner that lacked one part of a backlog lacks the next one too.
        let isRescuing = message.isQueued && rescuedAt.map { $0.duration(to: now) < Self.commitTime } ?? false
        let overdueAt = isRescuing ? now : now.advanced(by: longestWindow + Self.commitTime)
        let dueAt = owner == .peer ? overdueAt : now
        hold(Held(message: message, mark: mark, since: now, overdueAt: overdueAt, dueAt: dueAt))
        return .standBy
    }

    /// Records the arrival, and returns `true` if the message is stored already.
    private mutating func isDuplicate(_ message: Message, _ mark: StampMark, now: MonotonicInstant) -> Bool {
        guard let stamp = message.stamp else { return false }
        if !message.isQueued, !message.wasInFlight { identity.receivedLive(stamp) }
        if otherVersionReaders[mark.stream.route] != nil, !identity.aliases(of: mark.stream).isEmpty {
            disputed.insert(mark.stream.route)
        }
        let isKnown = isStored(mark)
        if !isKnown, identity.predatesRoute(mark, stamp, stored: stored.set) { return true }
        missing.received(stamp, mark, isQueued: message.isQueued, identity, now: now)
        return isKnown
    }

    private mutating func hold(_ entry: Held) {
        held.append(entry)
        heldMarks.insert(entry.mark)
        identity.note(entry.mark.stream)
        heldBytes += entry.message.bytes
        if entry.message.messageID > 0 { heldAcknowledgeable += 1 }
        nextDue = nextDue.orEarlier(entry.dueAt)
        counts.stoodBy += 1
    }

    func isStored(_ mark: StampMark) -> Bool { identity.finds(mark, in: stored.set) }

    private func isPending(_ mark: StampMark) -> Bool {
        identity.finds(mark, in: heldMarks) || open.contains { identity.finds(mark, in: $0.marks) }
    }

    /// `true` if the message is durable, or about to be by this gateway.
    func hasProcessed(_ mark: StampMark) -> Bool { isStored(mark) || isPending(mark) }

    mutating func begin(_ id: BatchID, _ marks: StampSet, needsAcknowledgement: Bool, now: MonotonicInstant) {
        guard !marks.isEmpty else { return }
        isInUse = true
        identity.note(marks)
        open.append(Batch(id: id, marks: marks, needsAcknowledgement: needsAcknowledgement, wasHeld: false, since: now))
    }

    /// The turn of a batch has come. Returns its messages that are still to be stored.
    ///
    /// If it has waited behind a commit that hung, peers may be storing its messages by now. They are held again then,
    /// and need a new request.
    mutating func dequeue(_ id: BatchID, _ messages: [Message], now: MonotonicInstant) -> [Message] {
        let unstored = messages.filter { !($0.mark.map(isStored) ?? false) }
        guard !isStopping, !peers.isEmpty, let index = open.firstIndex(where: { $0.id == id && $0.wasHeld }),
            open[index].since.duration(to: now) > Self.patience - Self.commitTime
        else { return unstored }
        open[index].marks = StampSet()
        for message in unstored {
            if let mark = message.mark {
                hold(Held(message: message, mark: mark, since: now, overdueAt: now, dueAt: now))
            }
        }
        return []
    }

    /// The messages of the batch are durable. The ring has their stamps.
    mutating func finish(_ id: BatchID) {
        guard let index = open.firstIndex(where: { $0.id == id }) else { return }
        let marks = open.remove(at: index).marks
        stored.addOwn(marks)
        for index in peers.indices {
            peers[index].news.formUnion(marks)
            peers[index].isStatementDue = true
        }
        releaseStored()
    }

    /// Forgets the held messages that are in the set by now.
    mutating func releaseStored() {
        guard !held.isEmpty else { return }
        counts.confirmed += UInt64(removeHeld(identity.part(of: heldMarks, in: stored.set)).count)
    }

    private mutating func removeHeld(_ marks: StampSet) -> [Held] {
        guard !marks.isEmpty else { return [] }
        var removed: [Held] = []
        for entry in exchange(&held, with: []) {
            if marks.contains(entry.mark) { removed.append(entry) } else { held.append(entry) }
        }
        heldMarks = heldMarks.subtracting(marks)
        heldBytes -= removed.reduce(0) { $0 + $1.message.bytes }
        heldAcknowledgeable -= removed.count { $0.message.messageID > 0 }
        nextDue = held.lazy.map(\.dueAt).min()
        return removed
    }

    // MARK: Events

    /// Call it before each other change.
    mutating func notice(now: MonotonicInstant) {
        let last = exchange(&steppedAt, with: now)
        isolation.expire(now: now)
        if isInUse, !peers.isEmpty, last.map({ $0.duration(to: now) > Self.hangTime }) ?? false { doubt() }
    }

    /// Peers may have processed messages of this gateway's topics, and answers so far may be out of date.
    mutating func doubt() {
        isUpToDate = false
        guard request != nil else { return }
        request = nil
        nextDue = held.lazy.map(\.dueAt).min()
    }

    /// The configured routes, also those that the broker refuses.
    mutating func setRoutes(_ routes: Set<UInt32>, now: MonotonicInstant) {
        if !exchange(&hasRoutes, with: true) {
            identity.resume(with: routes)
            missing.resume(identity.history, now: now)
        }
        guard identity.setRoutes(routes) else { return }
        for index in peers.indices { peers[index].needsRoutes = true }
        doubt()
    }

    /// - Parameter readers: The present peers with their routes.
    mutating func findOtherVersions(among readers: [(node: NodeID, routes: [RouteID])]) {
        let own = identity.history.current
        let edited = own.filter(identity.hasVersions).sorted()
        var found: [UInt32: [NodeID]] = [:]
        for (node, routes) in readers where !edited.isEmpty {
            let others = routes.map(\.short).filter { !own.contains($0) && identity.hasVersions($0) }
            for route in edited where others.contains(where: { identity.areVersions($0, route) }) {
                found[route, default: []].append(node)
            }
        }
        guard exchange(&otherVersionReaders, with: found) != found else { return }
        disputed.formIntersection(found.keys)
        // A peer that has just made the same edit may still be storing messages on the old route.
        doubt()
    }

    mutating func ownersChanged(_ owners: Owners, now: MonotonicInstant) {
        for index in held.indices where held[index].dueAt > now && owners(held[index].message) != .peer {
            held[index].dueAt = now
            nextDue = nextDue.orEarlier(now)
        }
    }

    mutating func connected(now: MonotonicInstant) {
        connection = .running(.connected)
        missing.connected(now: now)
    }

    mutating func disconnected(now: MonotonicInstant) {
        missing.disconnected()
        switch connection.link {
        case .disconnected: return
        case .connected: identity.disconnected()
        case .notConnectedYet: break
        }
        switch connection {
        case .running: connection = .running(.disconnected(since: now))
        case .stopping(_, let since, let deadline):
            connection = .stopping(.disconnected(since: now), since: since, commitDeadline: deadline)
        }
    }

    /// Asks for the held messages that would be lost with the process.
    mutating func stop(now: MonotonicInstant) {
        connection = .stopping(connection.link, since: now, commitDeadline: nil)
        request = nil
        for index in held.indices { held[index].dueAt = now }
        nextDue = held.isEmpty ? nil : now
    }

    private func isLostAtStop(_ entry: Held) -> Bool {
        guard case .stopping(let link, let stoppedAt, _) = connection else { return false }
        if entry.message.messageID == 0 { return true }
        // A broker that was lost before the stop may have died with its queue.
        guard case .disconnected(let since) = link else { return false }
        return since.duration(to: stoppedAt) > Self.disconnectionTime
    }

    // MARK: Requests

    /// Ends each step. Returns the held messages that this gateway processes now, in batches from `newBatch`.
    mutating func proceed(now: MonotonicInstant, newBatch: () -> BatchID) -> [(id: BatchID, messages: [Message])] {
        guard isInUse else { return [] }
        var batches: [(id: BatchID, messages: [Message])] = []
        repeat {
            if request == nil { beginRequest(now: now) }
            guard let request, isAnswered(request, now: now) else { break }
            self.request = nil
            isUpToDate = true
            let taken = take(request, now: now)
            guard !taken.isEmpty else { continue }
            let id = newBatch()
            open.append(
                Batch(
                    id: id, marks: StampSet(taken.lazy.map(\.mark)),
                    needsAcknowledgement: taken.contains { $0.message.messageID > 0 }, wasHeld: true, since: now))
            batches.append((id, taken.map(\.message)))
        } while isFinishing
        if missing.isCountDue(now: now) { countMissing(now: now) }
        return batches
    }

    /// One batch at a time, and none while a commit hangs: peers would leave more and more to a gateway that stores
    /// nothing.
    private func mayTakeMore(now: MonotonicInstant) -> Bool {
        isolation.end == nil && !open.contains { $0.wasHeld } && !hasHungCommit(now: now)
    }

    private func hasHungCommit(now: MonotonicInstant) -> Bool {
        open.contains { $0.since.duration(to: now) > Self.commitTime }
    }

    private mutating func beginRequest(now: MonotonicInstant) {
        var marks = StampSet()
        if nextDue.map({ $0 <= now }) ?? false, isStopping || mayTakeMore(now: now) {
            marks = dueMarks(now: now)
        }
        guard !marks.isEmpty || !isUpToDate || !isStopping && nextInquiry.map({ $0 <= now }) ?? false else { return }
        requests += 1
        request = Request(number: requests, marks: marks, since: now, deadline: requestDeadline(now: now))
    }

    private func requestDeadline(now: MonotonicInstant) -> MonotonicInstant {
        switch connection {
        case .running: now.advanced(by: Self.patience)
        case .stopping(_, let since, commitDeadline: nil): since.advanced(by: Self.stopRequestTime)
        case .stopping: now.advanced(by: Self.lastRequestTime)
        }
    }

    private mutating func dueMarks(now: MonotonicInstant) -> StampSet {
        var marks = StampSet()
        var count = 0
        for index in held.indices where held[index].dueAt <= now && count < Self.requestLimit {
            if isStopping, !isLostAtStop(held[index]) {
                held[index].dueAt = now.advanced(by: Self.patience)
            } else if !isStopping, let end = claimEnd(of: held[index].mark, now: now) {
                held[index].dueAt = min(end, now.advanced(by: .seconds(1)))
            } else {
                marks.insert(held[index].mark)
                count += 1
            }
        }
        nextDue = held.lazy.map(\.dueAt).min()
        return marks
    }

    private mutating func isAnswered(_ request: Request, now: MonotonicInstant) -> Bool {
        let awaited = peers.indices.filter { peers[$0].isAwaited && peers[$0].answered != request.number }
        guard now >= request.deadline else { return awaited.isEmpty }
        if !isStopping { for index in awaited { peers[index].isSilent = true } }
        return true
    }

    /// Removes the requested messages that no peer works on. Of two gateways that ask for a message at once, the
    /// greater id gets it.
    private mutating func take(_ request: Request, now: MonotonicInstant) -> [Held] {
        let requested = request.marks
        var marks = requested.intersection(heldMarks)
        let isCommitOverdue = if case .stopping(_, _, let end?) = connection { end <= now } else { false }
        // A gateway that stops cannot wait to see whether a peer without an answer is dead.
        for peer in peers where peer.work.end > now && (!isStopping || peer.answered == request.number) {
            if !isCommitOverdue { marks = marks.subtracting(identity.part(of: marks, in: peer.work.open)) }
            if peer.node > node { marks = marks.subtracting(identity.part(of: marks, in: peer.work.wanted)) }
        }
        for index in peers.indices where !requested.isEmpty { peers[index].isStatementDue = true }
        let taken = removeHeld(marks)
        let rescued = isStopping ? 0 : taken.count { $0.overdueAt <= $0.dueAt }
        if rescued > 0 { rescuedAt = now }
        counts.rescued += UInt64(rescued)
        counts.takenOver += UInt64(taken.count - rescued)
        if isStopping { leaveToPeers(requested.intersection(heldMarks), now: now) }
        return taken
    }

    /// Peers are storing these. A gateway that stops holds them until they are durable, as a peer may lose its power
    /// first.
    private mutating func leaveToPeers(_ marks: StampSet, now: MonotonicInstant) {
        guard !marks.isEmpty, case .stopping(let link, let since, let commitDeadline) = connection else { return }
        let deadline = commitDeadline ?? now.advanced(by: Self.lastCommitTime)
        // A long commit window would outlast the wait, and each stop would make copies.
        let isQuick = peers.allSatisfy { $0.commitWindow + Self.commitTime <= Self.lastCommitTime }
        guard isQuick, deadline > now else { return counts.confirmed += UInt64(removeHeld(marks).count) }
        connection = .stopping(link, since: since, commitDeadline: deadline)
        for index in held.indices where marks.contains(held[index].mark) { held[index].dueAt = deadline }
        nextDue = held.lazy.map(\.dueAt).min()
    }

    private mutating func countMissing(now: MonotonicInstant) {
        guard isUpToDate || peers.isEmpty else { return missing.postponeCount(now: now) }
        if peers.contains(where: { $0.isAwaited }) { missing.heardFromPeers() }
        let pending = [heldMarks] + open.map(\.marks) + peers.flatMap { [$0.work.open, $0.work.wanted] }
        for stream in missing.count(in: [stored.set] + pending, identity, now: now) { stored.limitRanges(of: stream) }
        let forgotten = stored.trim()
        missing.forget(forgotten)
        identity.forget(forgotten)
    }

    // MARK: Time

    /// The time of the next tick; `nil` if only an event can change anything.
    var wake: MonotonicInstant? {
        guard isInUse, let steppedAt else { return nil }
        var next = missing.nextCount.orEarlier(isolation.end)
        // Regular steps show that this gateway has not hung.
        if !peers.isEmpty { next = next.orEarlier(steppedAt.advanced(by: Self.repetitionInterval)) }
        if let request {
            next = next.orEarlier(request.deadline).orEarlier(request.sentAt?.advanced(by: Self.repetitionInterval))
            for peer in peers { next = next.orEarlier(silenceEnd(of: peer, request)) }
        } else {
            if isStopping || mayTakeMore(now: steppedAt) { next = next.orEarlier(nextDue) }
            if !isStopping { next = next.orEarlier(nextInquiry) }
        }
        if request == nil, !isUpToDate { next = steppedAt }
        return next.map { max($0, steppedAt.advanced(by: .nanoseconds(1))) }
    }
}
