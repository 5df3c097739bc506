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

    @Test("are searched among redelivered and queued messages")
    func suspects() {
        let answer = find(
            [
                (true, true, 1), (false, true, 1), (false, false, 1), (false, true, 0), (false, true, 1),
                (false, true, 1),
            ],
            holds: true, replays: [true, false, nil])
        #expect(answer.stored == [0, 1])
        #expect(answer.doubtful == [5])
        let new = find([(true, false, 1)], holds: false, replays: [])
        #expect(new.stored.isEmpty && new.doubtful.isEmpty)
    }

    @Test("do not exist in a batch of live messages")
    func nothing() {
        var messages = StoredMessages()
        messages.add(
            at: 0, messageID: 1, qos: 1, isRedelivery: false, isQueued: false, hasRestartedID: false, hash: { 7 })
        #expect(messages.isEmpty)
    }
}
