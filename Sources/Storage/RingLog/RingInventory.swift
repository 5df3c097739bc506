package import LogFormat
package import Model

/// The content of a ring, by segments and by logs. For manual inspection, not for regular status requests.
package struct RingInventory: Sendable {
    /// A group of segments with the same use.
    package struct Segments: Hashable, Sendable {
        /// Kind of their content; `nil` if they hold nothing that counts.
        package let kind: SegmentKind?
        /// `blank`, `free`, `open`, `sealed`, `leaving`, `retired` or `set-aside`.
        package let state: String
        package internal(set) var count = 0
        /// Number of readings in them.
        package internal(set) var readings = 0
    }

    /// One log, created by this ring or copied.
    package struct Log: Hashable, Sendable {
        package let log: LogID
        package let isOwn: Bool
        /// Owner of a copy; `nil` if damage left it without one, and for this ring's own logs.
        package let node: NodeID?
        package let isClosed: Bool
        package let readings: Int
        /// Ranges that are held: ascending, neither overlapping nor touching.
        package let held: [Range<Offset>]
        /// One past the last offset known to have been used.
        package let end: Offset
        /// Ranges that will not arrive, ascending.
        package let gaps: [Gap]
        /// Wall estimates of the readings that are held, without regard to anchors; `nil` if none are.
        package let times: ClosedRange<UnixTime>?
    }

    package let statistics: RingStatistics
    package let segmentBytes: Int
    package let segments: [Segments]
    /// Own logs and copies, in the order of their arrival.
    package let logs: [Log]

    package var newest: UnixTime? { logs.compactMap { $0.times?.upperBound }.max() }
}

extension RingLog {
    /// Walks over the whole index.
    package var inventory: RingInventory {
        var groups: [RingInventory.Segments] = []
        for segment in segments {
            let holds = segment.isOurs && !segment.state.isUnused
            let group = RingInventory.Segments(kind: holds ? segment.kind : nil, state: segment.state.word)
            let index = groups.firstIndex { $0.kind == group.kind && $0.state == group.state } ?? groups.endIndex
            if index == groups.endIndex { groups.append(group) }
            groups[index].count += 1
            groups[index].readings += segment.held
        }
        groups.sort { ($0.kind?.rawValue ?? .max, $0.state) < ($1.kind?.rawValue ?? .max, $1.state) }
        return RingInventory(
            statistics: statistics, segmentBytes: options.geometry.segmentBytes, segments: groups,
            logs: logOrder.compactMap(inventory(of:)))
    }

    /// The wall estimate of the last reading that is held of a log; `nil` if there is none.
    package func lastTime(of log: LogID) -> UnixTime? { indexes[log]?.entries.last.map { UnixTime($0.latest) } }

    private func inventory(of log: LogID) -> RingInventory.Log? {
        guard let index = indexes[log] else { return nil }
        var times: ClosedRange<UnixTime>?
        for entry in index.entries {
            let earliest = UnixTime(entry.earliest)
            let latest = UnixTime(entry.latest)
            times = min(times?.lowerBound ?? earliest, earliest)...max(times?.upperBound ?? latest, latest)
        }
        return RingInventory.Log(
            log: log, isOwn: index.origin == .own, node: index.origin.node, isClosed: index.isClosed,
            readings: Int(index.ranges.readings), held: ranges(of: log), end: Offset(index.end), gaps: index.gaps,
            times: times)
    }
}

extension Segment.State {
    /// Name for status documents and the command line.
    fileprivate var word: String {
        switch self {
        case .blank: "blank"
        case .free: "free"
        case .open: "open"
        case .sealed: "sealed"
        case .leaving: "leaving"
        case .retired: "retired"
        case .setAside: "set-aside"
        }
    }
}
