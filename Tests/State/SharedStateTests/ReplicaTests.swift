import Environment
import SharedState
import StateSimulator
import Testing

@Suite struct ReplicaTests {
    @Test(arguments: ShippedModel.allCases) func requestsBeyondTheLimitsAreRefused(model: ShippedModel) {
        let (site, large) = (Script(model.model), String(repeating: "x", count: StateLimits.valueBytes))
        for key: BucketKey in ["", "a+b", "#", "a\nb", "\u{FFFF}", BucketKey(large)] {
            #expect(site.ask("a", .put("1"), key).code == .invalid)
        }
        #expect(site.ask("a", .put(large + "x")).code == .limit)
        #expect((0..<64).first { site.ask("a", .put(large), "k\($0)").code == .limit } == 61)
        #expect(site.ask("a", .put(large), "k1").error == nil)
        site.ask("a", .delete, "k0")
        #expect(site.ask("a", .put(large)).error == nil)
    }

    @Test func whileTheStoreHangsNothingIsSentAndRequestsEnd() throws {
        var replica = try Replica(name: "a", model: .eventual, records: [:], seed: 1)
        func step(_ event: Replica.Event, at seconds: Int) -> [String] {
            replica.step(event, now: .seconds(seconds), wallTime: 0).map {
                if case .respond(_, let result) = $0 {
                    result.code?.rawValue ?? "ok"
                } else {
                    String("\($0)".prefix { $0 != "(" })
                }
            }
        }
        _ = step(.peers(alive: ["b"], known: ["b"]), at: 0)
        #expect(step(.request(1, StateRequest(.put("1"), "k")), at: 0) == ["commit"])
        #expect(step(.request(2, StateRequest(.get, "k")), at: 0) == [])
        #expect(step(.tick, at: 6) == ["unknown", "unavailable"])
        #expect(step(.request(3, StateRequest(.put("2"), "k")), at: 6) == ["unavailable"])
        #expect(step(.committed, at: 7) == ["changed", "send"])
    }

    @Test(arguments: ShippedModel.allCases) func arbitraryMessagesAreCountedAndNeverTrap(model: ShippedModel) throws {
        var (replica, random) = (
            try Replica(name: "a", model: model.model, records: [:], seed: 1), SeededRandom(seed: 1)
        )
        for _ in 0..<5000 {
            let bytes = (0..<random.next() % 40).map { _ in
                UInt8(random.next() % [2, 2, 16, 256][Int(random.next() % 4)])
            }
            for event in [Replica.Event.message(bytes, from: "b"), .committed] {
                _ = replica.step(event, now: .zero, wallTime: 0)
            }
        }
        #expect((1000..<5000).contains(replica.ignoredMessages))
    }
}
