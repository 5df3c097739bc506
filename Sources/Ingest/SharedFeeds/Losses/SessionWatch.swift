// Pure.
import Environment
import Model

/// Finds the periods in which a broker has kept no messages, because it had lost this gateway's session. It needs no
/// stamps.
///
/// Each session has a random id, which peers publish. A peer is *covering* if it still has the session that it had
/// beside the lost one. It has then received all messages in between, and nothing is reported.
struct SessionWatch: Sendable {
    enum Outcome {
        case resumed
        /// The broker or the client id is new.
        case first
        case lost
    }

    private struct Session: Equatable, Sendable {
        /// See ``BrokerClient/id``.
        var client: UInt64
        var id: UInt64
        /// Earlier messages were read.
        var readUntil: UnixTime?
    }

    /// By then the peers have connected too, or are known to be dead.
    private static let peerWait = Duration.seconds(30)
    /// By then a connection that has ended silently is known to be dead, with the default keep-alive.
    private static let confirmationTime = Duration.seconds(150)
    /// After a crash, a period begins up to so many milliseconds too early.
    private static let saveInterval: Int64 = 60_000
    /// 512 bytes of the record.
    private static let peerLimit = 32

    var client = BrokerClient(id: 0)
    var change = RecordChange.none
    private(set) var lostSessions: UInt64 = 0
    private var session: Session?
    private var savedReadUntil: UnixTime?
    /// Session ids by the lower half of the node id. Older versions have the id 0.
    private var knownSessions: [UInt64: UInt64] = [:]
    private var peerSessions: [UInt64: UInt64] = [:]
    /// A period for which a covering peer is awaited.
    private var suspected: LossPeriod?
    /// The time between the last session under another client id and the present one.
    private var formerPeriod: LossPeriod?
    private var startedAt: MonotonicInstant?
    private var decisionAt: MonotonicInstant?
    private var confirmationAt: MonotonicInstant?
    private var isConnected = false

    var id: UInt64 { session?.id ?? 0 }

    var awaitsPeers: Bool { suspected != nil }

    var wake: MonotonicInstant? { decisionAt.orEarlier(confirmationAt) }

    // MARK: The connection

    /// - Parameter newID: A random number.
    mutating func connected(hasSession: Bool, newID: UInt64, clock: WallClock, now: MonotonicInstant) -> Outcome {
        isConnected = true
        let old = session
        defer { if session != old { change = .urgent } }
        if hasSession, old != nil {
            session?.client = client.id
            return .resumed
        }
        session = Session(client: client.id, id: newID, readUntil: hasSession ? nil : clock.time(at: now))
        guard let old else { return hasSession ? .resumed : .first }
        let period = LossPeriod(.sessionLost, start: old.readUntil, endedAt: now)
        guard old.client == client.id else {
            formerPeriod = period
            return .first
        }
        lostSessions += 1
        if !client.isOnPeer {
            suspect(period)
        } else if startedAt.map({ $0.duration(to: now) > Self.peerWait }) ?? false {
            // That board was away, and this gateway was not. It has read the site's sensors at another broker.
            session?.id = old.id
        }
        return .lost
    }

    mutating func disconnected() {
        isConnected = false
        confirmationAt = nil
        if session?.readUntil != savedReadUntil { change = .urgent }
    }

    mutating func formerSessionLost() {
        if let period = formerPeriod.take(), !client.isOnPeer { suspect(period) }
    }

    /// All messages from before that time have arrived; `nil` if the clock is not trusted.
    mutating func read(until time: UnixTime?) {
        if confirmationAt != nil { setKnownSessions(peerSessions) }
        guard let time else { return }
        session?.readUntil = time
        let isDue = savedReadUntil.map { abs(time.rawValue - $0.rawValue) >= Self.saveInterval } ?? true
        if isDue { change = max(change, .routine) }
    }

    private mutating func suspect(_ period: LossPeriod) {
        suspected = suspected?.extended(to: period) ?? period
        confirmationAt = nil
        change = .urgent
    }

    // MARK: Peers

    /// The sessions of the present peers that read the broker.
    mutating func setPeers(_ sessions: [(node: NodeID, id: UInt64)]) {
        peerSessions = Dictionary(sessions.prefix(Self.peerLimit).map { ($0.node.low, $0.id) }) { first, _ in first }
    }

    func isCovering(_ node: NodeID) -> Bool {
        guard let known = knownSessions[node.low], let present = peerSessions[node.low] else { return false }
        return known == present || known == 0
    }

    private mutating func setKnownSessions(_ sessions: [UInt64: UInt64]) {
        let all = knownSessions.merging(sessions) { _, new in new }
        let kept = all.count > Self.peerLimit ? sessions : all
        if exchange(&knownSessions, with: kept) != kept { change = max(change, .routine) }
        confirmationAt = nil
    }

    /// Ends each step. Returns `true` if ``takeSuspected()`` is due.
    mutating func proceed(now: MonotonicInstant) -> Bool {
        startedAt = startedAt ?? now
        guard suspected == nil else {
            let moment = decisionAt ?? now.advanced(by: knownSessions.isEmpty ? .zero : Self.peerWait)
            decisionAt = moment
            return moment <= now
        }
        guard isConnected else { return false }
        // A peer's new session may mean that the broker has lost this one too, and the link has yet to notice.
        if peerSessions.contains(where: { knownSessions[$0.key, default: $0.value] != $0.value }) {
            let moment = confirmationAt ?? now.advanced(by: Self.confirmationTime)
            confirmationAt = moment
            if moment <= now { setKnownSessions(peerSessions) }
        } else if confirmationAt != nil || peerSessions.contains(where: { knownSessions[$0.key] == nil }) {
            setKnownSessions(peerSessions)
        }
        return false
    }

    /// Ends the wait for a covering peer.
    mutating func takeSuspected() -> LossPeriod? {
        decisionAt = nil
        if isConnected { setKnownSessions(peerSessions) }
        change = .urgent
        return suspected.take()
    }
}

extension SessionWatch {
    /// Client and id in 8 bytes each, `readUntil`, the suspected period, and a count of known sessions with 16 bytes
    /// each. Empty before the first session.
    mutating func makeRecord(_ clock: WallClock) -> [UInt8] {
        change = .none
        guard let session else { return [] }
        savedReadUntil = session.readUntil
        var record: [UInt8] = []
        record.append(fixed: session.client)
        record.append(fixed: session.id)
        record.append(time: session.readUntil)
        record.append(period: suspected?.dated(by: clock))
        record.append(varint: UInt64(knownSessions.count))
        for (node, id) in knownSessions.sorted(by: <) {
            record.append(fixed: node)
            record.append(fixed: id)
        }
        return record
    }

    init(_ reader: inout ByteReader) throws(FormatError) {
        session = try Session(
            client: reader.fixed(UInt64.self), id: reader.fixed(UInt64.self), readUntil: reader.time())
        savedReadUntil = session?.readUntil
        suspected = try reader.period()
        for _ in 0..<(try reader.count(limit: Self.peerLimit, "sessions")) {
            let node = try reader.fixed(UInt64.self)
            knownSessions[node] = try reader.fixed(UInt64.self)
        }
    }
}

/// The session that a gateway asks a broker for.
package struct BrokerClient: Sendable {
    /// A hash of the broker's address and the client id.
    let id: UInt64
    /// `true` for the broker on another board of the site. The gateway of that board reports its periods.
    let isOnPeer: Bool

    package init(id: UInt64, isOnPeer: Bool = false) {
        self.id = id
        self.isOnPeer = isOnPeer
    }
}
