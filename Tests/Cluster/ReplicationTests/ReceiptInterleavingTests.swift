import Environment
import Model
import Testing

@testable import Replication

/// Two uploaders and a holder, which receives their receipts in every order.
///
/// Uploader P uploaded chunks 0 and 1, in two claims. Uploader Q uploaded chunk 1, but the receipt in its first claim
/// is for other readings. Claims may arrive late, repeatedly, and after newer ones.
private struct Scenario {
    enum Event: CaseIterable { case holdHalf, holdAll, oldClaim, newClaim, wrongReceipt, rightReceipt, answer, restart }

    let fixture = CoordinatorFixture()
    var driver: CoordinatorDriver
    /// Readings on the holder's disk. They survive a restart.
    var held = OffsetRanges()
    var completed = OffsetRanges()
    /// Chunks for which a correct receipt has arrived.
    var proofs: Set<UInt64> = []

    static let end: UInt64 = 16

    init() {
        driver = CoordinatorDriver(fixture.second)
        begin()
    }

    private mutating func begin() {
        var fresh = CoordinatorDriver(fixture.second)
        fresh.members([fixture.origin, fixture.first])
        fresh.sinks([fixture.origin, fixture.first, fixture.second])
        driver = fresh
    }

    mutating func perform(_ event: Event) {
        switch event {
        case .holdHalf: hold(OffsetRanges([span(0, 8), span(10, 12)]))
        case .holdAll: hold(holding(0, Self.end))
        case .oldClaim: receive(fixture.origin, claim(8, heartbeat: 1, [receipt(0, 8)]), proofs: [0])
        case .newClaim:
            receive(fixture.origin, claim(16, heartbeat: 2, [receipt(0, 8), receipt(8, 16)]), proofs: [0, 1])
        case .wrongReceipt: receive(fixture.first, claim(16, heartbeat: 1, [receipt(8, 16, salt: 5)]), proofs: [])
        case .rightReceipt: receive(fixture.first, claim(16, heartbeat: 2, [receipt(8, 16)]), proofs: [1])
        case .answer: answer()
        case .restart: restart()
        }
        check()
    }

    private mutating func hold(_ ranges: OffsetRanges) {
        held.formUnion(ranges)
        driver.step(.holds(fixture.log, held))
    }

    private mutating func receive(_ node: NodeID, _ claim: UploadClaim, proofs new: Set<UInt64>) {
        proofs.formUnion(new)
        driver.step(.uploads(of: node, fixture.key, claim))
    }

    private mutating func answer() {
        guard let (log, range) = driver.digestRequests.first else { return }
        driver.digestRequests.removeFirst()
        driver.step(.digested(log, range, held.contains(range) ? digest(range) : nil))
    }

    /// The progress of the uploads is stored; gossip must arrive again.
    private mutating func restart() {
        begin()
        driver.step(.completed(sinkS, fixture.log, completed, isUploaded: true))
        driver.step(.holds(fixture.log, held))
    }

    private mutating func check() {
        for case .complete(let sink, let log, let range, _) in driver.newDirectives() {
            #expect(sink == sinkS && log == fixture.log && held.contains(range))
            #expect(proofs.contains(range.lowerBound.rawValue / 8), "completed \(range) without a proof")
            completed.insert(range)
        }
        #expect(driver.coordinator.proved(sinkS, fixture.log) == completed, "every proved range is reported")
        #expect(driver.coordinator.releasable(fixture.log) == completed.prefixEnd)
    }

    /// Delivers the last claims, all readings and all digests.
    mutating func end() {
        for event in [Event.newClaim, .rightReceipt, .holdAll] + Array(repeating: .answer, count: 8) { perform(event) }
        #expect(completed == holding(0, Self.end))
    }
}

@Suite struct ReceiptInterleavingTests {
    @Test func onlyProvedRangesAreCompletedInAnyOrderAndAllOfThemAtTheEnd() {
        var scenarios = 0
        // All sequences of up to four events, as a tree, so that each common prefix is run once.
        func explore(_ scenario: Scenario, depth: Int) {
            scenarios += 1
            var last = scenario
            last.end()
            guard depth > 0 else { return }
            for event in Scenario.Event.allCases {
                var next = scenario
                next.perform(event)
                explore(next, depth: depth - 1)
            }
        }
        explore(Scenario(), depth: 4)
        #expect(scenarios == (0...4).reduce(0) { sum, depth in sum + (0..<depth).reduce(1) { power, _ in power * 8 } })
    }
}
