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
        #expect((1..<7).map { cluster.core($0).cluster?.brokerView.entries.count } == [1, 1, 1, 1, 1, 1])
    }
}
