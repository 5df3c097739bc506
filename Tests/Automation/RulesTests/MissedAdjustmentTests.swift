import Model
import Testing

@testable import Rules

/// A limit may have been adjusted while a board was off.
@Suite struct MissedAdjustmentTests {
    /// It is cold, and a peer has these adjustments.
    private func run(_ rules: inout LoneRules, seconds: Int, peer digest: UInt64) {
        rules.meetPeer()
        let state = RuleMessage.State(saved: SavedRules(), evidence: [], adjustmentDigest: digest)
        for _ in 0..<seconds {
            let header = RuleMessage.header(.state, run: 7, now: rules.now)
            rules.step(.message(header + [0] + state.encoded, from: "south"))
            rules.run(1, at: 10)
        }
    }

    @Test(arguments: [(0, 0, 1), (7, 7, 1), (0, 7, 15), (7, 0, 15)] as [(UInt64, UInt64, Int)])
    func `a board that has started waits for other adjustments, but not for long`(
        own: UInt64, peer: UInt64, second: Int
    ) {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        rules.reload { $0.adjustmentDigest = own }
        run(&rules, seconds: 20, peer: peer)
        #expect(rules.switchings == ["\(second) heater on"])
    }

    @Test func `the wait ends when they arrive`() {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        run(&rules, seconds: 3, peer: 7)
        rules.reload { $0.adjustmentDigest = 7 }
        run(&rules, seconds: 3, peer: 7)
        #expect(rules.switchings == ["4 heater on"])
    }

    @Test func `a running board does not wait for one that returns`() {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        rules.run(30, at: 20)
        run(&rules, seconds: 3, peer: 7)
        #expect(rules.switchings == ["31 heater on"])
    }
}
