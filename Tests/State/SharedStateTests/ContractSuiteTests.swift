import Glibc
import SharedState
import StateRuntime
import StateSimulator
import Synchronization
import Testing

@Suite struct ContractSuiteTests {
    /// Answers from memory, shares nothing, and has randomness of its own.
    struct Careless: ConsistencyModel {
        let name = "careless"
        var values: [BucketKey: StateEntry] = [:]
        var entries: [StateEntry] { values.keys.sorted().map { values[$0]! } }

        mutating func handle(_ request: StateRequest, id: RequestID, in context: inout ReplicaContext) {
            if case .put(let text) = request.operation {
                values[request.key] = StateEntry(key: request.key, value: .text(text), revision: "1")
            }
            context.respond(to: id, with: .success(StateResponse(values[request.key])))
        }
        func start(from records: [BucketKey: [UInt8]], in context: inout ReplicaContext) {}
        func receive(_ message: [UInt8], from peer: String, in context: inout ReplicaContext) {}
        func tick(in context: inout ReplicaContext) {
            context.broadcast([])
            context.wake(at: context.now + .milliseconds(.random(in: 1...900)))
        }
    }

    /// Compares keys as strings, and takes an empty record for a deletion.
    final class SloppyStore: StateStore {
        let records = Mutex<[String: [UInt8]]>([:])

        func load() -> [BucketKey: [UInt8]] {
            records.withLock { $0.reduce(into: [:]) { $0[BucketKey($1.key)] = $1.value } }
        }
        func commit(_ writes: [StoreWrite]) {
            for write in writes {
                records.withLock { $0[write.key.description] = write.record == [] ? nil : write.record }
            }
        }
    }

    @Test(arguments: ShippedModel.allCases) func theShippedModelsKeepTheContract(model: ShippedModel) {
        #expect(ModelContract.violations(of: model.model) == [])
    }

    @Test func aCarelessModelBreaksEveryRule() { #expect(ModelContract.violations(of: Careless()).count == 7) }

    @Test func theShippedStoresKeepTheContract() async {
        let folder = "/tmp/covey-state-\(UInt64.random(in: .min ... .max))"
        defer { _ = system("rm -rf '\(folder)'") }
        #expect(await StoreContract.violations { DiskStateStore(path: "\(folder)/\($0).db") } == [])
        #expect(await StoreContract.violations(isDurable: false) { _ in MemoryStateStore() } == [])
        #expect(await StoreContract.violations { _ in MemoryStateStore() }.count == 6)
    }

    @Test func aSloppyStoreBreaksTheRulesOfItsMistakes() async {
        var stores: [String: SloppyStore] = [:]
        let violations = await StoreContract.violations { name in
            stores[name] = stores[name] ?? SloppyStore()
            return stores[name]!
        }
        #expect(violations.map(\.rule) == ["a record is any bytes, or none", "keys are compared by their bytes"])
    }

    @Test func aModelCanBeCalledDirectly() throws {
        var (model, context) = (Convergent.eventual, ReplicaContext(name: "a", seed: 1, peers: ["b"]))
        try model.start(from: [:], in: &context)
        model.handle(StateRequest(.put("1"), "k"), id: 1, in: &context)
        let kinds = context.removeDirectives().map { "\($0)".prefix { $0 != "(" } }
        #expect(kinds == ["commit", "changed", "send", "respond"] && context.removeDirectives().isEmpty)
    }
}
