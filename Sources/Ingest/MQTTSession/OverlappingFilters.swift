// Pure.
import Devices

/// Filters that match some of the same topics. Brokers may send one copy of a message for each of them (MQTT 5, 3.3.4;
/// mosquitto does), and each copy would become a reading. So each filter gets a subscription identifier, which its
/// copies carry, and only the copy for the first matching filter counts.
package struct OverlappingFilters: Sendable {
    private struct Entry {
        let text: String
        let filter: TopicFilter
        var isRefused = false
    }

    /// Sorted, so that all gateways that read the same messages count the same copy.
    private var entries: [Entry] = []
    private var places: [UInt32: Int] = [:]

    init(_ filters: [String]) {
        let parsed = Set(filters).sorted().compactMap { text in
            (try? TopicFilter(text)).map { Entry(text: text, filter: $0) }
        }
        // Two filters without wildcards are either equal or match no common topic.
        let open = parsed.filter(\.filter.hasWildcard)
        entries = parsed.filter { entry in
            (entry.filter.hasWildcard ? parsed : open).contains {
                $0.text != entry.text && $0.filter.overlaps(entry.filter)
            }
        }
        for (place, entry) in entries.enumerated() { places[Self.identifier(of: entry.text)] = place }
    }

    var isEmpty: Bool { entries.isEmpty }

    func contains(_ filter: String) -> Bool { entries.contains { $0.text == filter } }

    /// Stable across restarts, because the broker stores it with queued messages. 1 to 268,435,455.
    package static func identifier(of filter: String) -> UInt32 {
        var hash: UInt32 = 0x811C_9DC5
        for byte in filter.utf8 { hash = (hash ^ UInt32(byte)) &* 0x0100_0193 }
        return hash % 268_435_455 + 1
    }

    /// A refused filter receives no copies.
    mutating func setRefused(_ filter: String, _ isRefused: Bool) {
        if let place = places[Self.identifier(of: filter)] { entries[place].isRefused = isRefused }
    }

    /// `true` if a message for the filters with these identifiers is a copy of one that also arrives for an earlier
    /// filter.
    func isFurtherCopy(topic: String, identifiers: [UInt32]) -> Bool {
        let own = identifiers.compactMap { places[$0] }
        guard let first = own.min() else { return false }
        return entries[..<first].contains { !$0.isRefused && $0.filter.match(topic) != nil }
    }
}
