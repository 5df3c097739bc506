/// Keeps the records of one replica. A store does not interpret them, so every store works with every model.
public protocol StateStore: Sendable {
    /// Returns all records. After a loss it must return none, or those of an earlier commit; never a part.
    func load() async throws -> [BucketKey: [UInt8]]
    /// Performs all writes or none. Once it has returned, they survive what the store is made to survive.
    func commit(_ writes: [StoreWrite]) async throws
    /// Releases files and connections. A bucket calls it at the end of each run, and may load the store again later.
    func unload() async
    /// The thread of a loaded store, if it has one. Calling it from there saves two changes of thread for each commit.
    var executor: (any TaskExecutor)? { get }
}

extension StateStore {
    /// Does nothing.
    public func unload() async {}

    /// No thread.
    public var executor: (any TaskExecutor)? { nil }
}

/// One change of a commit.
public struct StoreWrite: Hashable, Sendable {
    /// The key of the record.
    public let key: BucketKey
    /// The new record; `nil` deletes it.
    public let record: [UInt8]?

    /// Makes a change.
    public init(key: BucketKey, record: [UInt8]?) {
        self.key = key
        self.record = record
    }
}

/// The store `memory`. It keeps nothing, as a running model has all its state; after a restart, peers restore it.
public struct MemoryStateStore: StateStore {
    /// Makes a store.
    public init() {}

    /// Returns no records.
    public func load() -> [BucketKey: [UInt8]] { [:] }

    /// Does nothing.
    public func commit(_ writes: [StoreWrite]) {}
}
