import DiskSimulator
import GatewayCore
import Model
import Simulator
import Testing

@Suite("A member that is still away after all others have restarted")
struct MissingMemberTests {
    @Test("prevents a key rotation until it is back or forgotten", arguments: [true, false])
    func rotation(comesBack: Bool) throws {
        let cluster = try ClusterBench(gateways: 3) { _, setup in setup.identifyKey = KeyWorld.identify }
        func start(_ index: Int) throws {
            try cluster.start(index)
            cluster.step(.keysLoaded(KeyState(keys: [KeyWorld.key(1)])), index)
        }
        func rotate() -> [KeySecret]? {
            cluster.run(seconds: 20)
            cluster.step(.keys(.begin(KeyWorld.key(2), skipping: [])), 0)
            cluster.run(seconds: 30)
            return cluster.core(1).cluster?.keyRotation?.state.keys
        }
        cluster.run(seconds: 10)
        for index in 0..<3 { cluster.kill(index) }
        for index in 0..<2 { try start(index) }
        #expect(rotate() == [KeyWorld.key(1)])
        #expect(cluster.core(0).missingMembers.map(\.name) == ["gateway 2"])
        if comesBack { try start(2) } else { cluster.step(.forget(ClusterBench.node(2)), 0) }
        #expect(rotate() == [KeyWorld.key(2)])
    }

    @Test("is awaited in a key rotation that a gateway with a new card begins", arguments: [true, false])
    func rotationByNewcomer(comesBack: Bool) throws {
        let cluster = try ClusterBench(gateways: 3) { _, setup in setup.identifyKey = KeyWorld.identify }
        func start(_ index: Int) throws {
            try cluster.start(index)
            cluster.step(.keysLoaded(KeyState(keys: [KeyWorld.key(1)])), index)
        }
        func keys(_ index: Int) -> [KeySecret]? { cluster.core(index).cluster?.keyRotation?.state.keys }
        cluster.run(seconds: 10)
        for index in 0..<3 { cluster.kill(index) }
        cluster.boxes[1].disk = SimulatedDisk(size: cluster.boxes[1].disk.size)
        for index in 0..<2 { try start(index) }
        cluster.run(seconds: 20)
        cluster.step(.keys(.begin(KeyWorld.key(2), skipping: [])), 1)
        cluster.run(seconds: 30)
        #expect(keys(0) == [KeyWorld.key(2), KeyWorld.key(1)])
        #expect(cluster.core(0).cluster?.keyRotation?.waitsFor.map(\.node) == [ClusterBench.node(2)])
        if comesBack { try start(2) } else { cluster.step(.keys(.drop(ClusterBench.node(2))), 0) }
        cluster.run(seconds: 30)
        for index in 0..<(comesBack ? 3 : 2) { #expect(keys(index) == [KeyWorld.key(2)]) }
    }
}
