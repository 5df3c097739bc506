/// A store in memory, for tests and simulations.
package actor MemoryStore: KeyValueStore {
    private var entries = EntryTable()
    private var isClosed = false

    package init() {}

    package func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]? {
        try checkOpen()
        try KeyValueLimits.check(key: key)
        return entries[EntryKey(space, key)]
    }

    package func scan(
        _ space: KeySpace, prefix: String, after: String?, limit: Int
    ) async throws(KeyValueError) -> [KeyValueEntry] {
        try checkOpen()
        try KeyValueLimits.check(pageEntries: limit)
        return entries.scan(space, prefix: prefix, after: after, limit: limit)
    }

    package func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
        try checkOpen()
        try KeyValueLimits.check(writes)
        entries.apply(writes)
    }

    package func close() async { isClosed = true }

    private func checkOpen() throws(KeyValueError) {
        if isClosed { throw KeyValueError(.closed, "the store is closed") }
    }
}
