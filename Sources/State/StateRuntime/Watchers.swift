import SharedState
import Synchronization

/// The entries of a running bucket, and the watches of them.
final class Watchers: Sendable {
    private struct Reference {
        weak var watch: Watch?
    }

    private struct State {
        /// `nil` while the bucket does not run.
        var entries: [BucketKey: StateEntry]?
        var references: [Reference] = []
    }

    private let state = Mutex(State())

    /// Makes a watch, which is removed when it is released. Before a run, it waits for the entries of that run.
    func add(_ selection: Watch.Selection, isOver: Bool) -> Watch {
        let watch = Watch(selection)
        state.withLock { state in
            if isOver { return watch.finish() }
            state.references.removeAll { $0.watch == nil }
            state.references.append(Reference(watch: watch))
            if let entries = state.entries { watch.begin(with: entries) }
        }
        return watch
    }

    func start(with entries: [StateEntry]) {
        let byKey = Dictionary(entries.map { ($0.key, $0) }) { $1 }
        state.withLock { state in
            state.entries = byKey
            for reference in state.references { reference.watch?.begin(with: byKey) }
        }
    }

    func set(_ key: BucketKey, to entry: StateEntry?) {
        state.withLock { state in
            guard state.entries?[key] != entry else { return }
            state.entries?[key] = entry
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
