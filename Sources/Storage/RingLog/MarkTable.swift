import LogFormat

/// Result of looking up a message by its id and content.
package enum MarkMatch: Hashable, Sendable {
    case unknown
    /// No other message has this content.
    case once
    /// Other messages have the same content, for example a state such as `ON`.
    case repeated
}

/// The newest delivery marks, oldest first. Each takes eight bytes, because thousands are kept for as long as the
/// process runs.
struct MarkTable: Sendable {
    /// Session names by slot. Marks in ``order`` contain the slot. When all slots are taken, they are reused in turn.
    private var sessions: [String] = []
    private var nextSlot = 0
    private var order: [UInt64] = []
    private var known: Set<UInt64> = []

    /// A slot has eight bits. A gateway has a few brokers, which seldom lose sessions.
    private static let maxSessions = 256

    var count: Int { order.count }

    func contains(_ mark: DeliveryMark) -> Bool {
        sessions.firstIndex(of: mark.session).map { known.contains(Self.packed(mark, $0)) } ?? false
    }

    /// Looks up `marks`, which all belong to one session.
    func matches(_ marks: [DeliveryMark]) -> [MarkMatch] {
        guard let slot = marks.first.flatMap({ sessions.firstIndex(of: $0.session) }), marks.contains(where: contains)
        else {
            return marks.map { _ in .unknown }
        }
        var counts: [UInt32: Int] = [:]
        for packed in order where packed >> 48 == UInt64(slot) {
            counts[UInt32(truncatingIfNeeded: packed), default: 0] += 1
        }
        return marks.map { mark in
            guard contains(mark) else { return .unknown }
            return counts[UInt32(truncatingIfNeeded: mark.hash)] == 1 ? .once : .repeated
        }
    }

    /// `true` if one of `marks`, which all belong to one session, is unknown although its message id is known.
    func conflicts(with marks: [DeliveryMark]) -> Bool {
        guard let slot = marks.first.flatMap({ sessions.firstIndex(of: $0.session) }) else { return false }
        let ids = Set(marks.filter { !contains($0) }.map { Self.packed($0, slot) >> 32 })
        return !ids.isEmpty && order.contains { ids.contains($0 >> 32) }
    }

    /// `true` if the newest mark of their session is one of `marks`, which all belong to one session.
    func containsNewest(_ marks: [DeliveryMark]) -> Bool {
        guard let slot = marks.first.flatMap({ sessions.firstIndex(of: $0.session) }),
            let newest = order.last(where: { $0 >> 48 == UInt64(slot) })
        else { return false }
        return marks.contains { Self.packed($0, slot) == newest }
    }

    /// Makes the mark the newest one, and returns `true` if it was unknown. A broker that reuses its message ids can
    /// send a new message whose mark equals an old one.
    mutating func append(_ mark: DeliveryMark) -> Bool {
        let packed = Self.packed(mark, slot(of: mark.session))
        let isNew = known.insert(packed).inserted
        if !isNew, let place = order.lastIndex(of: packed) { order.remove(at: place) }
        order.append(packed)
        return isNew
    }

    /// Removes all but `count` marks, see ``newest(_:)``.
    mutating func trim(_ count: Int) {
        let kept = packed(newest: count)
        // Most marks stay, so the others are removed from the set. Both lists have the same order.
        var next = 0
        for mark in order {
            if next < kept.count, kept[next] == mark { next += 1 } else { known.remove(mark) }
        }
        order = kept
    }

    /// Removes the marks of ended sessions, whose messages cannot arrive again. Returns `true` if there were any.
    @discardableResult
    mutating func forget(_ isOver: (String) -> Bool) -> Bool {
        let over = Set(sessions.indices.filter { isOver(sessions[$0]) }.map { UInt64($0) })
        guard !over.isEmpty, order.contains(where: { over.contains($0 >> 48) }) else { return false }
        order.removeAll { over.contains($0 >> 48) }
        known = Set(order)
        return true
    }

    /// At most `count` marks, oldest first. All sessions have an equal share, of which each keeps its newest marks; a
    /// share that a session does not need goes to the others. After an outage a broker repeats its last messages,
    /// however many messages others have sent since.
    func newest(_ count: Int) -> [DeliveryMark] {
        packed(newest: count).map { packed in
            DeliveryMark(
                session: sessions[Int(packed >> 48)], message: UInt16(truncatingIfNeeded: packed >> 32), hash: packed)
        }
    }

    private func packed(newest count: Int) -> [UInt64] {
        guard order.count > count else { return order }
        var left = [Int](repeating: 0, count: sessions.count)
        for mark in order { left[Int(mark >> 48)] += 1 }
        let share = Self.share(of: count, among: left)
        return order.filter { mark in
            left[Int(mark >> 48)] -= 1
            return left[Int(mark >> 48)] < share
        }
    }

    /// The maximum number per session with which all together have at most `count` (max-min fairness).
    private static func share(of count: Int, among demands: [Int]) -> Int {
        var rest = count
        var others = demands.count
        for demand in demands.sorted() {
            guard demand <= rest / others else { return rest / others }
            rest -= demand
            others -= 1
        }
        return count
    }

    private mutating func slot(of session: String) -> Int {
        if let slot = sessions.firstIndex(of: session) { return slot }
        guard sessions.count == Self.maxSessions else {
            sessions.append(session)
            return sessions.count - 1
        }
        let slot = nextSlot
        nextSlot = (nextSlot + 1) % Self.maxSessions
        order.removeAll { $0 >> 48 == UInt64(slot) }
        known = Set(order)
        sessions[slot] = session
        return slot
    }

    /// Slot, message id, and the 32 bits of the hash that are kept, from the top.
    private static func packed(_ mark: DeliveryMark, _ slot: Int) -> UInt64 {
        UInt64(slot) << 48 | UInt64(mark.message) << 32 | mark.hash
    }
}
