// Pure.
import Environment

/// Messages that another gateway should process, in order of arrival; bounded.
struct StandbyMemory: Sendable {
    /// Emptied in any order. Empty slots are removed when they are more than half.
    private var slots: [SharedMessage?] = []
    /// Number of the first slot. Numbers are never used again.
    private var base = 0
    /// Index of the first slot that may be filled.
    private var head = 0
    /// Numbers of the filled slots of each key, ascending.
    private var places: [MessageKey: [Int]] = [:]
    private(set) var count = 0
    private(set) var bytes = 0

    var oldest: SharedMessage? { head < slots.count ? slots[head] : nil }

    var newestFirst: some Sequence<SharedMessage> { slots[head...].reversed().lazy.compactMap { $0 } }

    /// `true` if messages may have been removed lately to make room.
    var isFull: Bool { count >= SharedFeedLimits.messages / 8 * 7 || bytes >= SharedFeedLimits.bytes / 8 * 7 }

    /// - Returns: Number of older messages that were removed to make room.
    mutating func append(_ message: SharedMessage) -> Int {
        places[message.key, default: []].append(base + slots.count)
        slots.append(message)
        count += 1
        bytes += message.bytes
        var evicted = 0
        while count > SharedFeedLimits.messages || (bytes > SharedFeedLimits.bytes && count > 1) {
            empty(head)
            advance()
            evicted += 1
        }
        compact()
        return evicted
    }

    /// Removes the oldest message with the content of the report for which `isMatch` returns `true`.
    mutating func removeFirst(_ report: Report, where isMatch: (SharedMessage) -> Bool) -> SharedMessage? {
        for number in places[report.key] ?? [] {
            guard let message = slots[number - base], isMatch(message) else { continue }
            empty(number - base)
            advance()
            compact()
            return message
        }
        return nil
    }

    enum Choice { case leave, take, stop }

    /// Removes messages, oldest first, until `choose` stops it.
    mutating func removeOldest(_ choose: (SharedMessage) -> Choice) -> [SharedMessage] {
        var taken: [SharedMessage] = []
        var index = head
        search: while index < slots.count {
            defer { index += 1 }
            guard let message = slots[index] else { continue }
            switch choose(message) {
            case .leave: continue
            case .stop: break search
            case .take:
                taken.append(message)
                empty(index)
            }
        }
        advance()
        compact()
        return taken
    }

    private mutating func empty(_ index: Int) {
        guard let message = slots[index] else { return }
        slots[index] = nil
        count -= 1
        bytes -= message.bytes
        places.remove(base + index, of: message.key)
    }

    private mutating func advance() {
        while head < slots.count, slots[head] == nil { head += 1 }
    }

    private mutating func compact() {
        guard slots.count > 2 * count + 1024 else { return }
        base += slots.count
        slots = slots.filter { $0 != nil }
        head = 0
        places = [:]
        for case (let index, let message?) in slots.enumerated() {
            places[message.key, default: []].append(base + index)
        }
    }
}

extension [MessageKey: [Int]] {
    fileprivate mutating func remove(_ number: Int, of key: MessageKey) {
        if let place = self[key]?.firstIndex(of: number) { self[key]?.remove(at: place) }
        if self[key]?.isEmpty ?? false { self[key] = nil }
    }
}
