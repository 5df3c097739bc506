import Environment
import Model
import Replication
import Testing

@testable import GatewayCore

@Suite("Leaving a cluster")
struct LeaveTests {
    /// The second in which the plan stops the uploads.
    private func departure(copies: UInt64 = 0, backlog: (_ second: Int64) -> UInt64) -> Int64? {
        let log = LogName(node: ClusterBench.node(0), log: LogID(1))
        var plan = LeavePlan()
        return (0..<600).first { second in
            let ranges = OffsetRanges(.zero..<Offset(backlog(second)))
            return plan.step(
                isEmpty: true, optional: [OptionalBacklog(upload: "archive", logs: [(log, ranges)])],
                optionalCopies: copies, isAnnounced: false,
                now: MonotonicInstant(nanoseconds: second * ClusterBench.second)
            ).contains(.stopUploads)
        }
    }

    @Test("A gateway waits for an optional upload while it makes progress, and for 30 s more")
    func waiting() {
        #expect(departure { _ in 0 } == 0)
        #expect(departure { _ in 5 } == 30)
        #expect(departure(copies: 5) { _ in 0 } == 30)
        #expect(departure { UInt64(5 - $0 / 20) } == 100)
        #expect(departure { UInt64(max(3, 5 - $0 / 20)) } == 70)
        #expect(departure { UInt64(5 + $0 % 2) } == 30)
    }

    @Test("The backlog of an optional upload has the readings that no live peer can send")
    func backlog() throws {
        let cluster = try ClusterBench(gateways: 2, requiresSink: false)
        cluster.reachesSink = []
        cluster.run(seconds: 10)
        cluster.feed(0, 20)
        cluster.run(seconds: 5)
        #expect(cluster.core(0).optionalBacklogs.isEmpty)
        cluster.kill(1)
        cluster.run(seconds: 60)
        #expect(cluster.core(0).optionalBacklogs.map { "\($0.upload) \($0.readings)" } == ["cloud 20"])
        cluster.reachesSink = [0]
        cluster.run(seconds: 60)
        #expect(cluster.core(0).optionalBacklogs.isEmpty)
    }
}
