import SharedState
import Synchronization

/// The entries of a running bucket, and the watches of them.
final class Watchers: Sendable {
    private struct Reference {
        weak var watch: Watch?
    }

    private struct State {
        var entries: [BucketKey: StateEntry] = [:]
        /// When each entry has arrived.
        var arrivals: [BucketKey: Duration] = [:]
        /// `false` while the bucket does not run, or its entries are incomplete.
        var isOpen = false
        var references: [Reference] = []
    }

    private let state = Mutex(State())

    /// Makes a watch, which is removed when it is released. It begins with ``open()``, or at once after that.
    func add(_ selection: Watch.Selection) -> Watch {
        let watch = Watch(selection)
        state.withLock { state in
            state.references.removeAll { $0.watch == nil }
            state.references.append(Reference(watch: watch))
            if state.isOpen { watch.begin(with: state.entries) }
        }
        return watch
    }

    func start(with entries: [StateEntry]) {
        let now = TickTimer.now
        state.withLock { state in
            state.entries = Dictionary(entries.map { ($0.key, $0) }) { $1 }
            state.arrivals = state.entries.mapValues { _ in now }
        }
    }

    func age(of entry: StateEntry) -> Duration {
        let arrival = state.withLock { $0.entries[entry.key] == entry ? $0.arrivals[entry.key] : nil }
        return arrival.map { TickTimer.now - $0 } ?? .zero
    }

    func open() {
        state.withLock { state in
            state.isOpen = true
            for reference in state.references { reference.watch?.begin(with: state.entries) }
        }
    }

    func set(_ key: BucketKey, to entry: StateEntry?) {
        state.withLock { state in
            guard exchange(&state.entries[key], with: entry) != entry else { return }
            state.arrivals[key] = entry.map { _ in TickTimer.now }
            guard state.isOpen else { return }
            for reference in state.references { reference.watch?.append(StateChange(key: key, entry: entry)) }
        }
    }

    func stop() {
        state.withLock { state in
            for reference in state.references { reference.watch?.finish() }
            state = State()
        }
    }
}

/// The changes that one reader has not read yet.
final class Watch: Sendable {
    enum Selection {
        case key(BucketKey)
        case prefix(BucketKey)
    }

    private struct State {
        var queue: ArraySlice<StateChange> = []
        /// The keys that have a value, as far as the reader has read.
        var delivered: Set<BucketKey> = []
    }

    /// More than the keys of a full bucket and their deletions.
    private static let queueLimit = 4096

    private let selection: Selection
    private let state = Mutex(State())
    private let signals = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    init(_ selection: Selection) { self.selection = selection }

    func begin(with entries: [BucketKey: StateEntry]) {
        if case .key(let key) = selection { return append(StateChange(key: key, entry: entries[key])) }
        for (key, entry) in entries.sortedByKey { append(StateChange(key: key, entry: entry)) }
    }

    func append(_ change: StateChange) {
        switch selection {
        case .key(let key): guard change.key == key else { return }
        case .prefix(let prefix): guard change.key.hasPrefix(prefix) else { return }
        }
        state.withLock { state in
            state.queue.append(change)
            guard state.queue.count > Self.queueLimit else { return }
            var seen: Set<BucketKey> = []
            let latest = state.queue.reversed().filter { seen.insert($0.key).inserted }
            state.queue = latest.reversed().filter { $0.entry != nil || state.delivered.contains($0.key) }[...]
        }
        signals.continuation.yield()
    }

    func finish() { signals.continuation.finish() }

    /// `nil` after the last change of a finished watch, or if the task is cancelled.
    func next() async -> StateChange? {
        if Task.isCancelled { return nil }
        if let change = dequeue() { return change }
        for await _ in signals.stream { if let change = dequeue() { return change } }
        return nil
    }

    private func dequeue() -> StateChange? {
        state.withLock { state in
            guard let change = state.queue.popFirst() else { return nil }
            if change.entry == nil { state.delivered.remove(change.key) } else { state.delivered.insert(change.key) }
            return change
        }
    }
}
