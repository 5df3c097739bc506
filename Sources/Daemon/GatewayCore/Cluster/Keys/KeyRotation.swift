// Pure.
import Environment
package import Model

/// The input of ``KeyRotation``.
enum KeyEvent {
    case order(KeyOrder)
    /// The report of another gateway; `nil` if it has withdrawn its report.
    case reported(NodeID, KeyReport?)
    /// All members that may come back, and those of them that are alive.
    case members(known: [NodeID], alive: [NodeID])
    case message([UInt8], from: NodeID)
    /// The keys were changed by hand.
    case loaded(KeyState)
    /// Answers ``KeyDirective/keep(_:version:)``.
    case kept(version: UInt64, failure: String?)
    case tick
}

/// The orders of a person.
package enum KeyOrder: Hashable, Sendable {
    /// Change to this key. Ignored if there is a ``KeyRotation/refusal`` or ``GatewayCore/missingMembers``, which the
    /// caller checks first.
    case begin(KeySecret, skipping: [NodeID])
    /// Use the new key without waiting for these gateways.
    case skip([NodeID])
    /// Change back to the old key.
    case abort
    /// Do not wait for a gateway that is no member any more and will not come back.
    case drop(NodeID)
}

enum KeyDirective: Hashable {
    /// Store this state, then use its keys, and answer `kept`. The next one follows only after the answer.
    case keep(KeyState, version: UInt64)
    case publish(KeyReport)
    /// Send on a stream.
    case frame([UInt8], to: NodeID)
    case wake(at: MonotonicInstant)
    case notice(String)
}

/// Changes the key of a running cluster. There is no leader, so any gateway may fail at any step: each decides for
/// itself by the reports of the others.
///
/// | stage | next stage | condition |
/// |---|---|---|
/// | lacking | installed | the key has arrived and is on this disk |
/// | installed | using | all awaited gateways that are not skipped report installed, or any one reports using |
/// | using | done | all awaited gateways have reported using for ``settling`` |
/// | any | lacking or installed | a greater change is published |
///
/// No gateway removes a key before all awaited ones encrypt with the next, so every message can be decrypted. A greater
/// change keeps the keys of a smaller one until it is done itself. To abort is a change back to the old key.
package struct KeyRotation: Sendable {
    /// The time between the last report of `using` and the removal of the old key, so that messages on their way can
    /// still be decrypted.
    static let settling = Duration.seconds(10)
    /// The time until another gateway is asked for the key, and until a failed write is repeated.
    static let pause = Duration.seconds(2)

    private(set) var node: NodeID
    private(set) var start: StartID
    let identify: @Sendable ([UInt8]) -> UInt32
    /// The state on the disk, which is in use.
    package private(set) var state: KeyState
    /// The next state. It differs from ``state`` while it is being stored, and while that fails.
    package internal(set) var wanted: KeyState
    /// The error of the last write; `nil` if the keys are stored.
    package private(set) var failure: String?
    var reports: [(node: NodeID, report: KeyReport)] = []
    private(set) var alive: [NodeID] = []
    private var known: [NodeID] = []
    /// The greatest number of all changes so far.
    var greatest: UInt64
    var removesAt: MonotonicInstant?
    var asksAt: MonotonicInstant?
    var asked: NodeID?
    private var retriesAt: MonotonicInstant?
    private var version: UInt64 = 0
    /// The state that is being stored.
    private var keeping: KeyState?
    private var published: KeyReport?

    /// - Parameter identify: Returns the id of a key.
    init(node: NodeID, start: StartID, state: KeyState, identify: @escaping @Sendable ([UInt8]) -> UInt32) {
        self.node = node
        self.start = start
        self.state = state
        self.identify = identify
        wanted = state
        greatest = state.rotation?.id.number ?? 0
    }

    mutating func step(_ event: KeyEvent, now: MonotonicInstant) -> [KeyDirective] {
        var directives: [KeyDirective] = []
        switch event {
        case .order(.begin(let key, let skipping)): begin(key, skipping: skipping)
        case .order(.skip(let nodes)): skip(nodes)
        case .order(.abort): abort()
        case .order(.drop(let node)): drop(node)
        case .reported(let node, let report): receiveReport(report, of: node, &directives)
        case .members(let known, let alive): setMembers(known: known, alive: alive)
        case .message(let bytes, let node): receive(bytes, from: node, &directives)
        case .loaded(let keys): load(keys, &directives)
        case .kept(let version, let failure): persisted(version, failure, now: now, &directives)
        case .tick: break
        }
        if let retry = retriesAt, retry <= now { retriesAt = nil }
        advance(now: now, &directives)
        persist(now: now, &directives)
        if let wake = retriesAt.orEarlier(removesAt).orEarlier(asksAt) { directives.append(.wake(at: wake)) }
        return directives
    }

    // MARK: The disk

    private mutating func persist(now: MonotonicInstant, _ directives: inout [KeyDirective]) {
        guard wanted != state, keeping == nil, retriesAt == nil else { return }
        version += 1
        keeping = wanted
        directives.append(.keep(wanted, version: version))
    }

    private mutating func persisted(
        _ version: UInt64, _ failure: String?, now: MonotonicInstant, _ directives: inout [KeyDirective]
    ) {
        guard version == self.version, let keeping else { return }
        self.keeping = nil
        if let failure {
            self.failure = failure
            retriesAt = now.advanced(by: Self.pause)
            return
        }
        self.failure = nil
        let before = state.rotation
        state = keeping
        publish(&directives)
        guard let rotation = state.rotation, rotation.stage != before?.stage || rotation.id != before?.id else {
            return
        }
        switch rotation.stage {
        case .lacking, .installed: break
        case .using: directives.append(.notice("change \(rotation.id.number) of the key: this gateway speaks with it"))
        case .done:
            directives.append(.notice("change \(rotation.id.number) of the key is done: no other is known here"))
        }
    }

    /// Replaces the state. Pending writes no longer count.
    private mutating func load(_ keys: KeyState, _ directives: inout [KeyDirective]) {
        (state, wanted, keeping, failure, retriesAt, removesAt) = (keys, keys, nil, nil, nil, nil)
        version += 1
        publish(&directives)
    }

    /// Publishes this gateway's progress, if it changed.
    private mutating func publish(_ directives: inout [KeyDirective]) {
        guard let rotation = state.rotation else { return }
        let report = KeyReport(
            id: rotation.id, target: rotation.target, stage: rotation.stage, start: start, skipped: rotation.skipped)
        guard report != published else { return }
        published = report
        directives.append(.publish(report))
    }

    /// The gateway has joined the cluster, perhaps again under another node id. It has no members yet, and must publish
    /// its progress again.
    mutating func join(as node: NodeID, _ start: StartID) -> [KeyDirective] {
        self.node = node
        self.start = start
        reports = []
        alive = []
        known = []
        var directives: [KeyDirective] = []
        published = nil
        publish(&directives)
        return directives
    }

    // MARK: The others

    private mutating func setMembers(known: [NodeID], alive: [NodeID]) {
        let gone = self.known.filter { !known.contains($0) }
        self.known = known
        self.alive = alive
        reports.removeAll { gone.contains($0.node) }
        guard var rotation = wanted.rotation, rotation.stage != .done else { return }
        let others = known.filter { $0 != node }
        rotation.awaited = (rotation.awaited.filter { !gone.contains($0) && !others.contains($0) } + others).sorted()
        rotation.skipped.removeAll { !rotation.awaited.contains($0) }
        wanted.rotation = rotation
    }

    private mutating func drop(_ node: NodeID) {
        wanted.rotation?.awaited.removeAll { $0 == node }
        wanted.rotation?.skipped.removeAll { $0 == node }
    }

    var others: [NodeID] { known.filter { $0 != node } }

    func report(of node: NodeID) -> KeyReport? { reports.first { $0.node == node }?.report }

    /// Live peers that have reported, under these start ids, that this gateway's first key is on their disks.
    package var peersWithPrimaryKey: [(node: NodeID, start: StartID)] {
        guard let primary = state.keys.first?.id else { return [] }
        return reports.filter {
            $0.report.target == primary && $0.report.stage >= .installed && alive.contains($0.node)
        }.map { ($0.node, $0.report.start) }
    }
}
