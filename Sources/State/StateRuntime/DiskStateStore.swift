import KeyValue
import Posix
import SQLiteStore
public import SharedState
import Synchronization

/// The store `disk`: one SQLite file with a checksum for each record, synced with every commit. A damaged file is
/// renamed to `NAME.damaged-N`, and the replica continues as after a lost disk. Its errors are of the type
/// `StateError`.
public final class DiskStateStore: StateStore {
    private static let space = KeySpace("state")

    let path: String
    private let onDamage: @Sendable (String) -> Void
    private let loaded = Mutex<SQLiteStore?>(nil)
    private var file: SQLiteStore? { loaded.withLock { $0 } }

    /// The thread on which SQLite blocks.
    public var executor: (any TaskExecutor)? { file?.thread }

    /// The file and its folder are created by the first load. Each bucket and model needs a file of its own.
    /// `onDamage` gets a description of a damaged file that a load has found.
    public init(path: String, onDamage: @escaping @Sendable (String) -> Void = { _ in }) {
        self.path = path
        self.onDamage = onDamage
    }

    /// Opens the file anew, as the card may have been replaced.
    public func load() async throws -> [BucketKey: [UInt8]] {
        await file?.close()
        do {
            if let slash = path.lastIndex(of: "/") { try File.makeDirectory(String(path[..<slash])) }
            let opened = try await SQLiteStore.open(at: path)
            loaded.withLock { $0 = opened }
            for damaged in opened.damage { onDamage("\(damaged)") }
            return Dictionary(try await opened.scan(Self.space).map { (BucketKey($0.key), $0.value) }) { $1 }
        } catch {
            throw failure(error, remedy: "its folder must be writable, and no other bucket may have it open")
        }
    }

    /// Closes the file, so that another store can open it.
    public func unload() async { await loaded.withLock { $0.take() }?.close() }

    /// One transaction, and one sync.
    public func commit(_ writes: [StoreWrite]) async throws {
        guard let file else { throw StateError(.invalid, "\(path) is not loaded") }
        do {
            try await file.apply(
                writes.map { write in
                    write.record.map { .put(Self.space, key: write.key.description, value: $0) }
                        ?? .delete(Self.space, key: write.key.description)
                })
        } catch {
            throw failure(error, remedy: "check its disk")
        }
    }

    private func failure(_ error: any Error, remedy: String) -> StateError {
        let cause = "\(error)"
        return StateError(.unavailable, (cause.contains(path) ? "" : "\(path): ") + "\(cause); \(remedy)")
    }
}
