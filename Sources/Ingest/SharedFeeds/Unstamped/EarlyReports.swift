// Pure.
import Environment
import Model

/// Reports that have overtaken their messages. This is normal: each gateway collects messages for up to a commit window
/// before it decides about them. Bounded.
struct EarlyReports: Sendable {
    private typealias Entry = (number: Int, arrival: MonotonicInstant)

    /// By message, oldest first.
    private var entries: [MessageKey: [Entry]] = [:]
    /// The keys in order of their reports; some are used already.
    private var order: ArraySlice<MessageKey> = []
    private var nextNumber = 0

    mutating func add(_ report: Report) {
        if order.count >= SharedFeedLimits.earlyReports { forgetOldest() }
        let key = report.key
        entries[key, default: []].append((nextNumber, report.arrival))
        order.append(key)
        nextNumber += 1
    }

    /// Removes the oldest report of the message, and returns when the message reached its owner.
    ///
    /// - Parameter applies: `false` for reports about earlier messages with the same content. These are discarded, as
    ///   their messages will never arrive here.
    mutating func use(
        _ message: SharedMessage, where applies: (MonotonicInstant) -> Bool = { _ in true }
    ) -> MonotonicInstant? {
        let key = message.key
        guard var known = entries.removeValue(forKey: key) else { return nil }
        defer { if !known.isEmpty { entries[key] = known } }
        guard let first = known.firstIndex(where: { applies($0.arrival) }) else {
            known = []
            return nil
        }
        let arrival = known[first].arrival
        known.removeFirst(first + 1)
        return arrival
    }

    /// Removes the reports about messages that reached their owner before `moment`, as far as they came in order.
    mutating func expire(before moment: MonotonicInstant) {
        while let key = order.first {
            if let first = entries[key]?.first, first.number == oldestNumber, first.arrival >= moment { return }
            forgetOldest()
        }
    }

    private var oldestNumber: Int { nextNumber - order.count }

    private mutating func forgetOldest() {
        let number = oldestNumber
        guard let key = order.popFirst(), entries[key]?.first?.number == number else { return }
        entries[key]?.removeFirst()
        if entries[key]?.isEmpty ?? false { entries[key] = nil }
    }
}

/// Messages that this gateway acknowledged without processing them. The broker sends them again if it did not get the
/// acknowledgement. Bounded.
struct SeenMessages: Sendable {
    private struct Mark: Hashable {
        let messageID: UInt16
        let key: MessageKey
    }

    private var marks: Set<Mark> = []
    /// In order of arrival; a ring buffer once it is full.
    private var order: [Mark] = []
    private var next = 0

    mutating func note(_ message: SharedMessage) {
        guard message.messageID > 0 else { return }
        let mark = Mark(messageID: message.messageID, key: message.key)
        guard marks.insert(mark).inserted else { return }
        if order.count < SharedFeedLimits.seen {
            order.append(mark)
        } else {
            marks.remove(order[next])
            order[next] = mark
            next = (next + 1) % SharedFeedLimits.seen
        }
    }

    func contains(_ message: SharedMessage) -> Bool {
        marks.contains(Mark(messageID: message.messageID, key: message.key))
    }
}
