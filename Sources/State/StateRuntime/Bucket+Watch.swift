public import SharedState

/// A new entry of a key, or its deletion.
public struct StateChange: Hashable, Sendable {
    /// The key.
    public var key: BucketKey
    /// `nil` if the key has no value.
    public var entry: StateEntry?

    /// Makes a change.
    public init(key: BucketKey, entry: StateEntry?) {
        self.key = key
        self.entry = entry
    }
}

extension Bucket {
    /// The entries of this replica whose keys begin with `prefix`, and then each change of them.
    ///
    /// A watch shows this replica's copy, so it may lag and skip values, but it always arrives at the latest value. A
    /// reader that is 4,096 changes behind gets only the latest change of each key.
    ///
    /// The sequence begins when the bucket runs and, if it is linearizable, has caught up with a majority. It ends when
    /// that run ends, or the reading task is cancelled.
    public func watch(prefix: BucketKey) -> AsyncStream<StateChange> {
        let watch = watchers.add(.prefix(prefix))
        return AsyncStream { await watch.next() }
    }

    /// The key's present entry, and then each new one; `nil` while it has no value. See ``watch(prefix:)``.
    public func watch(_ key: BucketKey) -> AsyncStream<StateEntry?> {
        let watch = watchers.add(.key(key))
        return AsyncStream { await watch.next().map(\.entry) }
    }

    /// The key's present JSON value, and then each new one; `nil` while it has none. See ``watch(prefix:)``.
    ///
    /// A value that cannot be decoded ends the sequence with the error `invalid`. To go on after such a value, use
    /// ``watch(_:)`` and decode each entry.
    public func watch<Value: Decodable & Sendable>(
        _ key: BucketKey, as type: Value.Type
    ) -> AsyncThrowingStream<Value?, any Error> {
        let watch = watchers.add(.key(key))
        return AsyncThrowingStream { try await watch.next().map { try $0.entry?.decode(as: type) } }
    }
}
