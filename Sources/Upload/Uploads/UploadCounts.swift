/// How a reading was completed at one sink.
package enum UploadResult: Hashable, Sendable {
    case uploaded
    /// Refused by the sink, with the name of the reading.
    case refused
    case damaged
    /// Overwritten while pending. The reason is a fixed word such as `drop-oldest`.
    case evicted(reason: String)
}

/// Number of readings that were evicted while pending, for one reason.
package struct EvictionCount: Hashable, Sendable {
    package let reason: String
    package var count: UInt64

    package init(reason: String, count: UInt64) {
        self.reason = reason
        self.count = count
    }
}

/// The second accounting equation, for one log or for all: `stored = uploaded + pending + refused + evicted + damaged`.
/// All counts are totals.
package struct UploadCounts: Hashable, Sendable {
    /// Committed readings: all offsets below the end of the log.
    package var stored: UInt64 = 0
    package var uploaded: UInt64 = 0
    package var pending: UInt64 = 0
    /// Refused by the sink, with the name of each reading.
    package var refused: UInt64 = 0
    /// Sorted by reason.
    package private(set) var evicted: [EvictionCount] = []
    package var damaged: UInt64 = 0

    package init() {}

    package var evictedTotal: UInt64 { evicted.reduce(0) { $0 + $1.count } }

    /// Number of completed readings, with any result.
    package var completed: UInt64 { uploaded + refused + evictedTotal + damaged }

    package var isBalanced: Bool { stored == completed + pending }

    /// Limits for the distinct reasons and their length.
    static let reasons = 16
    static let reasonBytes = 32

    package mutating func addEvicted(_ count: UInt64, reason: String) {
        guard count > 0 else { return }
        let place = evicted.firstIndex { $0.reason >= reason } ?? evicted.endIndex
        if place < evicted.endIndex, evicted[place].reason == reason {
            evicted[place].count += count
        } else {
            evicted.insert(EvictionCount(reason: reason, count: count), at: place)
        }
    }

    /// Counts completed readings.
    package mutating func add(_ count: UInt64, _ result: UploadResult) {
        switch result {
        case .uploaded: uploaded += count
        case .refused: refused += count
        case .damaged: damaged += count
        case .evicted(let reason): addEvicted(count, reason: reason)
        }
    }

    /// Subtracts up to `count` readings with that result, and returns how many.
    package mutating func subtract(_ count: UInt64, _ result: UploadResult) -> UInt64 {
        let taken = min(count, self[result])
        switch result {
        case .uploaded: uploaded -= taken
        case .refused: refused -= taken
        case .damaged: damaged -= taken
        case .evicted(let reason):
            guard let place = evicted.firstIndex(where: { $0.reason == reason }) else { return 0 }
            evicted[place].count -= taken
            if evicted[place].count == 0 { evicted.remove(at: place) }
        }
        return taken
    }

    package subscript(result: UploadResult) -> UInt64 {
        switch result {
        case .uploaded: uploaded
        case .refused: refused
        case .damaged: damaged
        case .evicted(let reason): evicted.first { $0.reason == reason }?.count ?? 0
        }
    }

    /// All results with a count above 0.
    package var results: [UploadResult] {
        let all = [UploadResult.uploaded, .refused, .damaged] + evicted.map { .evicted(reason: $0.reason) }
        return all.filter { self[$0] > 0 }
    }

    package mutating func add(_ other: UploadCounts) {
        stored += other.stored
        uploaded += other.uploaded
        pending += other.pending
        refused += other.refused
        damaged += other.damaged
        for entry in other.evicted { addEvicted(entry.count, reason: entry.reason) }
    }
}
