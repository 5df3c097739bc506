import Model
import Testing

@testable import SharedFeeds

@Suite("One broker under several names")
struct BrokerLocationTests {
    private static func remote(_ host: String, _ address: String, tls: Bool = false) -> BrokerLocation {
        BrokerCluster.location(host, tls: tls).resolved(to: [address])
    }

    private static func local(_ addresses: String...) -> BrokerLocation {
        BrokerCluster.location(addresses[0]).onOwnMachine(addresses)
    }

    @Test(
        "Gateways share a broker that they reach under different names",
        arguments: [
            [local("10.0.0.5"), remote("pi-a.local", "10.0.0.5")],
            [remote("nas", "10.0.0.9"), remote("10.0.0.9", "10.0.0.9")],
            [local("10.0.0.5", "10.1.0.5"), remote("pi-a", "10.0.0.5"), remote("pi-a.wlan", "10.1.0.5")],
        ])
    func shares(locations: [BrokerLocation]) {
        var cluster = BrokerCluster(locations)
        for index in locations.indices { cluster.receive(0..<30, at: index) }
        cluster.run(100_000)
        #expect(cluster.copies == Dictionary(uniqueKeysWithValues: (0..<30).map { ($0, 1) }))
        #expect(cluster.brokers.allSatisfy { $0.status.doubts.isEmpty })
    }

    /// The first answers go to the wrong name of the broker, so they must be repeated.
    @Test("A gateway that asks before its name for the broker is known gets all reports")
    func lateLocation() {
        var cluster = BrokerCluster(
            [Self.remote("nas", "10.0.0.9"), Self.remote("10.0.0.9", "10.0.0.9")], strangers: [1])
        cluster.step(1, .linkDown)
        cluster.run(15_000)
        cluster.unheard = [1]
        cluster.meet()
        cluster.step(1, .linkUp(epoch: 300, hasSession: true))
        cluster.run(100)
        let arrival = cluster.now
        cluster.receive(0..<30, at: 0)
        cluster.run(500)
        cluster.unheard = []
        cluster.run(8_000)
        cluster.receive(0..<30, at: 1, arrival: arrival)
        cluster.run(100_000)
        #expect(cluster.copies == Dictionary(uniqueKeysWithValues: (0..<30).map { ($0, 1) }))
    }

    @Test(
        "Brokers that only have an address in common are not shared",
        arguments: [
            [local("10.0.0.5", "172.17.0.1"), local("10.0.0.6", "172.17.0.1"), remote("172.17.0.1", "172.17.0.1")],
            ["10.0.0.5", "10.0.0.6"].map { BrokerCluster.location("172.17.0.1").onOwnMachine([$0, $0, "172.17.0.1"]) },
            [remote("a.cloud", "192.0.2.7", tls: true), remote("b.cloud", "192.0.2.7", tls: true)],
        ])
    func separate(locations: [BrokerLocation]) {
        #expect(BrokerCluster(locations).brokers.allSatisfy { $0.status.readingPeers.isEmpty })
    }

    @Test("Messages show whether two addresses lead to one broker", arguments: [true, false])
    func comparison(isSame: Bool) {
        var cluster = BrokerCluster([Self.local("10.0.0.5"), Self.remote("proxy", "10.0.0.9")])
        #expect(
            cluster.brokers[0].status.doubts == [
                BrokerDoubt(node: BrokerCluster.node(1), address: "proxy", finding: .unknown)
            ])
        cluster.receive(0..<5, at: 0)
        cluster.receive(isSame ? 0..<5 : 5..<10, at: 1)
        cluster.run(45_000)
        #expect(cluster.brokers.allSatisfy { $0.status.doubts.map(\.finding) == (isSame ? [.sameMessages] : []) })
    }

    @Test("A broker on each board raises no doubt, unless a bridge gives them the same messages")
    func bridge() {
        var cluster = BrokerCluster([Self.local("10.0.0.5"), Self.local("10.0.0.6")])
        #expect(cluster.brokers[0].status.doubts.isEmpty)
        for index in 0..<2 { cluster.receive(0..<5, at: index) }
        cluster.run(25_000)
        #expect(cluster.brokers[0].status.doubts.map(\.finding) == [.sameMessages])
    }

    @Test("A location is read only from a complete page under its own key")
    func page() {
        let location = Self.local("10.0.0.5", "10.1.0.5")
        let key = location.id.locationKey
        #expect(BrokerLocation(page: location.page + [7], key: key) == location)
        #expect(BrokerLocation(page: location.page, key: location.id.rawValue) == nil)
        #expect(location.page.indices.allSatisfy { BrokerLocation(page: Array(location.page[..<$0]), key: key) == nil })
    }
}
