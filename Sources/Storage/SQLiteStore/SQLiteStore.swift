package import KeyValue
import Synchronization
import Threads

/// A store in one SQLite file with a write-ahead log. Every batch is a transaction that is synced before the call
/// returns.
///
/// The contents of the file never prevent a start: a damaged file, or one from a newer version of the program, is
/// renamed to `NAME.damaged-N`, and the store starts empty. The same happens if damage is found later; the call that
/// finds it throws `damaged`.
package actor SQLiteStore: KeyValueStore {
    package nonisolated let path: String
    /// A thread of its own, because SQLite blocks on the disk and the pool must not. Its queue has one job for each
    /// waiting caller; the callers themselves are limited in number.
    private let executor: ThreadExecutor
    private let moved = Mutex<[QuarantinedFile]>([])
    private var database: Database?
    private var isClosed = false

    package nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
    /// The store's thread. A task that prefers it calls the store without a change of threads.
    package nonisolated var thread: any TaskExecutor { executor }

    /// Opens the store at `path`, whose folder must exist. Throws only if the folder cannot be used or another process
    /// has the store open. The caller can then use a ``MemoryStore``.
    package static func open(at path: String) async throws(KeyValueError) -> SQLiteStore {
        let executor: ThreadExecutor
        do {
            executor = try ThreadExecutor(name: "covey-keyvalue")
        } catch {
            throw KeyValueError(.failed, "open \(path): \(error)")
        }
        let store = SQLiteStore(path: path, executor: executor)
        try await store.reopen()
        return store
    }

    private init(path: String, executor: ThreadExecutor) {
        self.path = path
        self.executor = executor
    }

    deinit {
        executor.retire()
    }

    /// The files that were set aside since ``open(at:)``, for the log and the status.
    package nonisolated var setAside: [QuarantinedFile] { moved.withLock { $0 } }

    private func reopen() throws(KeyValueError) {
        database = nil
        do {
            database = try Database(path: path)
        } catch {
            guard error.code == .damaged else { throw error }
            try putAside(because: error.message)
            database = try Database(path: path)
        }
    }

    private func putAside(because reason: String) throws(KeyValueError) {
        let aside = try QuarantinedFile(movingAway: path, because: reason)
        moved.withLock { $0.append(aside) }
    }

    // MARK: KeyValueStore

    package func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]? {
        try KeyValueLimits.check(key: key)
        return try perform { (database) throws(KeyValueError) in
            var value: [UInt8]?
            try database.run(
                "SELECT value FROM entries WHERE space = ?1 AND key = ?2",
                [.text(space.name), .bytes(Array(key.utf8))]
            ) { value = $0.bytes(0) }
            return value
        }
    }

    package func scan(
        _ space: KeySpace, prefix: String, after: String?, limit: Int
    ) async throws(KeyValueError) -> [KeyValueEntry] {
        guard (1...KeyValueLimits.pageEntries).contains(limit) else {
            throw KeyValueError(.limit, "a page of \(limit) entries; the limit is \(KeyValueLimits.pageEntries)")
        }
        let first = Array(prefix.utf8)
        // UTF-8 has no byte above 0xF4, so that adding one to the last byte never overflows.
        let end: [UInt8] = first.last.map { first.dropLast() + [$0 + 1] } ?? [0xFF]
        let behind = after.map { Array($0.utf8) }
        return try perform { (database) throws(KeyValueError) in
            var entries: [KeyValueEntry] = []
            let start = behind ?? []
            let comparison = behind == nil || start.lexicographicallyPrecedes(first) ? ">=" : ">"
            try database.run(
                """
                SELECT key, value FROM entries WHERE space = ?1 AND key \(comparison) ?2 AND key < ?3
                ORDER BY key LIMIT ?4
                """,
                [
                    .text(space.name), .bytes(comparison == ">" ? start : first), .bytes(Array(end)), .integer(limit),
                ]
            ) { row in
                entries.append(
                    KeyValueEntry(key: String(decoding: row.bytes(0), as: UTF8.self), value: row.bytes(1)))
            }
            return entries
        }
    }

    package func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
        try KeyValueLimits.check(writes)
        try perform { (database) throws(KeyValueError) in
            if writes.isEmpty { return }
            try database.transaction { () throws(KeyValueError) in
                for write in writes { try Self.run(write, in: database) }
            }
        }
    }

    private static func run(_ write: KeyValueWrite, in database: Database) throws(KeyValueError) {
        switch write {
        case .put(let space, let key, let value):
            try database.run(
                "INSERT INTO entries VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET value = excluded.value",
                [.text(space.name), .bytes(Array(key.utf8)), .bytes(value)])
        case .delete(let space, let key):
            try database.run(
                "DELETE FROM entries WHERE space = ?1 AND key = ?2", [.text(space.name), .bytes(Array(key.utf8))])
        }
    }

    package func close() async {
        isClosed = true
        database = nil
    }

    /// Runs `body` on the open file. If it finds damage, the file is set aside, so that the next call has an empty
    /// store that works. After a disk error the next call opens the file again, because it may be on another card by
    /// then.
    private func perform<Result>(
        _ body: (Database) throws(KeyValueError) -> Result
    ) throws(KeyValueError) -> Result {
        if isClosed { throw KeyValueError(.closed, "the store is closed") }
        if database == nil { try reopen() }
        do throws(KeyValueError) {
            guard let database else { throw KeyValueError(.failed, "\(path) is not open") }
            return try body(database)
        } catch {
            switch error.code {
            case .damaged:
                database = nil
                try putAside(because: error.message)
            case .failed, .readOnly: database = nil
            default: break
            }
            throw error
        }
    }
}
