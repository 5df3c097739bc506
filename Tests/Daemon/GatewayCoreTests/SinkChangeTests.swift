import DiskSimulator
import GatewayCore
import Model
import Simulator
import Testing
import Uploads

@Suite("Sinks that a reload adds and removes")
struct SinkChangeTests {
    private func deliverAll(_ bench: Bench) -> [Key] {
        (0..<10).flatMap { _ in
            bench.advance(by: .seconds(2))
            return bench.deliver().map(Key.init)
        }
    }

    @Test func `a new sink gets all that the ring holds, of earlier runs too`() throws {
        let bench = try Bench()
        bench.submit(bench.readings(20))
        try bench.restart(on: bench.disk.afterKill())
        bench.submit(bench.readings(20))
        #expect(deliverAll(bench).count == 40)
        bench.step(.sinkAdded(Bench.setup("archive"), SinkID(1)))
        let sent = deliverAll(bench)
        #expect(sent.count == 40 && Set(sent) == Set(bench.held().map(Key.init)))
    }

    @Test func `a sink that returns goes on where it was`() throws {
        let bench = try Bench(sinks: ["cloud", "archive"])
        bench.submit(bench.readings(20))
        #expect(deliverAll(bench).count == 40)
        bench.step(.sinkRemoved(0))
        bench.submit(bench.readings(5))
        #expect(deliverAll(bench).count == 5)
        bench.step(.sinkAdded(Bench.setup("cloud"), SinkID(1)))
        #expect(bench.core.sinks[1].account.unattributed.completed == 0)
        #expect(deliverAll(bench).map(\.offset).sorted() == Array(20..<25))
    }
}
