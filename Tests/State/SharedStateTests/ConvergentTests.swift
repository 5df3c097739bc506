import SharedState
import Testing

@testable import StateSimulator

@Suite struct ConvergentTests {
    let site = Script(.causal)

    @Test func concurrentWritesMergeByTheDocumentedRules() throws {
        site.ask("a", .insert("x"), "set")
        site.heal()
        site.isolate("a")
        for (name, change) in [("a", StateRequest.Operation.insert("x")), ("b", .remove("x"))] {
            site.ask(name, .put(name))
            site.ask(name, .add(2), "counter")
            site.ask(name, change, "set")
        }
        site.heal()
        let entries = try site.ask("c", .list, "").get().entries
        #expect(entries.map(\.value) == [.counter(4), .text("b"), .set(["x"])] && entries[1].conflicts == ["a"])
        #expect(site.ask("c", .put("c")).entry?.conflicts == [])
        #expect(site.ask("c", .add(1)).code == .invalid && site.ask("c", .add(.max), "counter").code == .limit)
    }

    @Test func aReplicaWithoutTheWritesOfASessionWaitsAndThenRefuses() throws {
        site.isolate("a")
        let token = try site.ask("a", .put("1")).get().session
        #expect(site.ask("b", .get) { $0.session = token }.code == .unavailable)
        site.scheduler.after(.seconds(1)) { for node in site.cluster.nodes { node.cutOff = [] } }
        #expect(site.ask("b", .get) { $0.session = token }.entry?.text == "1")
        #expect(site.ask("b", .get) { $0.session = "s.1" }.code == .invalid)
    }

    @Test func restartsAndDeletionsLeaveNothingBehind() {
        for round in 0..<5 {
            site.ask("a", .put("1"), "k\(round)")
            site.ask("a", .delete, "k\(round)")
            site.stop("a")
            site.heal()
        }
        #expect(site["b"].records.keys.sorted().map { $0.description.prefix(2) } == ["he", "w/"])
    }
}
