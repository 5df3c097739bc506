import Glibc
package import KeyValue
import SQLiteStore

/// The file `statistics.db`. It is made with the first write, and apart from `covey.db`, whose check delays each start.
package actor StatisticsFile: KeyValueStore {
    private let path: String
    private var store: SQLiteStore?
    private var isClosed = false

    package init(directory: String) { path = directory + "/statistics.db" }

    /// What was found damaged since the start, a sentence each.
    package var setAside: [String] { store?.setAside.map(\.description) ?? [] }

    /// Only one task writes, and it loads the file before any other reads. So it is opened once.
    private func opened(creating: Bool) async throws(KeyValueError) -> SQLiteStore? {
        guard !isClosed else { throw KeyValueError(.closed, "the store is closed") }
        if store == nil, creating || access(path, F_OK) == 0 { store = try await SQLiteStore.open(at: path) }
        return store
    }

    package func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]? {
        try await opened(creating: false)?.get(key, in: space)
    }

    package func scan(_ space: KeySpace, prefix: String, after: String?, limit: Int) async throws(KeyValueError)
        -> [KeyValueEntry]
    {
        try await opened(creating: false)?.scan(space, prefix: prefix, after: after, limit: limit) ?? []
    }

    package func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
        try await opened(creating: true)?.apply(writes)
    }

    package func close() async {
        isClosed = true
        await store?.close()
    }
}
