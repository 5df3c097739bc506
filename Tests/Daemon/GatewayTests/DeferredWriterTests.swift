import Environment
import GatewayLog
import GatewayRuntime
import KeyValue
import Logging
import Synchronization
import TestKit
import Testing

@testable import Gateway

@Suite("Deferred writes")
struct DeferredWriterTests {
    /// A store that does not answer until its gate is open.
    private actor HangingStore: KeyValueStore {
        private let gate: Gate
        private(set) var keys: [String] = []

        init(_ gate: Gate) {
            self.gate = gate
        }

        func get(_ key: String, in space: KeySpace) async throws(KeyValueError) -> [UInt8]? { nil }
        func scan(
            _ space: KeySpace, prefix: String, after: String?, limit: Int
        ) async throws(KeyValueError) -> [KeyValueEntry] { [] }
        func close() async {}

        func apply(_ writes: [KeyValueWrite]) async throws(KeyValueError) {
            await gate.sleep()
            for case .put(_, let key, _) in writes { keys.append(key) }
        }
    }

    @Test("Writes to a disk that hangs return at once, and are all performed in order later")
    func hangs() async {
        let gate = Gate()
        let store = HangingStore(gate)
        let logger = Logger(label: "writer") { _ in SwiftLogNoOpLogHandler() }
        let writer = DeferredWriter(store: store, log: LimitedLog(logger: logger, clock: ManualClock()))
        let keys = (0..<100).map { "key-\($0)" }
        for key in keys { writer.write([.put(.latest, key: key, value: [])]) }
        #expect(await store.keys.isEmpty)
        gate.open()
        await writer.finish()
        #expect(await store.keys == keys)
    }
}
