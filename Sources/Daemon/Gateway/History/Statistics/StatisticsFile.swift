import Glibc
import KeyValue
import SQLiteStore
import SavedFiles

/// The file `statistics.db`. It is made with the first write, and apart from `covey.db`, whose check delays each start.
actor StatisticsFile: KeyValueStore {
    static let name = DataFile.statistics.pattern

    private let files: DataDirectory
    private var store: SQLiteStore?
    private var isClosed = false

    init(files: DataDirectory) { self.files = files }

    /// What was found damaged since the start.
    var damage: [SQLiteStore.Damage] { store?.damage ?? [] }

    /// Only one task writes, and it loads the file before any other reads. So it is opened once.
    private func opened(creating: Bool) async throws(KeyValueError) -> SQLiteStore? {
        guard !isClosed else { throw KeyValueError(.closed, "the store is closed") }
        if let store { return store }
        let path = "\(files.path)/\(Self.name)"
        var status = stat()
        let isEmpty = stat(path, &status) == 0 ? status.st_size == 0 : errno == ENOENT
        // SQLite would take an empty file for a new one.
        if isEmpty, files.isExpected(Self.name) {
            files.report(
                .lost("\(Self.name) is empty: this board has lost \(DataFile.statistics.contents)"), of: Self.name)
        }
        guard creating || !isEmpty else { return nil }
        store = try await SQLiteStore.open(at: path, recovery: .salvage)
        if !isEmpty { files.expect(Self.name) }
        return store
    }

    func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]? {
        try await opened(creating: false)?.get(key, in: space)
    }

    func get(_ keys: [String], in space: KeySpace) async throws(KeyValueError) -> [[UInt8]?] {
        try await opened(creating: false)?.get(keys, in: space) ?? keys.map { _ in nil }
    }

    func scan(_ space: KeySpace, prefix: String, after: String?, limit: Int) async throws(KeyValueError)
        -> [KeyValueEntry]
    {
        try await opened(creating: false)?.scan(space, prefix: prefix, after: after, limit: limit) ?? []
    }

    func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
        try await opened(creating: true)?.apply(writes)
        files.expect(Self.name)
    }

    func close() async {
        isClosed = true
        await store?.close()
    }
}
