@testable import GossipState
import Model
import Testing

@testable import GatewayCore

@Suite struct ConfigurationTests {
    private let text = Array("[gateway]\nname = \"shed\"\n".utf8)

    private func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private func copy(_ number: UInt64, changed: Int64 = 5, text: String = "x") -> ConfigurationCopy {
        ConfigurationCopy(
            node: node(number), name: "g\(number)", changed: UnixTime(changed), text: Array(text.utf8))
    }

    private func view(present: [UInt64] = [], left: [UInt64] = [], _ copies: [ConfigurationCopy] = [])
        -> ConfigurationView
    {
        ConfigurationView(own: node(1), present: present.map(node), left: left.map(node), copies: copies)
    }

    @Test("A configuration of any length is the same after its pages are put together, also if others publish old ones")
    func pages() {
        for count in [0, 1, 870, 900, 4000, ConfigurationCopy.maxBytes] {
            let long = ConfigurationCopy(
                node: node(7), name: "Küche", changed: UnixTime(9),
                text: (0..<count).map { UInt8(truncatingIfNeeded: $0 / 3) })
            let old = copy(7, changed: 8, text: "old")
            let published = [(long, node(2)), (old, node(3))].flatMap { copy, publisher in
                copy.entries.map { OwnEntry(key: $0.name.key, node: publisher, value: $0.value) }
            }
            #expect(published.allSatisfy { $0.value.count <= GossipLimits.valueBytes })
            let sorted = published.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            #expect(ConfigurationCopy.latest(in: sorted) == [long])
            #expect(ConfigurationCopy.latest(in: sorted.filter { $0.node == node(3) }) == [old])
        }
    }

    @Test("A gateway keeps the configurations of others, and publishes those of gateways that are away")
    func keepsOthers() {
        var book = ConfigurationBook()
        let first = book.update(
            view(present: [2, 3], [copy(2), copy(3)]), text: text, name: "g1", wall: UnixTime(4))
        #expect(first.stored.map(\.node) == [node(1), node(2), node(3)])
        #expect(first.published.map(\.node) == [node(1)])
        // After a restart of all others, only the disk has the copy of the third one.
        var restarted = ConfigurationBook(kept: book.kept)
        let second = restarted.update(view(present: [2]), text: text, name: "g1", wall: UnixTime(90))
        #expect(second.stored.isEmpty)
        #expect(second.published == [first.stored[0], copy(3)])
        #expect(restarted.update(view(left: [3]), text: text, name: "g1", wall: UnixTime(91)).deleted == [node(3)])
    }

    @Test("A changed configuration replaces the copies of others, also if the clock is behind")
    func newerText() {
        var book = ConfigurationBook()
        let others = copy(1, changed: 1000, text: "before the card was lost")
        let update = book.update(view(present: [2], [others]), text: text, name: "g1", wall: UnixTime(3))
        #expect(update.published.map(\.text) == [text])
        #expect(update.published.map(\.changed) == [UnixTime(1001)])
    }

    @Test("The survivors of a cluster still publish the configuration of a gateway whose disk is gone")
    func survivors() throws {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 10)
        var books = [ConfigurationBook](repeating: ConfigurationBook(), count: 3)
        func look(_ index: Int) throws {
            let view = try #require(cluster.core(index).cluster?.configurationView)
            let update = books[index].update(view, text: text, name: "gateway \(index)", wall: UnixTime(1))
            cluster.step(.configurations(update.published), index)
        }
        for _ in 0..<3 {
            for index in 0..<3 { try look(index) }
            cluster.run(seconds: 10)
        }
        cluster.kill(0)
        cluster.run(seconds: 60)
        for _ in 0..<2 {
            for index in 1..<3 {
                // Both restart, so that only their books have the configuration.
                cluster.kill(index)
                try cluster.start(index)
            }
            cluster.run(seconds: 30)
            for index in 1..<3 { try look(index) }
            cluster.run(seconds: 10)
        }
        let copies = try #require(cluster.core(2).cluster?.configurationView.copies)
        #expect(copies.map(\.name) == ["gateway 0", "gateway 1", "gateway 2"])
        #expect(copies[0].text == text)
    }
}
