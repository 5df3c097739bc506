import Model
public import SharedState
import Synchronization

/// One replica of a bucket, running on the real clock: a consistency model, a store and a transport.
///
/// Make one in each process, keep it running with ``run(_:)`` or ``run()``, and use it from any task. See
/// <doc:GettingStarted>.
public final class Bucket: Sendable {
    /// The output of a bucket without a transport.
    public enum Event: Sendable {
        /// Pass it to ``Bucket/receive(_:from:)`` of that replica. It may be lost, and may have up to 2 MiB.
        case send([UInt8], to: String)
        /// The entries at the beginning of a run.
        case started([StateEntry])
        /// `nil` if the key was deleted.
        case changed(BucketKey, StateEntry?)
        /// Acknowledged writes may be lost, for this reason.
        case loss(String)
    }

    /// Watches begin when the replica answers a list, as its entries may be incomplete until then.
    private enum Opening: Equatable {
        case due
        case asked(RequestID)
        case done
    }

    private struct State {
        var isRunning = false
        var replica: Replica?
        /// `true` from the moment when the store is open and the transport is ready.
        var hasStarted = false
        /// Why the last run ended; `nil` once the next one has opened its store.
        var failure: String?
        var commits: AsyncStream<[StoreWrite]>.Continuation?
        var endpoint: StateEndpoint?
        var callers: [RequestID: CheckedContinuation<StateResult, Never>] = [:]
        /// Tasks that wait for a condition, and check it after each step.
        var observers: [UInt64: AsyncStream<Void>.Continuation] = [:]
        var peers = Replica.Event.peers(alive: [], known: [])
        var losses: [String] = []
        var timer = TickTimer()
        var opening = Opening.due

        var notReadyReason: String { failure ?? "the bucket is not running yet" }

        var status: ModelStatus {
            var status = replica?.status ?? ModelStatus()
            if replica == nil { status.unavailable = notReadyReason }
            return status
        }
    }

    private static let keptLosses = 16
    private static let startTime = Duration.seconds(2)
    /// A century. The clock cannot add much more.
    static let longestWait = Duration.seconds(100 * 365 * 86_400 as Int64)

    /// The name of this replica.
    public let replica: String
    let watchers = Watchers()
    let lockTurns = KeyTurns()
    let updateTurns = KeyTurns()
    private let model: any ConsistencyModel
    private let store: any StateStore
    private let connection: (bucket: String, transport: any StateTransport)?
    private let events: @Sendable (Event) -> Void
    private let state = Mutex(State())
    private let nextID = Atomic<UInt64>(0)

    /// Makes a replica of the bucket `name`. All its replicas need the same name and model; their stores may differ.
    public init(_ name: String, model: any ConsistencyModel, store: any StateStore, transport: any StateTransport) {
        replica = transport.replica
        self.model = model
        self.store = store
        connection = (name, transport)
        events = { _ in }
    }

    /// Makes a replica whose owner carries the messages, and says who the peers are. A ``StateTransport`` is easier.
    ///
    /// `events` is called in order and under a lock: it must not block, and must not call a bucket.
    public init(
        replica name: String, model: any ConsistencyModel, store: any StateStore,
        events: @escaping @Sendable (Event) -> Void
    ) {
        replica = name
        self.model = model
        self.store = store
        connection = nil
        self.events = events
    }

    // MARK: Running

    /// Runs until the task is cancelled, or throws the error of the store or the transport. Call it again to restart
    /// from the store.
    public func run() async throws {
        try Self.claim([self])
        try await runClaimed()
    }

    /// Marks all buckets as running, or throws and marks none.
    static func claim(_ buckets: [Bucket]) throws(StateError) {
        for (index, bucket) in buckets.enumerated()
        where bucket.state.withLock({ exchange(&$0.isRunning, with: true) }) {
            for earlier in buckets[..<index] { earlier.state.withLock { $0.isRunning = false } }
            throw StateError(.invalid, "the bucket is running already")
        }
    }

    /// As ``run()``, after ``claim(_:)``.
    func runClaimed() async throws {
        do {
            try await serve()
            await stop(because: "the bucket was stopped")
        } catch let failure as TransportFailure {
            await stop(because: "the transport has failed: \(failure.error)")
            throw failure.error
        } catch {
            await stop(because: "the store has failed: \(error)")
            throw error
        }
    }

    private struct TransportFailure: Error {
        let error: any Error
    }

    private func serve() async throws {
        let started = try await loadReplica()
        let (commits, continuation) = AsyncStream.makeStream(
            of: [StoreWrite].self, bufferingPolicy: .bufferingOldest(1))
        let endpoint = connection.map { StateEndpoint(of: self, bucket: $0.bucket, model: model.name) }
        state.withLock { state in
            state.replica = started
            state.failure = nil
            state.hasStarted = endpoint == nil
            state.commits = continuation
            state.endpoint = endpoint
            watchers.start(with: started.model.entries)
            events(.started(started.model.entries))
            step(state.peers, &state)
            openWatches(&state)
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask(executorPreference: store.executor) { [self] in
                for await writes in commits {
                    try await store.commit(writes)
                    state.withLock { step(.committed, &$0) }
                }
            }
            if let endpoint, let transport = connection?.transport {
                group.addTask { try await Self.run(transport, for: endpoint) }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func loadReplica() async throws -> Replica {
        let records = try await store.load()
        do {
            return try Replica(name: replica, model: model, records: records, seed: .random(in: .min ... .max))
        } catch is FormatError {
            let place = (store as? DiskStateStore)?.path ?? "the store"
            throw StateError(
                .invalid,
                "\(place) has records that the model \(model.name) cannot read: each bucket and model needs its own store"
            )
        }
    }

    private static func run(_ transport: any StateTransport, for endpoint: StateEndpoint) async throws {
        do {
            try await transport.run(endpoint)
            throw StateError(.unavailable, "the transport has returned without being cancelled")
        } catch {
            if !Task.isCancelled { throw TransportFailure(error: error) }
        }
    }

    private func stop(because reason: String) async {
        state.withLock { state in
            for caller in state.callers.values { caller.resume(returning: .failure(StateError(.unknown, reason))) }
            state.timer.clear()
            state = State(
                isRunning: true, failure: reason, observers: state.observers,
                peers: connection == nil ? state.peers : State().peers, losses: state.losses)
        }
        await store.unload()
        state.withLock { state in
            state.isRunning = false
            watchers.stop()
            for observer in state.observers.values { observer.yield() }
        }
    }

    // MARK: Requests and messages

    /// Performs a request within `StateLimits.requestTime`. Before that, it waits up to two seconds for a run that is
    /// about to start; without a transport, only for the first one.
    public func perform(_ request: StateRequest) async -> StateResult {
        await wait(upTo: Self.startTime) { $0.replica != nil || $0.failure != nil && connection == nil }
        let id = nextID.add(1, ordering: .relaxed).newValue
        return await withTaskCancellationHandler {
            await withCheckedContinuation { caller in
                state.withLock { state in
                    guard state.replica != nil, !Task.isCancelled else {
                        let reason = Task.isCancelled ? StateError.cancellation : state.notReadyReason
                        return caller.resume(returning: .failure(StateError(.unavailable, reason)))
                    }
                    state.callers[id] = caller
                    step(.request(id, request), &state)
                }
            }
        } onCancel: {
            // In a task of its own: callers are resumed under the lock, which a cancellation handler must not wait for.
            Task.detached {
                self.abandon(id)?.resume(
                    returning: .failure(StateError(request.isWrite ? .unknown : .unavailable, StateError.cancellation)))
            }
        }
    }

    /// Ends a request, and returns its caller unless that has its answer.
    private func abandon(_ id: RequestID) -> CheckedContinuation<StateResult, Never>? {
        state.withLock { state in
            guard let caller = state.callers.removeValue(forKey: id) else { return nil }
            state.replica?.abandon(id)
            step(.tick, &state)
            return caller
        }
    }

    /// Processes a message of another replica. It does not block. The sender must be authenticated.
    public func receive(_ message: [UInt8], from peer: String) {
        state.withLock { step(.message(message, from: peer), &$0) }
    }

    /// Names the other replicas: those that seem to be alive, and all.
    public func setPeers(alive: [String], known: [String]) {
        state.withLock { state in
            state.peers = .peers(alive: alive, known: known)
            state.hasStarted = state.replica != nil
            step(state.peers, &state)
        }
    }

    // MARK: Status

    /// The state of the model and the store.
    public var status: ModelStatus { state.withLock { $0.status } }

    /// Messages that could not be read, or came while the store hung.
    public var ignoredMessages: Int { state.withLock { $0.replica?.ignoredMessages ?? 0 } }

    /// The reasons of the latest 16 reports that acknowledged writes may be lost. They are kept only in memory.
    public var losses: [String] { state.withLock { $0.losses } }

    /// Why the transport cannot exchange messages with a peer, by the peer's name.
    public var unreachablePeers: [String: String] { state.withLock { $0.endpoint }?.problems ?? [:] }

    /// Waits until requests can succeed, such as for a majority of the voters. Without a `timeout`, it throws only if
    /// the task is cancelled or the bucket does not run.
    public func waitUntilAvailable(timeout: Duration? = nil) async throws(StateError) {
        let timeout = timeout.map { min(max($0, .zero), Self.longestWait) }
        let deadline = timeout.map { TickTimer.now + $0 }
        await wait(upTo: min(timeout ?? Self.startTime, Self.startTime)) { $0.isRunning }
        await wait(upTo: deadline.map { $0 - TickTimer.now }) {
            !$0.isRunning || $0.hasStarted && $0.status.unavailable == nil
        }
        if Task.isCancelled { throw StateError(.unavailable, StateError.cancellation) }
        if let reason = status.unavailable { throw explained(StateError(.unavailable, reason)) }
    }

    var isRunning: Bool { state.withLock { $0.isRunning } }

    /// Returns when a run has started, or the task is cancelled.
    func waitUntilStarted() async { await wait(upTo: nil) { $0.hasStarted } }

    private func wait(upTo limit: Duration?, until isMet: (State) -> Bool) async {
        if state.withLock({ isMet($0) }) { return }
        let (steps, observer) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let id = nextID.add(1, ordering: .relaxed).newValue
        let timer = limit.map { limit in
            Task {
                try await Task.sleep(for: limit)
                observer.finish()
            }
        }
        state.withLock { $0.observers[id] = observer }
        // The condition may have been met since the first check.
        observer.yield()
        for await _ in steps where state.withLock({ isMet($0) }) { break }
        timer?.cancel()
        state.withLock { $0.observers[id] = nil }
    }

    // MARK: Steps

    private func step(_ event: Replica.Event, _ state: inout State) {
        for directive in state.replica?.step(event, now: TickTimer.now, wallTime: TickTimer.wallTime) ?? [] {
            switch directive {
            case .send(let message, let peer):
                state.endpoint?.send(message, to: peer)
                events(.send(message, to: peer))
            case .respond(let id, let result) where state.opening == .asked(id):
                // A model may have no list at all.
                let isReady = if case .failure(let error) = result { error.code == .invalid } else { true }
                state.opening = isReady ? .done : .due
                if isReady { watchers.open() }
            case .respond(let id, let result): state.callers.removeValue(forKey: id)?.resume(returning: result)
            case .commit(let writes): state.commits?.yield(writes)
            case .changed(let key, let entry):
                watchers.set(key, to: entry)
                events(.changed(key, entry))
            case .loss(let reason):
                state.losses = (state.losses + [reason]).suffix(Self.keptLosses)
                events(.loss(reason))
            }
        }
        for observer in state.observers.values { observer.yield() }
        state.timer.set(state.replica?.nextTick) { [self] in tick() }
    }

    private func tick() {
        state.withLock { state in
            state.timer.clear()
            step(.tick, &state)
            openWatches(&state)
        }
    }

    private func openWatches(_ state: inout State) {
        guard state.opening == .due, state.replica != nil else { return }
        let id = nextID.add(1, ordering: .relaxed).newValue
        state.opening = .asked(id)
        step(.request(id, StateRequest(.list)), &state)
    }
}
