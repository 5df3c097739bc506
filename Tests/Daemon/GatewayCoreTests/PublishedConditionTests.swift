import GossipState
import Model
import Testing

@testable import GatewayCore

@Suite struct PublishedConditionTests {
    private let outage = Condition(.brokerUnavailable, "local", "broker local is waiting", since: UnixTime(7000))
    private let stale = Condition(.deviceStale, "door", "no recent readings from door")

    @Test func `the longest texts fit an entry, and further conditions are counted`() {
        let long = String(repeating: "温", count: 2000)
        let condition = Condition(
            code: long, severity: .failed, subject: long, text: long, remedy: long, since: UnixTime(.max))
        let values = PublishedConditions([outage] + Array(repeating: condition, count: 39)).values
        let read = values.compactMap(PublishedConditions.decode)
        #expect(values.allSatisfy { $0.count <= GossipLimits.valueBytes })
        #expect(read.count == 16 && read[0] == outage && read[1].text.hasSuffix("温…"))
        #expect(read.last?.text == "25 more conditions" && read.last?.severity == .failed)
    }

    @Test func `a cut entry is not read, and one with further fields is`() {
        let value = PublishedConditions([outage]).values[0]
        #expect((0..<value.count).allSatisfy { PublishedConditions.decode(Array(value.prefix($0))) == nil })
        #expect(PublishedConditions.decode(value + [1, 2]) == outage)
    }

    @Test func `conditions reach all gateways, and end with their cause or with the process`() throws {
        let cluster = try ClusterBench(gateways: 3)
        cluster.run(seconds: 10)
        func expectKnown(_ conditions: [Condition], after seconds: Double = 5) {
            cluster.run(seconds: seconds)
            for index in 1...2 { #expect(cluster.core(index).conditionsOfPeers.map(\.text) == conditions.map(\.text)) }
        }
        for conditions in [[outage, stale], [stale], [], [outage]] {
            cluster.step(.conditions(conditions), 0)
            expectKnown(conditions)
            #expect(cluster.core(0).conditionsOfPeers.isEmpty)
        }
        cluster.kill(0)
        expectKnown([], after: 60)
        try cluster.start(0)
        expectKnown([], after: 60)
    }
}
