import Environment
import Testing

@testable import MQTTSession

@Suite("Messages that are stored already")
struct StoredMessagesTests {
    private func find(
        _ kinds: [(isRedelivery: Bool, isQueued: Bool, qos: UInt8)], holds: Bool, replays: [Bool?]
    ) -> StoredMessages.Answer {
        var messages = StoredMessages()
        for (place, kind) in kinds.enumerated() {
            messages.add(
                at: place, messageID: UInt16(place), qos: kind.qos, isRedelivery: kind.isRedelivery,
                isQueued: kind.isQueued, hasRestartedID: false, hash: { 7 })
        }
        return messages.find(
            redeliveries: { names, _ in names.map { _ in holds } },
            replays: { names, _ in
                #expect(names.count == replays.count)
                return replays
            })
    }

    @Test("are searched among all messages with QoS 1, as a slow link hides the end of the queue")
    func suspects() {
        let answer = find(
            [
                (true, true, 1), (false, true, 1), (false, false, 1), (false, true, 0), (false, true, 1),
                (false, true, 1),
            ],
            holds: true, replays: [true, true, false, nil])
        #expect(answer.stored == [0, 1, 2])
        #expect(answer.doubtful == [5])
        let new = find([(true, false, 1)], holds: false, replays: [])
        #expect(new.stored.isEmpty && new.doubtful.isEmpty)
    }

    @Test("do not exist among the live messages of a broker that reuses its ids", arguments: [1, 3] as [UInt16])
    func reusedIDs(next: UInt16) {
        var classifier = MessageClassifier(clientID: "covey", receiveMaximum: 10)
        let now = MonotonicInstant(nanoseconds: 0)
        classifier.connecting(away: nil, now: now)
        classifier.connected(sessionPresent: false, filters: [], now: now)
        let kinds = [1, 2, next].map { id in
            let packet = MessageClassifier.Packet(topic: "a", messageID: id, qos: 1, isRetained: false, identifiers: [])
            return classifier.classify(packet, now: now) { .zero }
        }
        var messages = StoredMessages()
        messages.add(
            at: 0, messageID: next, qos: 1, isRedelivery: false, isQueued: false,
            hasRestartedID: kinds[2].hasRestartedID, hash: { 7 })
        #expect(messages.isEmpty == (next == 1))
    }

    @Test("are searched after a stall of the link, but not after a long silence", arguments: [(2, true), (25, false)])
    func silence(seconds: Int, isSearched: Bool) {
        var classifier = MessageClassifier(clientID: "covey", receiveMaximum: 10)
        let start = MonotonicInstant(nanoseconds: 0)
        classifier.connecting(away: nil, now: start)
        classifier.connected(sessionPresent: true, filters: [], now: start)
        var messages = StoredMessages()
        for id: UInt16 in 2...4 {
            let packet = MessageClassifier.Packet(topic: "a", messageID: id, qos: 1, isRetained: false, identifiers: [])
            let kind = classifier.classify(packet, now: start.advanced(by: .seconds(seconds))) { .zero }
            messages.add(
                at: Int(id), messageID: id, qos: 1, isRedelivery: false, isQueued: kind.isQueued,
                hasRestartedID: kind.hasRestartedID, hash: { 7 })
        }
        #expect(messages.isEmpty != isSearched)
    }
}
