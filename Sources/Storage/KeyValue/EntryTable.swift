/// A key with its space. It consists of bytes, as `String` would treat two Unicode spellings as one key.
package struct EntryKey: Hashable, Comparable, Sendable {
    package let space: KeySpace
    package let bytes: [UInt8]

    package init(_ space: KeySpace, bytes: [UInt8]) {
        self.space = space
        self.bytes = bytes
    }

    package init(_ space: KeySpace, _ text: String) { self.init(space, bytes: Array(text.utf8)) }

    package var text: String { String(decoding: bytes, as: UTF8.self) }

    package static func < (left: EntryKey, right: EntryKey) -> Bool {
        left.space == right.space
            ? left.bytes.lexicographicallyPrecedes(right.bytes) : left.space.name < right.space.name
    }
}

/// All entries of a store, in memory.
package typealias EntryTable = [EntryKey: [UInt8]]

extension Sequence<EntryKey> {
    /// The keys of one page of ``KeyValueStore/scan(_:prefix:after:limit:)``.
    package func page(of space: KeySpace, prefix: String, after: String?, limit: Int) -> [EntryKey] {
        let last = after.map { EntryKey(space, $0) }
        let matching = filter { key in
            key.space == space && key.bytes.starts(with: prefix.utf8) && last.map { $0 < key } ?? true
        }
        return Array(matching.sorted().prefix(limit))
    }
}

extension EntryTable {
    package mutating func apply(_ writes: [KeyValueWrite]) {
        for write in writes { self[write.key] = write.value }
    }

    /// As ``KeyValueStore/scan(_:prefix:after:limit:)``.
    package func scan(_ space: KeySpace, prefix: String, after: String?, limit: Int) -> [KeyValueEntry] {
        keys.page(of: space, prefix: prefix, after: after, limit: limit).map {
            KeyValueEntry(key: $0.text, value: self[$0] ?? [])
        }
    }
}

extension KeyValueWrite {
    /// - Parameter value: `nil` deletes the key.
    package init(_ key: EntryKey, value: [UInt8]?) {
        self = value.map { .put(key.space, key: key.text, value: $0) } ?? .delete(key.space, key: key.text)
    }

    package var key: EntryKey {
        switch self {
        case .put(let space, let key, _), .delete(let space, let key): EntryKey(space, key)
        }
    }

    /// `nil` for a deletion.
    package var value: [UInt8]? { if case .put(_, _, let value) = self { value } else { nil } }
}
