package import Model
import Synchronization

/// Distributes readings to followers. Publishing never waits: a slow follower misses readings, and its stream says how
/// many at the place where they are missing.
package final class TailHub: Sendable {
    package typealias Feed = @Sendable (_ append: @escaping @Sendable ([UInt8]) -> Void) async -> Void

    /// Limit for the bytes that are queued per follower: about 2,000 readings, or one to two seconds of a busy gateway.
    package static let waitingBytes = 256 * 1024
    /// Limit for the followers at a time. Each of their globs is matched against every reading.
    package static let followers = 32
    /// How long the lines for a follower on another gateway are kept after its last question.
    private static let remotePatience: Duration = .seconds(30)

    private struct State {
        var nextID: UInt64 = 0
        /// Oldest first.
        var followers: [(id: UInt64, globs: [Glob], queue: TailQueue)] = []
        /// The followers on other gateways, by the numbers that those have given them.
        var remote: [UInt64: (globs: [Glob], queue: TailQueue, askedAt: ContinuousClock.Instant)] = [:]
        var isClosed = false
    }

    private let state = Mutex(State())

    package init() {}

    /// `true` if there are followers. Otherwise a publisher can skip its work.
    package var isFollowed: Bool {
        state.withLock { state in
            if !state.remote.isEmpty {
                state.remote = state.remote.filter { .now - $0.value.askedAt < Self.remotePatience }
            }
            return !state.followers.isEmpty || !state.remote.isEmpty
        }
    }

    /// Sends a reading to the followers of its series. `line` returns its JSON without a line feed. It is called at
    /// most once, and only if there is such a follower.
    package func publish(_ series: Series, _ line: () -> [UInt8]) {
        func matches(_ globs: [Glob]) -> Bool { globs.isEmpty || globs.contains { $0.matches(series) } }
        let queues = state.withLock { state in
            state.followers.filter { matches($0.globs) }.map(\.queue)
                + state.remote.values.filter { matches($0.globs) }.map(\.queue)
        }
        guard !queues.isEmpty else { return }
        let bytes = line()
        for queue in queues { queue.append(bytes) }
    }

    /// Returns a stream of the readings published from now on. It ends when the hub is closed. Throws `unavailable` if
    /// there are ``followers`` already.
    ///
    /// - Parameter feed: Runs as long as the stream, and adds further lines to it.
    package func follow(_ globs: [Glob], feed: Feed? = nil) throws(APIError) -> LineStream {
        let queue = TailQueue(limit: Self.waitingBytes)
        let id: UInt64? = state.withLock { state in
            if state.isClosed { queue.close() }
            guard state.followers.count < Self.followers else { return nil }
            state.nextID += 1
            state.followers.append((state.nextID, globs, queue))
            return state.nextID
        }
        guard let id else { throw Self.full }
        let registration = TailRegistration(
            hub: self, id: id, feeding: feed.map { feed in Task { await feed(queue.append) } })
        return LineStream {
            defer { withExtendedLifetime(registration) {} }
            return try await queue.next()
        }
    }

    /// Returns the lines for a follower on another gateway since its last question. The first question begins them.
    package func poll(follower: UInt64, globs: [Glob]) throws(APIError) -> [UInt8] {
        let queue = state.withLock { state -> TailQueue? in
            state.remote = state.remote.filter { .now - $0.value.askedAt < Self.remotePatience }
            guard state.remote[follower] != nil || state.remote.count < Self.followers else { return nil }
            let queue = state.remote[follower]?.queue ?? TailQueue(limit: Self.waitingBytes)
            state.remote[follower] = (globs, queue, .now)
            return queue
        }
        guard let queue else { throw Self.full }
        return queue.dequeue()
    }

    private static var full: APIError {
        APIError(.unavailable, "\(followers) others follow already", hint: "end one of them")
    }

    /// Ends all streams, also those of later followers.
    package func close() {
        let queues = state.withLock { state in
            state.isClosed = true
            return state.followers.map(\.queue)
        }
        for queue in queues { queue.close() }
    }

    fileprivate func leave(_ id: UInt64) {
        state.withLock { $0.followers.removeAll { $0.id == id } }
    }
}

/// The registration of a follower. It ends when the stream is released.
private final class TailRegistration: Sendable {
    private let hub: TailHub
    private let id: UInt64
    private let feeding: Task<Void, Never>?

    init(hub: TailHub, id: UInt64, feeding: Task<Void, Never>?) {
        self.hub = hub
        self.id = id
        self.feeding = feeding
    }

    deinit {
        feeding?.cancel()
        hub.leave(id)
    }
}

/// The queue of one follower: lines up to a limit, then a count of dropped ones. It has one reader.
final class TailQueue: Sendable {
    private struct State {
        var waiting: [UInt8] = []
        var dropped = 0
        var isClosed = false
        var reader: CheckedContinuation<[UInt8]?, Never>?

        /// The next lines for a reader; `nil` if it must wait.
        mutating func dequeue() -> [UInt8]? {
            guard !waiting.isEmpty || dropped > 0 else { return nil }
            var chunk = waiting
            if dropped > 0 { chunk.append(contentsOf: "{\"dropped\":\(dropped)}\n".utf8) }
            waiting = []
            dropped = 0
            return chunk
        }
    }

    private let limit: Int
    private let state = Mutex(State())

    init(limit: Int) {
        self.limit = limit
    }

    func append(_ line: [UInt8]) {
        state.withLock { state in
            // After the first dropped line, all others are dropped until the reader has emptied the queue. So the count
            // is at the place of the gap.
            if state.dropped > 0 || state.waiting.count + line.count + 1 > limit {
                state.dropped += 1
            } else if !state.isClosed {
                state.waiting.append(contentsOf: line)
                state.waiting.append(UInt8(ascii: "\n"))
            }
            wake(&state)
        }
    }

    func close() {
        state.withLock { state in
            state.isClosed = true
            wake(&state)
        }
    }

    /// Returns all queued lines without waiting.
    func dequeue() -> [UInt8] { state.withLock { $0.dequeue() ?? [] } }

    /// Returns all queued lines in one chunk, or `nil` if the queue is closed and empty. Throws if the task is
    /// cancelled.
    func next() async throws(CancellationError) -> [UInt8]? {
        let chunk = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                state.withLock { state in
                    precondition(state.reader == nil, "two readers of one tail, \(state.waiting.count) bytes waiting")
                    state.reader = continuation
                    if Task.isCancelled { giveUp(&state) } else { wake(&state) }
                }
            }
        } onCancel: {
            state.withLock { giveUp(&$0) }
        }
        if chunk == nil, Task.isCancelled { throw CancellationError() }
        return chunk
    }

    private func wake(_ state: inout State) {
        guard let reader = state.reader else { return }
        if let chunk = state.dequeue() {
            state.reader = nil
            reader.resume(returning: chunk)
        } else if state.isClosed {
            giveUp(&state)
        }
    }

    private func giveUp(_ state: inout State) {
        let reader = state.reader
        state.reader = nil
        reader?.resume(returning: nil)
    }
}
