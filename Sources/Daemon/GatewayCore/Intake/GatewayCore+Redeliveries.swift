import Environment
package import LogFormat
import Model
import RingLog

// Brokers send messages again that were not acknowledged. Each stored message left a mark in the ring, by which it is
// found.
extension GatewayCore {
    /// Returns `true` if a message that may be a redelivery is durable or on its way to the disk.
    package func holds(broker: String, message: UInt16, hash: UInt64) -> Bool {
        ring.hasSeen(mark(broker: broker, message: message, hash: hash))
    }

    /// As ``holds(broker:message:hash:)`` for the redeliveries of one batch; `nil` for a message that may or may not be
    /// stored.
    ///
    /// A common content such as `ON` may match a mark by chance if the broker reuses ids, or if the disk has missed the
    /// loss of a session. There are two signs of that:
    /// - One of the messages has the id of a different stored message.
    /// - The newest stored message does not come again. It was acknowledged then, and so were all before it.
    ///
    /// - Parameter areLast: `true` if no further redeliveries follow.
    package func redeliveries(broker: String, _ messages: [(message: UInt16, hash: UInt64)], areLast: Bool) -> [Bool?] {
        let marks = messages.map { mark(broker: broker, message: $0.message, hash: $0.hash) }
        let mayMatchByChance = ring.conflicts(with: marks) || (areLast && !ring.containsNewest(marks))
        guard mayMatchByChance else { return marks.map { ring.hasSeen($0) } }
        return zip(marks, ring.matches(marks)).map { $1 == .repeated ? nil : ring.hasSeen($0) }
    }

    /// As ``redeliveries(broker:_:areLast:)`` for messages without the flag of a redelivery, in the order in which they
    /// came. A broker may have used their ids anew, so an equal mark alone proves nothing.
    ///
    /// A broker that lost its newest state in a crash sends whole runs of messages again. A message is stored if it is
    /// in a run of messages whose ids and contents are all known, and at least `evidence` of them have a content that
    /// no other message had.
    package func replays(broker: String, _ messages: [(message: UInt16, hash: UInt64)], evidence: Int) -> [Bool?] {
        let matches = ring.matches(messages.map { mark(broker: broker, message: $0.message, hash: $0.hash) })
        var replays: [Bool?] = matches.map { _ in false }
        var start = 0
        while start < matches.count {
            guard matches[start] != .unknown else {
                start += 1
                continue
            }
            let end = matches[start...].firstIndex(of: .unknown) ?? matches.count
            let isCertain = matches[start..<end].count { $0 == .once } >= evidence
            for index in start..<end { replays[index] = isCertain ? true : nil }
            start = end
        }
        return replays
    }

    /// The mark to store with a message.
    package func mark(broker: String, message: UInt16, hash: UInt64) -> DeliveryMark {
        DeliveryMark(session: session(of: broker), message: message, hash: hash)
    }

    /// The name of a broker's session in the marks of its messages.
    package func session(of broker: String) -> String { intake.sessions.name(broker) }

    mutating func loseSession(of broker: String, now: MonotonicInstant) {
        let record = intake.sessions.startNew(broker)
        putState(StateKey(StateKind.session, broker), record)
        // Until this is durable, a crash brings the old marks back.
        if forgetOldMarks() { commits.schedule(by: now) } else { commits.scheduleState(now: now) }
    }

    /// Removes the marks of lost sessions, which would displace others. Returns `true` if there were any.
    @discardableResult
    mutating func forgetOldMarks() -> Bool {
        let current = intake.sessions
        return ring.forgetMarks(ofSessions: { current.isOver($0) })
    }
}
