import Glibc
package import KeyValue
import Model
import Posix

// SQLite has no checksums, and released versions cannot write to a table with a further column. So the table
// `checksums` has a row for each entry. Triggers keep it complete when such a version writes: they set the checksum to
// NULL, which means that the value is accepted as it is.
extension Database {
    /// Sorted by name, and exactly as SQLite stores them.
    private static let checksumSchema = [
        """
        CREATE TABLE checksums (
            space TEXT NOT NULL, key BLOB NOT NULL, checksum INTEGER, PRIMARY KEY (space, key)
        ) WITHOUT ROWID, STRICT
        """,
        """
        CREATE TRIGGER deleted AFTER DELETE ON entries BEGIN
            DELETE FROM checksums WHERE space = OLD.space AND key = OLD.key;
        END
        """,
        """
        CREATE TRIGGER inserted AFTER INSERT ON entries BEGIN
            INSERT INTO checksums VALUES (NEW.space, NEW.key, NULL);
        END
        """,
        """
        CREATE TRIGGER updated AFTER UPDATE ON entries BEGIN
            UPDATE checksums SET checksum = NULL WHERE space = NEW.space AND key = NEW.key;
        END
        """,
    ]

    private static let select = """
        SELECT space, key, value, checksum, checksums.key IS NULL FROM entries LEFT JOIN checksums USING (space, key)
        """

    static func checksum(of value: [UInt8]) -> Int64 { Int64(bitPattern: value.fileHash) }

    // MARK: Opening

    /// Adds the checksums to a file that has none.
    func prepareChecksums() throws(KeyValueError) {
        var schema: [String] = []
        try run("SELECT sql FROM sqlite_schema WHERE name != 'entries' ORDER BY name") { schema.append($0.text(0)) }
        guard schema != Self.checksumSchema else { return }
        guard schema.isEmpty else { throw KeyValueError(.damaged, "the schema of \(path) is damaged") }
        try transaction { () throws(KeyValueError) in
            for statement in Self.checksumSchema { try execute(statement) }
            try execute("INSERT INTO checksums SELECT space, key, NULL FROM entries")
        }
    }

    /// Compares every entry with its checksum, and computes those that are NULL.
    func verify() throws(KeyValueError) {
        var count: Int64 = 0
        var unchecked: [(key: EntryKey, checksum: Int64)] = []
        try read(Self.select) { key, value, isChecked in
            count += 1
            if !isChecked { unchecked.append((key, Self.checksum(of: value))) }
        }
        var expected: Int64?
        try run("SELECT count(*) FROM checksums") { expected = $0.integer(0) }
        guard count == expected else { throw KeyValueError(.damaged, "\(path) lacks entries") }
        guard !unchecked.isEmpty else { return }
        try transaction { () throws(KeyValueError) in
            for (key, checksum) in unchecked { try set(checksum, of: key) }
        }
    }

    // MARK: Reading

    package func get(_ key: EntryKey) throws(KeyValueError) -> [UInt8]? {
        var found: [UInt8]?
        try read(Self.select + " WHERE space = ?1 AND key = ?2", key.arguments) { _, value, _ in found = value }
        return found
    }

    func scan(_ space: KeySpace, prefix: String, after: String?, limit: Int) throws(KeyValueError) -> [KeyValueEntry] {
        let first = Array(prefix.utf8)
        // UTF-8 has no byte above 0xF4, so that adding one to the last byte never overflows.
        let end = first.last.map { first.dropLast() + [$0 + 1] } ?? [0xFF]
        // No key lies between a key and the same with a further zero.
        let next: [UInt8] = after.map { [UInt8]($0.utf8) + [0] } ?? []
        let start = next.lexicographicallyPrecedes(first) ? first : next
        var entries: [KeyValueEntry] = []
        try read(
            Self.select + " WHERE space = ?1 AND key >= ?2 AND key < ?3 ORDER BY key LIMIT ?4",
            [.text(space.name), .bytes(start), .bytes(end), .integer(Int64(limit))]
        ) { key, value, _ in entries.append(KeyValueEntry(key: key.text, value: value)) }
        return entries
    }

    package func allEntries() throws(KeyValueError) -> EntryTable {
        var entries = EntryTable()
        try read(Self.select) { key, value, _ in entries[key] = value }
        return entries
    }

    /// Throws `damaged` if a row does not match its checksum.
    private func read(
        _ sql: String, _ arguments: [Argument] = [], each: (EntryKey, [UInt8], _ isChecked: Bool) -> Void
    ) throws(KeyValueError) {
        var isDamaged = false
        try run(sql, arguments) { row in
            let value = row.bytes(2)
            let checksum = row.integer(3)
            guard let space = KeySpace(validating: row.text(0)), row.integer(4) == 0,
                checksum == nil || checksum == Self.checksum(of: value)
            else { return isDamaged = true }
            each(EntryKey(space, bytes: row.bytes(1)), value, checksum != nil)
        }
        if isDamaged { throw KeyValueError(.damaged, "an entry of \(path) does not match its checksum") }
    }

    // MARK: Writing

    /// Performs all writes or none. They are durable when this returns.
    package func apply(_ writes: [KeyValueWrite]) throws(KeyValueError) {
        try transaction { () throws(KeyValueError) in
            for write in writes { try set(write.key, to: write.value) }
        }
    }

    private func set(_ key: EntryKey, to value: [UInt8]?) throws(KeyValueError) {
        guard let value else { return try run("DELETE FROM entries WHERE space = ?1 AND key = ?2", key.arguments) }
        try run(
            "INSERT INTO entries VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET value = excluded.value",
            key.arguments + [.bytes(value)])
        try set(Self.checksum(of: value), of: key)
    }

    private func set(_ checksum: Int64, of key: EntryKey) throws(KeyValueError) {
        try run(
            "UPDATE checksums SET checksum = ?3 WHERE space = ?1 AND key = ?2", key.arguments + [.integer(checksum)])
    }

    /// Replaces the file at `path`, which must not be open, by a new one with these entries. The old one stays until
    /// the new one is durable.
    ///
    /// - Parameter keptOriginals: If it is not 0, the old file is set aside, as one of so many.
    /// - Returns: The path of the old file, if it was set aside.
    @discardableResult
    package static func rebuild(
        at path: String, with entries: some Sequence<(key: EntryKey, value: [UInt8])>, keptOriginals: Int
    ) throws(KeyValueError) -> String? {
        let new = path + ".new"
        unlink(new)
        defer { unlink(new) }
        do {
            let database = try Database(drafting: new)
            try database.transaction { () throws(KeyValueError) in
                for (key, value) in entries { try database.set(key, to: value) }
            }
            try database.execute("PRAGMA journal_mode = WAL")
        }
        do throws(SystemError) {
            try File.sync(new)
            let aside = keptOriginals > 0 ? try File.setAside(path, limit: keptOriginals) : nil
            // SQLite would apply the journals of the old file to the new one.
            for suffix in File.journalSuffixes { try File.remove(path + suffix) }
            guard rename(new, path) == 0 else { throw SystemError("rename", new) }
            try File.sync(File.parent(of: path))
            return aside
        } catch {
            throw KeyValueError(error)
        }
    }
}

extension EntryKey {
    fileprivate var arguments: [Database.Argument] { [.text(space.name), .bytes(bytes)] }
}

extension KeyValueError {
    init(_ error: SystemError) {
        switch error.number {
        case ENOSPC, EDQUOT: self.init(.full, error.description)
        case EROFS: self.init(.readOnly, error.description)
        default: self.init(.failed, error.description)
        }
    }
}
