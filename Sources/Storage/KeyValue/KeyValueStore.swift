/// A namespace of the store, so that keys of different uses cannot collide.
package struct KeySpace: Hashable, Sendable {
    /// 1 to 64 bytes.
    package let name: String

    package init(_ name: String) {
        precondition((1...64).contains(name.utf8.count), "key space '\(name)'")
        self.name = name
    }

    /// `nil` for a name of another length.
    package init?(validating name: String) {
        guard (1...64).contains(name.utf8.count) else { return nil }
        self.name = name
    }

    /// What a store records about itself.
    package static let store = KeySpace("(store)")
    /// A store has this entry after it was rebuilt from a damaged file, so it may lack any other. Its owner deletes it.
    package static let salvageMark = EntryKey(store, "salvaged")

    /// The identity of this gateway: node id and incarnation.
    package static let identity = KeySpace("identity")
    /// Discovered devices.
    package static let devices = KeySpace("devices")
    /// The last value of each series.
    package static let latest = KeySpace("latest")
}

/// A key with its value.
package struct KeyValueEntry: Hashable, Sendable {
    package let key: String
    package let value: [UInt8]

    package init(key: String, value: [UInt8]) {
        self.key = key
        self.value = value
    }
}

/// One change of a batch.
package enum KeyValueWrite: Hashable, Sendable {
    /// Inserts or replaces a value.
    case put(KeySpace, key: String, value: [UInt8])
    /// Deletes a value. Not an error if there is none.
    case delete(KeySpace, key: String)
}

/// Stores small values that must survive a restart. They are written rarely, never per reading. Keys are compared and
/// sorted by their UTF-8 bytes. Every method throws `closed` after ``close()``, and `limit` beyond ``KeyValueLimits``.
package protocol KeyValueStore: Sendable {
    /// `nil` if the key has no value.
    func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]?

    /// The values of many keys, for one change of threads.
    func get(_ keys: [String], in space: KeySpace) async throws(KeyValueError) -> [[UInt8]?]

    /// The first `limit` entries whose key begins with `prefix` and comes after `after`, sorted by the bytes of the
    /// keys. For the next page, pass the last key as `after`.
    func scan(
        _ space: KeySpace, prefix: String, after: String?, limit: Int
    ) async throws(KeyValueError) -> [KeyValueEntry]

    /// Performs all writes in order, or none. They are durable when it returns. A batch of any size costs one sync.
    func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError)

    /// Closes the store. May be called twice.
    func close() async
}

extension KeyValueStore {
    package func get(_ keys: [String], in space: KeySpace) async throws(KeyValueError) -> [[UInt8]?] {
        var values: [[UInt8]?] = []
        for key in keys { values.append(try await get(key, in: space)) }
        return values
    }
}

/// Limits of a store, each with its reason.
package enum KeyValueLimits {
    /// Bytes of a key. Enough for a device name with a metric; documents do not belong in a key.
    package static let keyBytes = 512
    /// Bytes of a value. Larger ones belong in a file.
    package static let valueBytes = 1 << 20
    /// Writes in one batch: enough for all series of a gateway, and the journal of one transaction stays bounded.
    package static let batchWrites = 65_536
    /// Entries on one page.
    package static let pageEntries = 65_536

    /// Throws `limit` if a key is empty, too long or contains a NUL.
    package static func check(key: String) throws(KeyValueError) {
        guard (1...keyBytes).contains(key.utf8.count), !key.utf8.contains(0) else {
            let rule = "1 to \(keyBytes) bytes without NUL"
            throw KeyValueError(.limit, "a key of \(key.utf8.count) bytes is not \(rule)")
        }
    }

    /// Throws `limit` for a page without entries, or with too many.
    package static func check(pageEntries limit: Int) throws(KeyValueError) {
        guard (1...pageEntries).contains(limit) else {
            throw KeyValueError(.limit, "a page of \(limit) entries; the limit is \(pageEntries)")
        }
    }

    /// Throws `limit` if the batch or one of its writes is too large.
    package static func check(_ writes: [KeyValueWrite]) throws(KeyValueError) {
        guard writes.count <= batchWrites else {
            throw KeyValueError(.limit, "a batch of \(writes.count) writes; the limit is \(batchWrites)")
        }
        for write in writes {
            switch write {
            case .delete(_, let key): try check(key: key)
            case .put(_, let key, let value):
                try check(key: key)
                guard value.count <= valueBytes else {
                    throw KeyValueError(.limit, "a value of \(value.count) bytes; the limit is \(valueBytes)")
                }
            }
        }
    }
}

/// An error of a store.
package struct KeyValueError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The cases that a caller may handle differently.
    package enum Code: String, Hashable, Sendable {
        case closed
        /// A key, value, batch or page beyond ``KeyValueLimits``: the caller's fault.
        case limit
        /// No space left.
        case full
        case readOnly
        /// The stored data cannot be read. The file is set aside, and the store continues with a new one.
        case damaged
        /// Any other failure of the machine. A retry may succeed.
        case failed
    }

    package let code: Code
    /// The operation that failed, with its path.
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { "\(message) (\(code.rawValue))" }
}

extension KeyValueStore {
    /// Writes one value.
    package func put(_ value: [UInt8], for key: String, in space: KeySpace) async throws(KeyValueError) {
        try await apply([.put(space, key: key, value: value)])
    }

    /// Deletes one value.
    package func delete(_ key: String, in space: KeySpace) async throws(KeyValueError) {
        try await apply([.delete(space, key: key)])
    }

    /// The value as text; `nil` if there is none or if it is not UTF-8, which ``put(text:for:in:)`` never writes.
    package func text(for key: String, in space: KeySpace) async throws(KeyValueError) -> String? {
        try await get(key, in: space).flatMap { String(validating: $0, as: UTF8.self) }
    }

    /// Writes one value as UTF-8.
    package func put(text: String, for key: String, in space: KeySpace) async throws(KeyValueError) {
        try await put(Array(text.utf8), for: key, in: space)
    }

    /// Returns the first page.
    package func scan(
        _ space: KeySpace, prefix: String = "", limit: Int = KeyValueLimits.pageEntries
    ) async throws(KeyValueError) -> [KeyValueEntry] {
        try await scan(space, prefix: prefix, after: nil, limit: limit)
    }
}
