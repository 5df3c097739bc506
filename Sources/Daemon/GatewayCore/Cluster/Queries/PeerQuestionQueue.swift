import Model

/// A question of a peer that waits, or whose page is being read.
struct AskedQuestion: Hashable, Sendable {
    let id: QuestionID
    let peer: NodeID
    let question: PeerQuestion
}

/// Totals since the start.
package struct QuestionCounts: Hashable, Sendable {
    /// Pages sent to peers, and the bytes of their readings.
    package internal(set) var pages: UInt64 = 0
    package internal(set) var bytes: UInt64 = 0
    /// Questions that were rejected because too many waited, and those that could not be answered.
    package internal(set) var turnedAway: UInt64 = 0
    package internal(set) var refused: UInt64 = 0
    /// Questions that could not be decoded.
    package internal(set) var malformed: UInt64 = 0
    /// Totals of this gateway's own queries.
    package internal(set) var asked = AskedCounts()
}

/// The questions of peers. One page is read at a time. Pure.
package struct PeerQuestionQueue: Sendable {
    private(set) var waiting: [AskedQuestion] = []
    private(set) var reading: AskedQuestion?
    package internal(set) var counts = QuestionCounts()

    /// Returns `false` if the queue is full.
    mutating func enqueue(_ asked: AskedQuestion) -> Bool {
        let all = waiting + (reading.map { [$0] } ?? [])
        // A repeated question is answered once.
        if all.contains(where: { $0.id == asked.id && $0.peer == asked.peer }) { return true }
        guard all.count < QueryLimits.waitingInAll,
            all.count(where: { $0.peer == asked.peer }) < QueryLimits.waitingPerPeer
        else {
            counts.turnedAway += 1
            return false
        }
        waiting.append(asked)
        return true
    }

    /// The next question, unless a page is being read. End it with ``finish(_:)``.
    mutating func next() -> AskedQuestion? {
        guard reading == nil, !waiting.isEmpty else { return nil }
        reading = waiting.removeFirst()
        return reading
    }

    /// Returns `false` if this question was not being processed.
    mutating func finish(_ id: QuestionID) -> Bool {
        guard reading?.id == id else { return false }
        reading = nil
        return true
    }

    /// The peer does not wait for answers any more.
    mutating func drop(_ peer: NodeID) { waiting.removeAll { $0.peer == peer } }
}
