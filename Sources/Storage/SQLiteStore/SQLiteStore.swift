package import KeyValue
import Synchronization
import Threads

/// A store in one SQLite file with a write-ahead log. Every batch is a transaction that is synced before the call
/// returns, and every value that is read is compared with its checksum.
///
/// The contents of the file never prevent a start: a damaged file, or one from a newer version of the program, is
/// renamed to `NAME.damaged-N`, and replaced as its ``Recovery`` says. The same happens if damage is found later; the
/// call that finds it throws `damaged`.
package actor SQLiteStore: KeyValueStore {
    package enum Recovery: Sendable {
        /// For entries that are consistent only as a whole.
        case beginEmpty
        /// Keeps each readable entry, and adds ``KeySpace/salvageMark``. While the disk cannot be written, the entries
        /// are read from the original.
        case salvage
    }

    /// A file that could not be used.
    package struct Damage: Hashable, Sendable, CustomStringConvertible {
        /// The path of the original, which is kept for a person to examine; `nil` while it cannot be renamed.
        package let path: String?
        package let reason: String
        package let loss: StoreImage.Loss

        package var description: String { path.map { "set aside as \($0): \(reason)" } ?? reason }
    }

    private enum Access {
        case none
        case database(Database)
        /// It serves reads, and each write tries to open the database.
        case image(StoreImage, failure: KeyValueError)
        case closed
    }

    package nonisolated let path: String
    private let recovery: Recovery
    /// A thread of its own, because SQLite blocks on the disk and the pool must not. Its queue has one job for each
    /// waiting caller; the callers themselves are limited in number.
    private let executor: ThreadExecutor
    private let found = Mutex<[Damage]>([])
    private var access = Access.none

    package nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
    /// The store's thread. A task that prefers it calls the store without a change of threads.
    package nonisolated var thread: any TaskExecutor { executor }

    /// Opens the store at `path`, whose folder must exist. Throws only if the folder cannot be used or another process
    /// has the store open.
    package static func open(at path: String, recovery: Recovery = .beginEmpty) async throws(KeyValueError)
        -> SQLiteStore
    {
        let executor: ThreadExecutor
        do {
            executor = try ThreadExecutor(name: "covey-keyvalue")
        } catch {
            throw KeyValueError(.failed, "open \(path): \(error)")
        }
        let store = SQLiteStore(path: path, recovery: recovery, executor: executor)
        try await store.reopen()
        return store
    }

    private init(path: String, recovery: Recovery, executor: ThreadExecutor) {
        self.path = path
        self.recovery = recovery
        self.executor = executor
    }

    deinit {
        executor.retire()
    }

    /// The damage that was found since ``open(at:recovery:)``.
    package nonisolated var damage: [Damage] { found.withLock { $0 } }

    // MARK: Recovery

    private func reopen() throws(KeyValueError) {
        access = .none
        do {
            access = .database(try Database(path: path))
        } catch {
            try recover(from: error)
        }
    }

    private func recover(from failure: KeyValueError) throws(KeyValueError) {
        access = .none
        guard recovery == .salvage else {
            guard failure.code == .damaged else { throw failure }
            // More would let a disk that damages every file fill up, too.
            let aside = try Database.rebuild(at: path, with: [], keptOriginals: 8)
            note(Damage(path: aside, reason: failure.message, loss: .unknown))
            return access = .database(try Database(path: path))
        }
        guard try salvage(after: failure) else { return }
        access = .database(try Database(path: path))
    }

    /// Returns `true` if the file was rebuilt.
    private func salvage(after failure: KeyValueError) throws(KeyValueError) -> Bool {
        guard let image = try? StoreImage(path: path) else { throw failure }
        guard failure.code == .damaged || image.loss != nil else {
            access = .image(image, failure: failure)
            return false
        }
        let loss = image.loss ?? StoreImage.Loss()
        let mark = AnySequence([(key: KeySpace.salvageMark, value: [UInt8]())])
        do {
            // These files are large, so only the first original and the latest are kept.
            let aside = try Database.rebuild(
                at: path, with: [AnySequence(image.entries), mark].joined(), keptOriginals: 2)
            note(Damage(path: aside, reason: failure.message, loss: loss))
            return true
        } catch {
            note(Damage(path: nil, reason: failure.message, loss: loss))
            access = .image(image, failure: error)
            return false
        }
    }

    /// Each attempt on a disk that cannot be written finds the same damage again.
    private func note(_ damage: Damage) {
        found.withLock { if $0.last?.path != nil || damage.path != nil || $0.isEmpty { $0.append(damage) } }
    }

    // MARK: KeyValueStore

    package func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]? {
        try value(of: key, in: space)
    }

    package func get(_ keys: [String], in space: KeySpace) async throws(KeyValueError) -> [[UInt8]?] {
        try keys.map { key throws(KeyValueError) in try value(of: key, in: space) }
    }

    private func value(of key: String, in space: KeySpace) throws(KeyValueError) -> [UInt8]? {
        try KeyValueLimits.check(key: key)
        let key = EntryKey(space, key)
        return try perform { (database) throws(KeyValueError) in
            try database.get(key)
        } readOnly: { (image, _) throws(KeyValueError) in
            key == KeySpace.salvageMark && image.loss != nil ? [] : try image.get(key)
        }
    }

    package func scan(
        _ space: KeySpace, prefix: String, after: String?, limit: Int
    ) async throws(KeyValueError) -> [KeyValueEntry] {
        try KeyValueLimits.check(pageEntries: limit)
        return try perform { (database) throws(KeyValueError) in
            try database.scan(space, prefix: prefix, after: after, limit: limit)
        } readOnly: { (image, _) throws(KeyValueError) in
            try image.scan(space, prefix: prefix, after: after, limit: limit)
        }
    }

    package func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
        try KeyValueLimits.check(writes)
        if case .image = access { access = .none }
        try perform { [recovery] (database) throws(KeyValueError) in
            if writes.isEmpty { return }
            try database.apply(writes)
            // Damage to the log would look like a power cut, and undo commits unnoticed.
            if recovery == .salvage { database.emptyLog() }
        } readOnly: { (_, failure) throws(KeyValueError) in
            throw failure
        }
    }

    package func close() async { access = .closed }

    /// Runs `body` on the open file. If it finds damage, the file is replaced, so that the next call has a store that
    /// works. After a disk error the next call opens the file again, because it may be on another card by then.
    private func perform<Result>(
        _ body: (Database) throws(KeyValueError) -> Result,
        readOnly: (StoreImage, KeyValueError) throws(KeyValueError) -> Result
    ) throws(KeyValueError) -> Result {
        if case .none = access { try reopen() }
        do throws(KeyValueError) {
            switch access {
            case .database(let database): return try body(database)
            case .image(let image, let failure): return try readOnly(image, failure)
            case .none, .closed: throw KeyValueError(.closed, "the store is closed")
            }
        } catch {
            guard case .database = access else { throw error }
            switch error.code {
            case .damaged: try recover(from: error)
            case .failed, .readOnly: access = .none
            default: break
            }
            throw error
        }
    }
}
