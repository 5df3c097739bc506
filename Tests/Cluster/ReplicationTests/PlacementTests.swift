import Environment
import Model
import Testing

@testable import Replication

@Suite("Placement of logs")
struct PlacementTests {
    private let nodes = (0..<40).map(gateway)

    @Test("Every version computes the same order")
    func golden() {
        #expect(rendezvous(1, 2, node: gateway(3)) == 10_970_678_449_802_480_889)
        #expect(Placement.rank((0..<6).map(gateway), of: log(of: 4)) == [4, 3, 5, 2, 0, 1].map(gateway))
    }

    @Test("The log's own gateway comes first, and the order of the input does not matter")
    func ownFirst() {
        for number in 0..<40 {
            let rank = Placement.rank(nodes, of: log(of: number))
            #expect(rank.first == gateway(number))
            #expect(rank == Placement.rank(nodes.reversed(), of: log(of: number)))
            #expect(Set(rank) == Set(nodes))
        }
    }

    @Test("A gateway that joins or leaves does not change the order of the others")
    func minimalMoves() {
        for number in 0..<40 {
            for gone in [3, 17, 39] where gone != number {
                let before = Placement.rank(nodes, of: log(of: number))
                let after = Placement.rank(nodes.filter { $0 != gateway(gone) }, of: log(of: number))
                #expect(after == before.filter { $0 != gateway(gone) })
            }
        }
    }

    /// With `acks = 2`, sources would otherwise wait for ever for a copy that the clone cannot store.
    @Test("A clone of a running gateway says so, and another gateway holds the log in its place")
    func clone() throws {
        let (name, members) = (log(of: 4), (0..<6).map(gateway))
        var (clone, other, random) = (Replicator(node: gateway(3)), Replicator(node: gateway(2)), SeededRandom(seed: 1))
        let events: [ReplicationEvent] = [
            .members(alive: members, known: members), .foundOwn(name),
            .claim(of: gateway(4), name, Holdings(end: Offset(9))),
            .claim(of: gateway(4), name, Holdings(end: Offset(9), isClosed: true)),
        ]
        var claim: Holdings?
        var holders: [Set<NodeID>] = []
        for (second, event) in events.enumerated() {
            let now = MonotonicInstant(nanoseconds: Int64(second) * 10_000_000_000)
            for directive in clone.step(event, now: now, using: &random) {
                if case .publish(_, let holdings) = directive { claim = try Holdings(decoding: holdings.encoded) }
                if case .withdraw = directive { claim = nil }
            }
            if second != 1 { _ = other.step(event, now: now, using: &random) }
            _ = other.step(.claim(of: gateway(3), name, claim), now: now, using: &random)
            if let state = other.logs[name] { holders.append(Set(state.targets)) }
        }
        #expect(holders == [[4, 5, 2], [4, 3, 5]].map { Set($0.map(gateway)) })
    }

    @Test("Copies are distributed evenly")
    func balance() {
        var held: [NodeID: Int] = [:]
        for number in 0..<40 {
            for life in 0..<50 {
                for holder in Placement.rank(nodes, of: log(of: number, life)).prefix(3) {
                    held[holder, default: 0] += 1
                }
            }
        }
        // 150 on average, of which 50 are own logs; the others vary at random.
        #expect(nodes.allSatisfy { (110...190).contains(held[$0] ?? 0) })
    }

    @Test("After any membership changes the targets are the first live gateways by rank")
    func stepwise() {
        var rig = Rig(peers: 19)
        let logs = (1...19).map { log(of: $0) }
        for (number, log) in logs.enumerated() { rig.send(.claim(of: gateway(number + 1), log, claim(0..<10))) }
        var random = SeededRandom(seed: 5)
        var isAway = [Bool](repeating: false, count: 20)
        for _ in 0..<200 {
            for _ in 0...Int.random(in: 0...2, using: &random) {
                isAway[Int.random(in: 1...19, using: &random)].toggle()
            }
            let alive = (1...19).filter { !isAway[$0] }.map(gateway)
            rig.send(.members(alive: alive, known: (1...19).map(gateway)))
            for log in logs {
                let expected = Placement.rank(alive + [gateway(0)], of: log).prefix(3)
                #expect(Set(rig.replicator.logs[log]?.targets ?? []) == Set(expected))
            }
        }
    }

    @Test("Five gateways all hold a log, of more only three do, and fewer live ones all do")
    func effectiveCopies() {
        var rig = Rig(peers: 4)
        #expect(rig.replicator.placement(of: log(of: 2)).count == 5)
        rig.send(.members(alive: (1...9).map(gateway), known: (1...9).map(gateway)))
        let all = Placement.rank((0...9).map(gateway), of: log(of: 2))
        #expect(rig.replicator.placement(of: log(of: 2)) == Array(all.prefix(3)))
        // The second is dead: the next one takes its place.
        let alive = (1...9).map(gateway).filter { $0 != all[1] }
        rig.send(.members(alive: alive, known: (1...9).map(gateway)))
        #expect(rig.replicator.placement(of: log(of: 2)) == [all[0], all[2], all[3]])
        rig.send(.members(alive: [gateway(7)], known: (1...9).map(gateway)))
        #expect(Set(rig.replicator.placement(of: log(of: 2))) == [gateway(0), gateway(7)])
    }
}
