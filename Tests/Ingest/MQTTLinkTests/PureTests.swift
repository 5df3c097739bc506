import Environment
import Model
import Testing

@testable import MQTTLink

@Suite struct PureTests {
    @Test func `a broker that is gone after two short connections is not taken for a clone`() {
        var attempts = Attempts(BrokerSettings(name: "a", host: "127.0.0.1", clientID: "a"), seed: 1)
        let now = MonotonicInstant(nanoseconds: 0)
        let codes = [now, now, nil].map {
            attempts.failed(LinkFailure($0 == nil ? .refused : .lost, ""), at: now, connectedAt: $0).failure.code
        }
        #expect(codes == [.lost, .takenOver, .refused])
    }

    @Test("Random reconnect delays grow, and start again at the base only after a stable connection")
    func backOff() {
        var random = SeededRandom(seed: 7)
        var pacer = ReconnectPacer(ReconnectSettings())
        var limit = 1.0
        for _ in 0..<12 {
            let delay = pacer.failed(connectedFor: .seconds(5), using: &random)
            #expect(delay >= .milliseconds(100) && delay.inSeconds <= limit)
            limit = min(60, limit * 2)
        }
        let many = (0..<200).map { _ in pacer.failed(connectedFor: nil, using: &random).inSeconds }
        #expect(many.max()! > 50 && many.min()! < 10)
        #expect(pacer.failed(connectedFor: .seconds(31), using: &random) <= .seconds(1))
    }

    private func at(_ seconds: Int64) -> MonotonicInstant { MonotonicInstant(nanoseconds: seconds * 1_000_000_000) }

    @Test("Publishes over the window are queued, over the queue they are refused, and the oldest one is watched")
    func publishQueue() {
        var limits = PublishLimits()
        limits.window = 2
        limits.queued = 3
        var queue = PublishQueue(limits: limits)
        var tickets: [PublishQueue.Ticket] = []
        for number in 0..<3 {
            let ticket = queue.makeTicket()
            let isAdded = queue.add(ticket, topic: "\(number)", payload: [], retain: false)
            #expect(isAdded)
            tickets.append(ticket)
        }
        let surplus = queue.makeTicket()
        let isSurplusAdded = queue.add(surplus, topic: "x", payload: [], retain: false)
        #expect(!isSurplusAdded)
        for id in 1...2 { queue.sent(queue.next(now: at(0))!, messageID: Int32(id)) }
        #expect(queue.next(now: at(0)) == nil, "the window is full")
        #expect(queue.oldestInFlight?.hasArrived == false)
        #expect(queue.acknowledged(messageID: 2) == tickets[1])
        #expect(queue.acknowledged(messageID: 2) == nil)
        #expect(queue.oldestInFlight?.number == 1 && queue.oldestInFlight?.hasArrived == true)
        #expect(queue.disconnected() == [tickets[0], tickets[2]])
        #expect(queue.next(now: at(0)) == nil)
    }

    @Test(
        "Only the newest value of a topic is queued, and an unacknowledged one is queued again if still the newest"
    )
    func latest() {
        var limits = PublishLimits()
        limits.latestTopics = 2
        var queue = PublishQueue(limits: limits)
        queue.offer(topic: "a", payload: [1])
        queue.offer(topic: "b", payload: [2])
        queue.offer(topic: "a", payload: [3])
        queue.offer(topic: "c", payload: [4])
        #expect(queue.superseded == 1 && queue.droppedLatest == 1 && queue.latestCount == 2)
        let first = queue.next(now: at(0))!
        #expect(first.topic == "a" && first.payload == [3] && first.retain)
        queue.sent(first, messageID: 1)
        let second = queue.next(now: at(0))!
        queue.sent(second, messageID: 2)
        queue.offer(topic: "a", payload: [5])
        let waiters = queue.disconnected()
        #expect(waiters.isEmpty)
        let again = [queue.next(now: at(0))!, queue.next(now: at(0))!].sorted { $0.topic < $1.topic }
        #expect(again.map(\.payload) == [[5], [2]])
        #expect(queue.next(now: at(0)) == nil)
    }

    @Test func `a value that waits beyond its expiry is reported instead of sent, also after a lost connection`() {
        var queue = PublishQueue(limits: PublishLimits())
        for topic in ["total", "door"] { queue.offer(topic: topic, payload: [1], expiry: at(3)) }
        queue.sent(queue.next(now: at(2))!, messageID: 1)
        _ = queue.disconnected()
        #expect(queue.next(now: at(3)) == nil)
        queue.offer(topic: "door", payload: [2], expiry: at(6))
        #expect(queue.takeOverdue() == ["total"] && queue.next(now: at(3))?.payload == [2])
    }
}
