public import SharedState

/// The rules that every store must keep.
///
/// They cannot show that a commit is synced, or that it is atomic when the power fails. Test that with the store's
/// own means.
public enum StoreContract {
    private typealias Records = [BucketKey: [UInt8]]

    /// Checks each rule on a new store, and returns those that are not kept.
    ///
    /// - Parameters:
    ///   - isDurable: `false` if the store may lose its latest commits, or all of them, when it is unloaded.
    ///   - makeStore: Makes a store for a name such as `store-1`. The same name must lead to the same records, such as
    ///     the same file. A name that was not used before must lead to none.
    /// - Returns: The rules that are not kept.
    nonisolated(nonsending) public static func violations(
        isDurable: Bool = true, makeStore: (_ name: String) async throws -> any StateStore
    ) async -> [ContractViolation] {
        var violations: [ContractViolation] = []
        for (index, (rule, commits)) in rules.enumerated() {
            do {
                try await check(commits, isDurable: isDurable) { try await makeStore("store-\(index + 1)") }
            } catch {
                violations.append(ContractViolation(rule: rule, detail: "\(error)"))
            }
        }
        return violations
    }

    /// Each rule with the commits that test it.
    private static var rules: [(String, [[StoreWrite]])] {
        func write(_ key: String, _ record: [UInt8]?) -> StoreWrite { StoreWrite(key: BucketKey(key), record: record) }
        let keys = [
            "e\u{301}", "\u{E9}", "K", "k", "k/", "k/../x", "k ", "%_'\"\\", String(repeating: "long", count: 48),
        ]
        return [
            ("a later commit replaces a record", [[write("a", [1, 1]), write("b", [2])], [write("a", [3])]]),
            ("nil deletes a record", [[write("a", [1]), write("b", [2])], [write("a", nil), write("absent", nil)]]),
            ("a record is any bytes, or none", [[write("empty", []), write("binary", Array(0...255))]]),
            ("keys are compared by their bytes", keys.enumerated().map { [write($1, [UInt8($0)])] }),
            ("a record may have 1 MiB", [[write("large", [UInt8](repeating: 7, count: 1 << 20))]]),
            ("a commit may have 2,000 writes", [(0..<2000).map { write("k/\($0)", [UInt8($0 % 256)]) }]),
        ]
    }

    nonisolated(nonsending) private static func check(
        _ commits: [[StoreWrite]], isDurable: Bool, makeStore: () async throws -> any StateStore
    ) async throws {
        var states: [Records] = [[:]]
        func compare(_ found: Records, _ subject: String) throws {
            guard isDurable || !states.contains(found), let expected = states.last else { return }
            let hint = states.dropLast().contains(found) ? " (pass isDurable: false if it may lose commits)" : ""
            for key in Set(found.keys).union(expected.keys).sorted() {
                try require(found[key], is: expected[key], "\(subject)\(hint), the record \"\(key)\"")
            }
        }
        var store = try await makeStore()
        do {
            try compare(try await store.load(), "in a new store")
            for writes in commits {
                try await store.commit(writes)
                states.append(writes.reduce(into: states.last ?? [:]) { $0[$1.key] = $1.record })
            }
            await store.unload()
            try compare(try await store.load(), "after the store was loaded again")
            await store.unload()
            store = try await makeStore()
            try compare(try await store.load(), "in a second store of that name")
            await store.unload()
        } catch {
            await store.unload()
            throw error
        }
    }
}
