import Glibc
import SharedState
import StateRuntime
import StateSimulator
import Synchronization
import TestKit
import Testing

/// Three running buckets with real stores, connected in memory.
private final class Trio: Sendable {
    static let names = ["a", "b", "c"]

    private let folder = "/tmp/covey-state-\(UInt64.random(in: .min ... .max))"
    private let buckets = Mutex<[String: Bucket]>([:])
    private let runs = Mutex<[String: Task<Void, any Error>]>([:])

    init(_ model: ShippedModel, _ kind: Simulation.Store) {
        for name in Self.names {
            let store: any StateStore =
                kind == .disk ? DiskStateStore(path: "\(folder)/\(name).db") : MemoryStateStore()
            let bucket = Bucket(replica: name, model: model.model, store: store) { [weak self] event in
                if case .send(let message, let peer) = event, let self {
                    Task { self[peer].receive(message, from: name) }
                }
            }
            let others = Self.names.filter { $0 != name }
            bucket.setPeers(alive: others, known: others)
            buckets.withLock { $0[name] = bucket }
        }
    }

    deinit { _ = system("rm -rf '\(folder)'") }

    subscript(name: String) -> Bucket { buckets.withLock { $0[name]! } }

    func stop(_ names: [String] = names) async throws {
        for run in runs.withLock({ runs in names.compactMap { runs.removeValue(forKey: $0) } }) {
            run.cancel()
            try await run.value
        }
    }

    func restart(_ names: [String] = names) async throws {
        try await stop(names)
        for name in names { runs.withLock { $0[name] = Task { try await self[name].run() } } }
        try await until("all vote") {
            Self.names.allSatisfy { self[$0].status.unavailable == nil && self[$0].status.missingVoters.isEmpty }
        }
    }

    func write(_ operation: StateRequest.Operation, _ key: BucketKey, at name: String) async throws {
        try await until("the write succeeds") {
            (try? await self[name].perform(StateRequest(operation, key)).get()) != nil
        }
    }

    func waitFor(_ texts: [String]) async throws {
        for name in Self.names {
            try await until("\(name) has \(texts)") {
                (try? await self[name].perform(StateRequest(.list)).get())?.entries.map(\.text) == texts
            }
        }
    }
}

@Suite struct ContractTests {
    @Test(arguments: ShippedModel.allCases, Simulation.Store.allCases)
    func everyModelWorksWithEveryStore(model: ShippedModel, store: Simulation.Store) async throws {
        let trio = Trio(model, store)
        try await trio.restart()
        // Equal as strings, and two keys.
        try await trio.write(.put("1"), "e\u{301}", at: "a")
        try await trio.write(.put("2"), "\u{E9}", at: "b")
        try await trio.write(.put(""), "gone", at: "c")
        try await trio.waitFor(["1", "", "2"])
        try await trio.write(.delete, "gone", at: "a")
        try await trio.waitFor(["1", "2"])
        try await trio.restart(["b"])
        try await trio.waitFor(["1", "2"])
        try await trio.restart()
        try await trio.write(.put("0"), "after", at: "c")
        try await trio.waitFor(store == .disk ? ["0", "1", "2"] : ["0"])
        try await trio.stop()
    }

    @Test func aFailedCommitIsNeverAcknowledged() async {
        struct Broken: StateStore, Error {
            func load() -> [BucketKey: [UInt8]] { [:] }
            func commit(_ writes: [StoreWrite]) throws { throw self }
        }
        let (starts, started) = AsyncStream.makeStream(of: Void.self)
        let bucket = Bucket(replica: "a", model: .eventual, store: Broken()) { _ in started.finish() }
        let run = Task { try await bucket.run() }
        for await _ in starts {}
        #expect(await bucket.perform(StateRequest(.put("1"), "k")).code == .unknown)
        await #expect(throws: Broken.self) { try await run.value }
        #expect(await bucket.perform(StateRequest(.get, "k")).code == .unavailable)
    }
}
