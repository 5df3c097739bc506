import GatewayCore
import Testing

@Suite("A gateway that leaves has its peers confirm their copies")
struct LeavingTests {
    /// Three gateways that have the same 20 readings, and reach no sink.
    private func site() throws -> ClusterBench {
        let cluster = try ClusterBench(gateways: 3)
        cluster.reachesSink = []
        cluster.run(seconds: 10)
        cluster.feed(0, 20)
        cluster.run(seconds: 5)
        #expect(cluster.core(0).heldHereAlone == 0)
        return cluster
    }

    private func mayLeave(_ cluster: ClusterBench) -> Bool {
        cluster.step(.prepareToLeave, 0)
        cluster.run(seconds: 2)
        return cluster.core(0).isDispensable
    }

    @Test func `the claims of peers that do not answer are not enough`() throws {
        let cluster = try site()
        cluster.kill(1)
        cluster.kill(2)
        #expect(!mayLeave(cluster))
        #expect(cluster.core(0).heldHereAlone == 0, "the peers must still count as alive")
    }

    @Test func `one peer that answers is enough`() throws {
        let cluster = try site()
        cluster.kill(2)
        #expect(mayLeave(cluster))
    }

    @Test func `confirmations end when the gateway has to wait again`() throws {
        let cluster = try site()
        #expect(mayLeave(cluster))
        cluster.kill(1)
        cluster.kill(2)
        cluster.run(seconds: 60)
        #expect(!mayLeave(cluster))
        try cluster.start(1)
        cluster.run(seconds: 30)
        cluster.kill(1)
        #expect(cluster.core(0).heldHereAlone == 0)
        #expect(!mayLeave(cluster))
    }
}
