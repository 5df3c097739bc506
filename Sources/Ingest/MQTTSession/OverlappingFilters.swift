// Pure.
import Devices

/// Filters that match some of the same topics. Brokers may send one copy of a message for each of them (MQTT 5, 3.3.4;
/// mosquitto does), and each copy would become a reading. So each filter gets a subscription identifier, which its
/// copies carry, and only the copy for the first matching filter counts.
///
/// They have the order in which mosquitto makes the copies. For a session that it has restored from its database, it
/// queues only the first one.
package struct OverlappingFilters: Sendable {
    private struct Entry {
        let text: String
        let filter: TopicFilter
        let identifier: UInt32
        var isRefused = false
    }

    private var entries: [Entry] = []
    private var places: [UInt32: Int] = [:]
    /// For QoS 0 and 1, the identifiers of the filters whose copies are known to arrive. A message that was queued
    /// before a filter was added has no copy for it, and live messages of the other QoS may overtake that queue.
    private var arriving: [Set<UInt32>] = [[], []]

    /// - Parameter filters: Those that the session had before all messages that are still to come.
    mutating func expectCopies(for filters: [String]) {
        arriving = Array(repeating: Set(filters.map(Self.identifier)), count: arriving.count)
    }

    mutating func change(to filters: [String]) {
        let identifiers = Set(filters.map(Self.identifier))
        arriving = arriving.map { $0.intersection(identifiers) }
        let ranked = Set(filters).sorted().map { (text: $0, rank: Self.rank(of: $0)) }
        let parsed = ranked.sorted { $0.rank.lexicographicallyPrecedes($1.rank) }.compactMap { text, _ in
            (try? TopicFilter(text)).map { Entry(text: text, filter: $0, identifier: Self.identifier(of: text)) }
        }
        // Two filters without wildcards are either equal or match no common topic.
        let open = parsed.filter(\.filter.hasWildcard)
        entries = parsed.filter { entry in
            (entry.filter.hasWildcard ? parsed : open).contains {
                $0.text != entry.text && $0.filter.overlaps(entry.filter)
            }
        }
        places = [:]
        for (place, entry) in entries.enumerated() { places[entry.identifier] = place }
    }

    /// At each level a name comes before `+`, then `#`, and then the end of the filter.
    private static func rank(of filter: String) -> [Int] {
        filter.split(separator: "/", omittingEmptySubsequences: false).map { ["+": 1, "#": 2][$0] ?? 0 } + [3]
    }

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

    /// Notes that the copies of the packet's filter arrive. Returns `false` if the message also arrives for an earlier
    /// filter, so that this copy does not count.
    mutating func admit(_ packet: MessageClassifier.Packet) -> Bool {
        guard let first = packet.identifiers.compactMap({ places[$0] }).min() else { return true }
        let qos = Int(min(packet.qos, 1))
        if !packet.isRetained { arriving[qos].insert(entries[first].identifier) }
        return !entries[..<first].contains {
            !$0.isRefused && $0.filter.match(packet.topic) != nil
                && (packet.isRetained || arriving[qos].contains($0.identifier))
        }
    }
}
