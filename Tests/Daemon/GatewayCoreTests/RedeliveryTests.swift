import Environment
import GatewayCore
import LogFormat
import MQTTSession
import Testing

@Suite("Messages that match a mark")
struct RedeliveryTests {
    /// A gateway that has stored messages with these contents, with ids from 1.
    private func bench(_ hashes: [UInt64]) throws -> Bench {
        let bench = try Bench()
        for (id, hash) in zip(UInt16(1)..., hashes) {
            bench.submit(
                bench.readings(1), ticket: UInt64(id), mark: bench.core.mark(broker: "b", message: id, hash: hash))
        }
        bench.advance(by: .seconds(3))
        return bench
    }

    private func find(_ messages: StoredMessages, in core: GatewayCore) -> StoredMessages.Answer {
        messages.find(
            redeliveries: { core.redeliveries(broker: "b", $0, areLast: $1) },
            replays: { core.replays(broker: "b", $0, evidence: $1) })
    }

    /// An old image has the marks of a lost session, which new messages may match.
    @Test(
        "A common content is in doubt if the redeliveries end without the newest stored message",
        arguments: [([1, 2], true, false), ([1, 2], false, true), ([3, 4], true, true)] as [([UInt16], Bool, Bool)])
    func newestIsMissing(ids: [UInt16], isFollowedByNew: Bool, isStored: Bool) throws {
        let core = try bench([7, 7, 7, 7]).core
        var messages = StoredMessages()
        for (place, id) in (ids + (isFollowedByNew ? [9] : [])).enumerated() {
            messages.add(
                at: place, messageID: id, qos: 1, isRedelivery: ids.contains(id), isQueued: false,
                hasRestartedID: false, hash: { 7 })
        }
        let answer = find(messages, in: core)
        #expect((isStored ? answer.stored : answer.doubtful) == [0, 1])
    }

    @Test("A common content is in doubt if another redelivery has the id of a different message")
    func reusedIDs() throws {
        let core = try bench([7, 7, 8, 9]).core
        #expect(
            core.redeliveries(broker: "b", [(2, 7), (3, 8), (4, 9), (5, 7)], areLast: true) == [
                true, true, true, false,
            ])
        #expect(core.redeliveries(broker: "b", [(2, 7), (3, 8), (4, 7)], areLast: false) == [nil, true, false])
    }

    @Test(
        "A short run of queued messages is in doubt if the broker has restarted its ids",
        arguments: [(2, false, true), (2, true, false), (8, true, true)])
    func restartedIDs(count: Int, hasRestarted: Bool, isStored: Bool) throws {
        let core = try bench((0..<count).map { UInt64($0) }).core
        var messages = StoredMessages()
        for place in 0..<count {
            messages.add(
                at: place, messageID: UInt16(place + 1), qos: 1, isRedelivery: false, isQueued: true,
                hasRestartedID: hasRestarted, hash: { UInt64(place) })
        }
        let answer = find(messages, in: core)
        #expect((isStored ? answer.stored : answer.doubtful) == Array(0..<count))
    }
}
