import CSQLite
import KeyValue
import SQLiteStore
import Testing

/// The tables of the key-value store.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct SchemaGoldenTests {
    @Test func `a database with the released schema is read`() async throws {
        let folder = try Folder()
        let statements = """
            CREATE TABLE entries (
                space TEXT NOT NULL, key BLOB NOT NULL, value BLOB NOT NULL, PRIMARY KEY (space, key)
            ) WITHOUT ROWID, STRICT;
            PRAGMA user_version = 1;
            INSERT INTO entries VALUES ('identity', x'61', x'01'), ('devices', x'61', x'02'), ('latest', x'61', x'03');
            """
        var database: OpaquePointer?
        sqlite3_open(folder.file("covey.db"), &database)
        let status = sqlite3_exec(database, statements, nil, nil, nil)
        sqlite3_close(database)
        try #require(status == SQLITE_OK)
        let store = try await SQLiteStore.open(at: folder.file("covey.db"))
        #expect(try await store.get("a", in: .identity) == [1])
        #expect(try await store.get("a", in: .devices) == [2])
        #expect(try await store.get("a", in: .latest) == [3])
        await store.close()
    }
}
