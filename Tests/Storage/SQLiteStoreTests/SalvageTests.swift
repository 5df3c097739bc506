import CSQLite
import KeyValue
import SQLiteStore
import Testing

struct SalvageTests {
    private let folder: Folder
    /// The long values continue on overflow pages.
    private let entries = (0..<120).map { number in
        KeyValueEntry(key: "key-\(1000 + number)", value: (0..<number % 4 * 700).map { UInt8(($0 + number) % 251) })
    }

    private var path: String { folder.file("large.db") }

    init() async throws {
        folder = try Folder()
        let store = try await SQLiteStore.open(at: path, recovery: .salvage)
        try await store.apply(entries.map { .put(.latest, key: $0.key, value: [1] + $0.value) })
        try await store.apply([.put(.latest, key: "deleted", value: Array(repeating: 7, count: 9000))])
        try await store.apply(
            entries.map { .put(.latest, key: $0.key, value: $0.value) } + [.delete(.latest, key: "deleted")])
        await store.close()
    }

    /// Returns the number of lost entries.
    private func check(_ damaged: [UInt8]) async throws -> Int {
        try folder.write(damaged, to: "large.db")
        let store = try await SQLiteStore.open(at: path, recovery: .salvage)
        let found = try await store.scan(.latest)
        let isMarked = try await store.get(KeySpace.salvageMark.text, in: .store) != nil
        await store.close()
        #expect(Set(found).isSubset(of: entries))
        let lost = Set(entries).subtracting(found).map(\.key)
        let loss = store.damage.first?.loss
        #expect(isMarked == (loss != nil))
        #expect(loss?.isExact == false || Set(lost).isSubset(of: loss?.keys.map(\.text) ?? []))
        return lost.count
    }

    @Test func `a zeroed page costs only its own entries, which are named`() async throws {
        let sound = try folder.read("large.db")
        var losses: [Int] = []
        for start in stride(from: 0, to: sound.count, by: 4096) {
            var bytes = sound
            bytes.replaceSubrange(start..<start + 4096, with: repeatElement(0, count: 4096))
            losses.append(try await check(bytes))
        }
        #expect(losses[0] == 0 && (1...16).contains(losses.max() ?? 0))
    }

    @Test func `a flipped bit gives no wrong entry, and no unnoticed loss`() async throws {
        let sound = try folder.read("large.db")
        var random = Dice(seed: 3)
        // The header, the schema, the roots, and any other place.
        let places = Array(16..<108) + (0..<120).map { [3500, 4096, 8192][$0 % 3] + random.draw(596) }
        for place in places + (0..<100).map({ _ in random.draw(sound.count) }) {
            var bytes = sound
            bytes[place] ^= 1 << random.draw(8)
            #expect(try await check(bytes) <= 16, "at \(place)")
        }
    }

    @Test func `a file that is cut off keeps its first part`() async throws {
        let sound = try folder.read("large.db")
        #expect((1..<entries.count).contains(try await check(Array(sound[..<(sound.count / 2 + 100)]))))
    }

    @Test func `an image has the commits of the log, while the store is open`() async throws {
        let store = try await SQLiteStore.open(at: path)
        try await store.put([9], for: "key-1000", in: .latest)
        try await store.delete("key-1001", in: .latest)
        let image = try StoreImage(steadyAt: path)
        #expect(image.loss == nil)
        #expect(
            image.entries.map { KeyValueEntry(key: $0.key.text, value: $0.value) } == (try await store.scan(.latest)))
    }

    @Test func `the writes of a released version are no damage`() async throws {
        let statements = """
            INSERT INTO entries VALUES ('latest', CAST('key-1000' AS BLOB), x'07'), ('latest', x'61', x'08')
                ON CONFLICT DO UPDATE SET value = excluded.value;
            DELETE FROM entries WHERE space = 'latest' AND key = CAST('key-1001' AS BLOB);
            """
        var database: OpaquePointer?
        sqlite3_open(path, &database)
        let status = sqlite3_exec(database, "PRAGMA trusted_schema = OFF;" + statements, nil, nil, nil)
        sqlite3_close(database)
        try #require(status == SQLITE_OK)
        #expect(try StoreImage(steadyAt: path).loss == nil)
        let store = try await SQLiteStore.open(at: path, recovery: .salvage)
        #expect(try await store.scan(.latest, limit: 3).map(\.value) == [[8], [7], entries[2].value])
        #expect(store.damage.isEmpty)
    }
}
