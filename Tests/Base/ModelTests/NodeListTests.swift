import Model
import Testing

@Suite("Lists of nodes")
struct NodeListTests {
    private func nodes(_ numbers: UInt64...) -> [NodeID] { numbers.map { NodeID(high: 0, low: $0) } }

    @Test("nodes are sorted without duplicates, and one node can be added or removed")
    func ascending() {
        #expect(nodes(3, 1, 3, 2).ascending == nodes(1, 2, 3))
        #expect(nodes(1, 2, 2).ascending == nodes(1, 2))
        #expect(nodes().ascending == [])
        #expect(nodes(1, 2, 3).ascending(without: nodes(2)[0]) == nodes(1, 3))
        #expect(nodes(1, 3).ascending(with: nodes(2)[0]) == nodes(1, 2, 3))
        #expect(nodes(1, 3).ascending(with: nodes(3)[0]) == nodes(1, 3))
    }

    @Test("missing nodes are those that only the first list contains")
    func missing() {
        #expect(nodes(1, 3, 5, 7).missing(in: nodes(2, 3, 7)) == nodes(1, 5))
        #expect(nodes(1, 2).missing(in: []) == nodes(1, 2))
        #expect(nodes().missing(in: nodes(1)) == [])
        #expect(nodes(1, 2).missing(in: nodes(1, 2, 3)) == [])
    }

    @Test("a node is inserted in order, and can be removed")
    func change() {
        var list = nodes(1, 5)
        list.insertSorted(nodes(3)[0])
        list.insertSorted(nodes(3)[0])
        #expect(list == nodes(1, 3, 5))
        list.removeSorted(nodes(4)[0])
        list.removeSorted(nodes(1)[0])
        #expect(list == nodes(3, 5))
    }
}
