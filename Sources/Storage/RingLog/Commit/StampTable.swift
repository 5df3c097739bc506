package import LogFormat
import Model

/// The stamps of the messages that are durable, here or on another gateway, by broker.
///
/// Those of an entry are in the same block as its readings. Those of other gateways follow with any block, and each
/// segment repeats all.
struct StampTable: Sendable {
    private(set) var sets: [String: StampSet] = [:]
    /// The part that is in no block yet.
    private(set) var unwritten: [String: StampSet] = [:]

    /// The entry is on the disk.
    mutating func remember(_ stamps: EntryStamps) {
        for mark in stamps.marks { sets[stamps.broker, default: StampSet()].insert(mark) }
    }

    mutating func recover(_ page: [UInt8], of broker: String) {
        if let set = try? StampSet(page: page) { sets[broker, default: StampSet()].formUnion(set) }
    }

    mutating func merge(_ set: StampSet, of broker: String) {
        let news = set.subtracting(sets[broker] ?? StampSet())
        guard !news.isEmpty else { return }
        sets[broker, default: StampSet()].formUnion(news)
        unwritten[broker, default: StampSet()].formUnion(news)
    }

    mutating func forget(_ streams: [StampStream], of broker: String) {
        sets[broker]?.forget(streams)
        unwritten[broker]?.forget(streams)
        if unwritten[broker]?.isEmpty == true { unwritten[broker] = nil }
    }

    /// Adds as much of ``unwritten`` as fits, and returns those records.
    mutating func fill(_ builder: inout BlockBuilder, share: Double) -> [Record] {
        var (taken, left): ([Record], [Record]) = ([], [])
        for record in Self.records(of: exchange(&unwritten, with: [:])) {
            if builder.add(record, share: share) { taken.append(record) } else { left.append(record) }
        }
        putBack(left)
        return taken
    }

    mutating func putBack(_ records: [Record]) {
        for case .state(let key, let page) in records {
            if let set = try? StampSet(page: page) { unwritten[key.name, default: StampSet()].formUnion(set) }
        }
    }

    /// The records of all stamps. It forgets the oldest until they have at most `maxBytes`.
    mutating func snapshot(maxBytes: Int) -> [Record] {
        for (broker, streams) in sets.mapValues({ Array($0.parts.keys) }) {
            for stream in streams { sets[broker]?.limitRanges(of: stream) }
        }
        while true {
            let records = Self.records(of: sets)
            guard records.reduce(0, { $0 + $1.maxBytes }) > maxBytes,
                let (broker, largest) = sets.max(by: { ($0.value.parts.count, $0.key) < ($1.value.parts.count, $1.key) }
                )
            else { return records }
            forget(largest.streamsByAge.prefix(largest.parts.count / 4 + 1).map(\.stream), of: broker)
        }
    }

    private static func records(of sets: [String: StampSet]) -> [Record] {
        sets.sorted { $0.key < $1.key }.flatMap { $0.value.records(of: $0.key) }
    }
}

extension RingLog {
    /// The stamps of a broker's messages that are durable, here or on another gateway.
    package func stamps(of broker: String) -> StampSet { records.stamps.sets[broker] ?? StampSet() }

    /// Adds stamps that no entry of this ring has. They are written with one of the next blocks.
    package mutating func merge(_ stamps: StampSet, of broker: String) {
        if !isReadOnly, broker.utf8.count <= EntryStamps.brokerBytes { records.stamps.merge(stamps, of: broker) }
    }

    package mutating func forgetStamps(_ streams: [StampStream], of broker: String) {
        records.stamps.forget(streams, of: broker)
    }
}
