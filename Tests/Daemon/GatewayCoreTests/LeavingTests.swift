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

    /// Asks as a leaving gateway does, for longer than the 5 s in which a peer stores a hold.
    private func mayLeave(_ cluster: ClusterBench) -> Bool {
        for _ in 0..<32 {
            cluster.step(.prepareToLeave, 0)
            if cluster.core(0).isDispensable { return true }
            cluster.run(seconds: 0.25)
        }
        return false
    }

    @Test func `the claims of peers that do not answer are not enough`() throws {
        let cluster = try site()
        cluster.kill(1)
        cluster.kill(2)
        #expect(cluster.core(0).heldHereAlone == 0, "the peers must still count as alive")
        #expect(!mayLeave(cluster))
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
