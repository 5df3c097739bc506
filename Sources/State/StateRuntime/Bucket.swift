public import SharedState
import Synchronization

/// A running replica of a bucket: a model, a store and the real clock. Its owner carries the messages between
/// replicas, and says who the peers are.
public final class Bucket: Sendable {
    /// The output of a bucket.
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

    private struct State {
        var replica: Replica?
        /// Why the last run ended.
        var failure: String?
        var commits: AsyncStream<[StoreWrite]>.Continuation?
        var callers: [RequestID: CheckedContinuation<StateResult, Never>] = [:]
        var peers = Replica.Event.peers(alive: [], known: [])
        var alarm = Alarm()

        var notReadyReason: String { failure ?? "the store is not open yet" }
    }

    private let name: String
    private let model: any ConsistencyModel
    private let store: any StateStore
    private let events: @Sendable (Event) -> Void
    private let state = Mutex(State())
    private let nextRequest = Atomic<RequestID>(0)

    /// Makes the replica with this name. `events` is called in order and under a lock: it must not block, and must
    /// not call a bucket.
    public init(
        replica name: String, model: any ConsistencyModel, store: any StateStore,
        events: @escaping @Sendable (Event) -> Void
    ) {
        self.name = name
        self.model = model
        self.store = store
        self.events = events
    }

    /// Runs until the task is cancelled, or throws the error of the store. Call it again to restart from the store.
    public func run() async throws {
        do {
            let replica = try Replica(
                name: name, model: model, records: try await store.load(), seed: .random(in: .min ... .max))
            let (commits, continuation) = AsyncStream.makeStream(
                of: [StoreWrite].self, bufferingPolicy: .bufferingOldest(1))
            state.withLock { state in
                (state.replica, state.commits) = (replica, continuation)
                events(.started(replica.model.entries))
                step(state.peers, &state)
            }
            try await withTaskExecutorPreference(store.executor) {
                for await writes in commits {
                    try await store.commit(writes)
                    state.withLock { step(.committed, &$0) }
                }
            }
            stop(because: "the bucket was stopped")
        } catch {
            stop(because: "the store has failed: \(error)")
            throw error
        }
    }

    /// Performs a request within ``StateLimits/requestTime``. Before that, it waits up to two seconds for the first run.
    public func perform(_ request: StateRequest) async -> StateResult {
        for _ in 0..<200 {
            if state.withLock({ $0.replica != nil || $0.failure != nil }) { break }
            try? await Task.sleep(for: .milliseconds(10))
        }
        let id = nextRequest.add(1, ordering: .relaxed).newValue
        return await withTaskCancellationHandler {
            await withCheckedContinuation { caller in
                state.withLock { state in
                    guard state.replica != nil, !Task.isCancelled else {
                        return caller.resume(
                            returning: .failure(
                                StateError(.unavailable, state.replica == nil ? state.notReadyReason : "cancelled")))
                    }
                    state.callers[id] = caller
                    step(.request(id, request), &state)
                }
            }
        } onCancel: {
            // In a task of its own: callers are resumed under the lock, which a cancellation handler must not wait for.
            Task.detached {
                self.state.withLock { $0.callers.removeValue(forKey: id) }?.resume(
                    returning: .failure(StateError(.unknown, "cancelled")))
            }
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
            step(state.peers, &state)
        }
    }

    /// The state of the model and the store.
    public var status: ModelStatus {
        state.withLock { state in
            var status = state.replica?.status ?? ModelStatus()
            if state.replica == nil { status.unavailable = state.notReadyReason }
            return status
        }
    }

    /// See ``Replica/ignoredMessages``.
    public var ignoredMessages: Int { state.withLock { $0.replica?.ignoredMessages ?? 0 } }

    private func step(_ event: Replica.Event, _ state: inout State) {
        for directive in state.replica?.step(event, now: Alarm.now, wallTime: Alarm.wallTime) ?? [] {
            switch directive {
            case .send(let message, let peer): events(.send(message, to: peer))
            case .respond(let id, let result): state.callers.removeValue(forKey: id)?.resume(returning: result)
            case .commit(let writes): state.commits?.yield(writes)
            case .changed(let key, let entry): events(.changed(key, entry))
            case .loss(let reason): events(.loss(reason))
            }
        }
        state.alarm.set(state.replica?.nextTick) { [self] in tick() }
    }

    private func tick() {
        state.withLock { state in
            state.alarm.clear()
            step(.tick, &state)
        }
    }

    private func stop(because reason: String) {
        state.withLock { state in
            for caller in state.callers.values { caller.resume(returning: .failure(StateError(.unknown, reason))) }
            state.alarm.clear()
            state = State(failure: reason, peers: state.peers)
        }
    }
}
