import Environment
import Model
import Testing

@testable import GatewayCore

@Suite("Announcements of shared brokers")
struct BrokerPageTests {
    @Test("An announcement reaches all peers at once, without waiting for rounds of gossip")
    func pushed() throws {
        let cluster = try ClusterBench(gateways: 7)
        cluster.run(seconds: 30)
        cluster.step(.served(broker: 1, pages: [[42]]), 0)
        cluster.run(seconds: 0.15)
        #expect((1..<7).map { cluster.core($0).brokerView?.entries.count } == [1, 1, 1, 1, 1, 1])
    }

    @Test("A gateway that returns at another address knows that announcements are late, and has them in time")
    func moved() throws {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 30)
        cluster.step(.served(broker: 1, pages: [[42]]), 0)
        cluster.kill(2)
        cluster.boxes[2].address = try #require(PeerAddress("elsewhere"))
        try cluster.start(2)
        cluster.run(seconds: 2.5)
        let early = try #require(cluster.core(2).brokerView)
        #expect(early.wasChallenged && !early.present.isEmpty && early.entries.isEmpty)
        cluster.run(seconds: 7)
        #expect(cluster.core(2).brokerView?.entries.count == 1)
    }
}
