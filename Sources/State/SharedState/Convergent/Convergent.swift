// Pure.
import Model

/// The models that are always available: ``ConsistencyModel/eventual`` and ``ConsistencyModel/causal``.
///
/// A replica applies a write at once, and sends it to its peers. A peer that lacks the write's dependencies, or sees
/// from a heartbeat that it differs, pulls the sender's state.
///
/// | concurrent writes | result |
/// |---|---|
/// | two texts | the later one by hybrid time; a causal bucket lists the other in ``StateEntry/conflicts`` |
/// | a write and a deletion | the write; for a counter, all that its writer had added |
/// | insertion and removal of an element | the insertion |
/// | additions to a counter | their sum, which wraps around if it exceeds 64 bits |
/// | different kinds of value | the kind of the later one |
public struct Convergent: ConsistencyModel {
    private var map: DottedMap
    private var writer = WriterIdentity()
    private var heartbeat = Heartbeat()
    private var pulls = Throttle()
    /// Requests whose sessions have seen writes that this replica lacks.
    private var waiting: [(id: RequestID, request: StateRequest, needs: [Dot])] = []

    fileprivate init(isCausal: Bool) { map = DottedMap(isCausal: isCausal) }

    /// `eventual` or `causal`.
    public var name: String { map.isCausal ? "causal" : "eventual" }
    /// The entries of this replica.
    public var entries: [StateEntry] { map.cells.keys.sorted().compactMap(map.entry) }

    /// Restores the map and its writer.
    public mutating func start(from records: [BucketKey: [UInt8]], in context: inout ReplicaContext) throws {
        try map.load(records)
        try writer.load(records, name: context.name)
    }

    /// Answers at once, unless the request's session is ahead of this replica.
    public mutating func handle(_ request: StateRequest, id: RequestID, in context: inout ReplicaContext) {
        do throws(StateError) {
            guard request.condition == nil else {
                throw StateError(.invalid, "conditions and locks need a linearizable bucket; this one is \(name)")
            }
            let needs = map.isCausal ? try Self.dots(inToken: request.session ?? "") : []
            guard needs.allSatisfy(map.version.covers) else {
                waiting.append((id, request, needs))
                for peer in context.peers { pull(from: peer, in: &context) }
                return
            }
            if request.isWrite { try write(request, in: &context) }
            var response = StateResponse(map.entry(request.key), session: map.isCausal ? token : nil)
            if request.operation == .list { response.entries = entries.filter { $0.key.hasPrefix(request.key) } }
            context.respond(to: id, with: .success(response))
        } catch {
            context.respond(to: id, with: .failure(error), immediately: true)
        }
    }

    /// Merges writes, and resumes the requests that waited for them.
    public mutating func receive(_ message: [UInt8], from peer: String, in context: inout ReplicaContext) throws {
        switch try ConvergentMessage(encoded: message) {
        case .update(let update): if !map.apply(update, in: &context) { pull(from: peer, in: &context) }
        case .heartbeat(map.versionDigest): writer.record(map.version, of: peer)
        case .heartbeat: pull(from: peer, in: &context)
        case .pull(let version):
            writer.record(version, of: peer)
            if !version.covers(map.version) {
                context.send(ConvergentMessage.state(map.state(for: version)).encoded, to: peer)
            }
            if !map.version.covers(version) { pull(from: peer, in: &context) }
        case .state(let state):
            writer.record(state.version, of: peer)
            map.merge(state, in: &context)
        }
        while let index = waiting.firstIndex(where: { $0.needs.allSatisfy(map.version.covers) }) {
            let ready = waiting.remove(at: index)
            handle(ready.request, id: ready.id, in: &context)
        }
    }

    /// Sends heartbeats.
    public mutating func tick(in context: inout ReplicaContext) {
        for peer in heartbeat.tick(in: &context).peers {
            context.send(ConvergentMessage.heartbeat(map.versionDigest).encoded, to: peer)
        }
    }

    /// Gives up a request that waited for the writes of its session.
    public mutating func expire(_ id: RequestID, in context: inout ReplicaContext) -> StateError {
        waiting.removeAll { $0.id == id }
        return StateError(
            .unavailable,
            "\(context.name) lacks writes that this session has seen: try again later or elsewhere, or start a new session"
        )
    }

    private mutating func pull(from peer: String, in context: inout ReplicaContext) {
        if pulls.allows(peer, now: context.now) { context.send(ConvergentMessage.pull(map.version).encoded, to: peer) }
    }

    // MARK: Writes

    private mutating func write(_ request: StateRequest, in context: inout ReplicaContext) throws(StateError) {
        let key = request.key
        let cells = map.cells[request.key] ?? []
        // A refused write must not use up the first dot of this run, which has the gap.
        var next = writer
        let dot = next.nextDot(after: map.version, in: &context)
        let (replaced, content) = try change(request.operation, of: cells, value: map.entry(key)?.value, by: dot.writer)
        if replaced.isEmpty, content == nil { return }
        let time = max(context.wallTime, (cells.last?.time ?? 0) &+ 1)
        let cell = content.map { Cell(dot: dot, time: time, content: $0) }
        let growth = DottedMap.size(key, cell.map { [$0] } ?? []) - DottedMap.size(key, replaced)
        if growth > 0, map.bytes + growth > StateLimits.bucketBytes { throw StateLimits.full }
        writer = next
        let previous = Dot(writer: dot.writer, sequence: map.version[dot.writer] ?? 0)
        let update = Update(
            dot: dot, key: key, dependencies: map.isCausal ? map.heads : [previous], replaces: replaced.map(\.dot),
            cell: cell)
        _ = map.apply(update, in: &context)
        context.broadcast(ConvergentMessage.update(update).encoded)
    }

    private func change(
        _ operation: StateRequest.Operation, of cells: [Cell], value: StateValue?, by writer: UInt64
    ) throws(StateError) -> (replaced: [Cell], content: Cell.Content?) {
        switch (operation, value) {
        case (.put(let text), _): return (cells, .text(text))
        case (.delete, _): return (cells, nil)
        case (.insert(let element), .set), (.insert(let element), nil):
            return (cells.filter { $0.content == .element(element) }, .element(element))
        case (.remove(let element), .set), (.remove(let element), nil):
            return (cells.filter { $0.content == .element(element) }, nil)
        case (.add(let amount), nil): return ([], .total(amount))
        case (.add(let amount), .counter(let sum)):
            if sum.addingReportingOverflow(amount).overflow {
                throw StateError(.limit, "the counter would exceed 64 bits")
            }
            for cell in cells where cell.dot.writer == writer {
                if case .total(let total) = cell.content { return ([cell], .total(total &+ amount)) }
            }
            return ([], .total(amount))
        case (.add, _): throw StateError(.invalid, "the key is not a counter: delete it first")
        case (.insert, _), (.remove, _): throw StateError(.invalid, "the key is not a set: delete it first")
        default: throw StateError(.invalid, "only a linearizable bucket has voters; this one is \(name)")
        }
    }

    // MARK: Sessions

    /// The heads: one dot after a write, and at most one for each writer after a read.
    private var token: String {
        "s" + map.heads.map { ".\(String($0.writer, radix: 36))-\(String($0.sequence, radix: 36))" }.joined()
    }

    private static func dots(inToken token: String) throws(StateError) -> [Dot] {
        let invalid = StateError(.invalid, "the session token is not valid: pass it unchanged, or start a new session")
        let parts = token.split(separator: ".")
        guard token.isEmpty || parts.first == "s" else { throw invalid }
        return try parts.dropFirst().map { part throws(StateError) in
            let numbers = part.split(separator: "-").map { UInt64($0, radix: 36) }
            guard numbers.count == 2, let writer = numbers[0], let sequence = numbers[1] else { throw invalid }
            return Dot(writer: writer, sequence: sequence)
        }
    }
}

extension ConsistencyModel where Self == Convergent {
    /// Replicas that have the same writes read the same, and all writes reach all replicas in the end.
    public static var eventual: Convergent { Convergent(isCausal: false) }

    /// As ``eventual``, and a write is visible only after all writes that its replica had. A client that passes its
    /// session token reads its own writes, and never reads older data than before, on any replica.
    public static var causal: Convergent { Convergent(isCausal: true) }
}
