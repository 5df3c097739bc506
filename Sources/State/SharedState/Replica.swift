// Pure.
import Model

/// One replica of a bucket as a state machine. It runs a ``ConsistencyModel``, groups its records into commits, holds
/// back its messages and answers until they are durable, and limits the time of requests.
///
/// After a failed commit, discard the replica and make a new one from the store.
public struct Replica: Sendable {
    /// The input of a replica.
    public enum Event: Sendable {
        case request(RequestID, StateRequest)
        case message([UInt8], from: String)
        /// See ``ReplicaContext/peers`` and ``ReplicaContext/members``.
        case peers(alive: [String], known: [String])
        /// The records of the last ``Directive/commit(_:)`` are durable.
        case committed
        /// The time of ``Replica/nextTick`` has come.
        case tick
    }

    /// An action for the replica's owner.
    public enum Directive: Sendable {
        case send([UInt8], to: String)
        /// Comes exactly once for each request.
        case respond(RequestID, StateResult)
        /// Store these records atomically. The next commit comes after ``Event/committed``.
        case commit([StoreWrite])
        case changed(BucketKey, StateEntry?)
        /// See ``ReplicaContext/reportLoss(_:)``.
        case loss(String)
    }

    /// Directives that may wait for the store. Beyond this the store hangs, and input is ignored.
    private static let heldLimit = 4096

    /// The model in its present state.
    public private(set) var model: any ConsistencyModel
    /// Messages that could not be read, or came while the store hung.
    public private(set) var ignoredMessages = 0
    private var context: ReplicaContext
    /// In the order of their deadlines.
    private var requests: [(id: RequestID, deadline: Duration, isWrite: Bool)] = []
    /// The commit under way, and the directives that wait for it.
    private var commit: (since: Duration, held: [Directive])?

    /// Starts `model` on the records of its store, and throws if it cannot read them. `seed` must differ for each
    /// start.
    public init(name: String, model: any ConsistencyModel, records: [BucketKey: [UInt8]], seed: UInt64) throws {
        self.model = model
        context = ReplicaContext(name: name, seed: seed)
        try self.model.start(from: records, in: &context)
        context.wake(at: .zero)
    }

    /// When the replica needs ``Event/tick``.
    public var nextTick: Duration? {
        guard let deadline = requests.first?.deadline else { return context.nextTick }
        return min(deadline, context.nextTick ?? deadline)
    }

    /// The state of the model and the store.
    public var status: ModelStatus {
        var status = model.status(in: context)
        if isStoreHung { status.unavailable = Self.storeHangs }
        return status
    }

    /// Processes one event. `now` is monotonic and not negative; `wallTime` is Unix time in milliseconds.
    public mutating func step(_ event: Event, now: Duration, wallTime: Int64) -> [Directive] {
        (context.now, context.wallTime) = (now, wallTime)
        var directives: [Directive] = []
        switch event {
        case .request(let id, let request): begin(request, id: id)
        case .message(let message, let peer):
            if isStoreHung { ignoredMessages += 1 } else { receive(message, from: peer) }
        case .peers(let alive, let known):
            (context.peers, context.members) = (alive.sorted(), known.sorted())
            tickModel()
        case .committed:
            context.immediate += commit?.held ?? []
            commit = nil
        case .tick:
            expireRequests()
            if let due = context.nextTick, due <= now { tickModel() }
        }
        release(into: &directives)
        return directives
    }

    /// Lets a request expire with the next ``Event/tick``, as its client has gone.
    package mutating func abandon(_ id: RequestID) {
        guard let index = requests.firstIndex(where: { $0.id == id }) else { return }
        var request = requests.remove(at: index)
        request.deadline = .zero
        requests.insert(request, at: 0)
    }

    private static let storeHangs = "the store does not answer"

    private var isStoreHung: Bool {
        guard let commit else { return false }
        return context.now - commit.since > StateLimits.requestTime
            || commit.held.count + context.afterCommit.count > Self.heldLimit
    }

    private mutating func begin(_ request: StateRequest, id: RequestID) {
        requests.append((id, context.now + StateLimits.requestTime, request.isWrite))
        do throws(StateError) {
            try StateLimits.check(request)
            guard requests.count <= StateLimits.requests * (request.isUrgent ? 2 : 1) else {
                throw StateError(.unavailable, "\(StateLimits.requests) requests wait already: try again later")
            }
            if isStoreHung { throw StateError(.unavailable, Self.storeHangs) }
            model.handle(request, id: id, in: &context)
        } catch {
            context.respond(to: id, with: .failure(error), immediately: true)
        }
    }

    private mutating func receive(_ message: [UInt8], from peer: String) {
        do { try model.receive(message, from: peer, in: &context) } catch { ignoredMessages += 1 }
    }

    private mutating func tickModel() {
        context.nextTick = nil
        if isStoreHung { context.wake(at: context.now + .seconds(1)) } else { model.tick(in: &context) }
    }

    private mutating func expireRequests() {
        for request in requests.prefix(while: { $0.deadline <= context.now }) {
            let isAnswered = ((commit?.held ?? []) + context.afterCommit).contains {
                if case .respond(request.id, _) = $0 { true } else { false }
            }
            let error =
                isAnswered
                ? StateError(request.isWrite ? .unknown : .unavailable, Self.storeHangs)
                : model.expire(request.id, in: &context)
            context.respond(to: request.id, with: .failure(error), immediately: true)
        }
    }

    /// Passes on the directives that wait for no record, and starts the next commit.
    private mutating func release(into directives: inout [Directive]) {
        while true {
            if context.writes.isEmpty {
                if commit == nil {
                    context.immediate += context.afterCommit
                } else {
                    commit?.held += context.afterCommit
                }
                context.afterCommit = []
            }
            let ready = context.immediate
            if ready.isEmpty { break }
            context.immediate = []
            for directive in ready {
                switch directive {
                case .send(let message, context.name): receive(message, from: context.name)
                case .respond(let id, _):
                    guard let index = requests.firstIndex(where: { $0.id == id }) else { continue }
                    requests.remove(at: index)
                    directives.append(directive)
                default: directives.append(directive)
                }
            }
        }
        guard commit == nil, !context.writes.isEmpty else { return }
        directives.append(.commit(context.sortedWrites))
        commit = (context.now, context.afterCommit)
        context.writes = [:]
        context.afterCommit = []
    }
}
