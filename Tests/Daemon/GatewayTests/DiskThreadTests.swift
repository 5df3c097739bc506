import DiskSimulator
import Environment
import GatewayCore
import Glibc
import LogFormat
import Model
import Posix
import RingLog
import Synchronization
import TestKit
import Testing

@testable import Gateway

@Suite("Threads for the disk")
struct DiskThreadTests {
    private final class Flag: Sendable {
        private let state = Mutex(false)
        var isSet: Bool { state.withLock(\.self) }
        func set() { state.withLock { $0 = true } }
    }

    private static func key(_ byte: UInt8) -> KeySecret {
        KeySecret(id: UInt32(byte), bytes: [UInt8](repeating: byte, count: KeySecret.byteCount))
    }

    @Test("A disk that hangs while it stores a key does not delay uploads", .timeLimit(.minutes(10)))
    func hangingKeyFile() async throws {
        let threads = try StorageThreads()
        defer { threads.retire() }
        let disk = SimulatedDisk(size: 8 * 64 << 10)
        var random = SeededRandom(seed: 1)
        var options = RingOptions()
        options.geometry = Geometry(segmentBytes: 64 << 10, blockBytes: 16 << 10)
        let ring = try RingLog.open(disk: disk, options: options, using: &random).ring
        let address = try #require(PeerAddress("127.0.0.1:8472"))
        var setup = ClusterSetup(node: NodeID(using: &random), name: "one", address: address)
        setup.identifyKey = { UInt32($0[0]) }
        let clock = SystemClock(trust: .always)
        let (core, _) = GatewayCore.resume(
            ring: ring, disk: disk, sinks: [], settings: GatewayCore.Settings(), random: random, cluster: setup,
            now: clock.now)

        let (isWriting, goesOn) = (Flag(), Flag())
        defer { goesOn.set() }
        var outlets = GatewayActor.DirectiveHandlers(
            send: { _, _ in false }, stored: { _, _ in }, report: { _ in }, committed: { _, _ in })
        outlets.storeKeys = { _ in
            isWriting.set()
            while !goesOn.isSet { usleep(1000) }
            return nil
        }
        let gateway = GatewayActor(core: core, disk: disk, clock: clock, threads: threads, outlets: outlets)
        await gateway.handle(.keysLoaded(KeyState(keys: [Self.key(1)])))
        await gateway.handle(.keys(.begin(Self.key(2), skipping: [])))
        try await until("the key file is written") { isWriting.isSet }
        try await within(.seconds(20), "an upload can read") {
            await Task(executorPreference: threads.reader) {}.value
        }
    }
}
