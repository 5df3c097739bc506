package import Environment
import LogFormat
package import Model
package import RingLog

// Pure: no clock, randomness, I/O or unordered iteration of its own.

/// One query over the cluster. It merges the readings of this gateway's disk with those of peers, page by page and in
/// order of time, so that no gateway holds the complete answer.
///
/// Readings that are not here are requested from peers that claim to hold them. If one fails, the next continues from
/// the place that was reached. Readings that no peer delivers are listed in ``missing``.
///
/// The owner performs the directives, passes in the answers and then a tick, and calls ``nextReadings(_:)`` whenever it
/// can use readings. It may wait in between, as long as its client needs: deadlines run only while the query has no
/// readings to return.
package struct ClusterQuery: Sendable {
    let wish: QueryWish
    /// The readings that peers hold, as of the beginning of the query.
    let elsewhere: [RemoteRanges]
    var sources: [QuerySource] = []
    /// Peers that are not asked any more, in the order in which they failed.
    var failed: [(node: NodeID, reason: Missing.Reason)] = []
    /// Peers that hold less of a log than they claimed. They are not asked for this log any more.
    var lacking: [LogName: [NodeID]] = [:]
    package internal(set) var missing: [Missing] = []
    package internal(set) var counts = AskedCounts()
    /// Readings of one question.
    let pageReadings: Int
    private var own = OwnSource()
    package let ownScope: LocalScope

    /// - Parameters:
    ///   - elsewhere: Readings to request from peers, ascending by log. All others are read here.
    ///   - limit: Readings of the complete answer.
    package init(_ wish: QueryWish, elsewhere: [RemoteRanges], limit: Int = .max) {
        self.wish = wish
        self.elsewhere = elsewhere
        var assigned = Assignment(elsewhere: elsewhere)
        for lacking in elsewhere {
            let all = lacking.holders.reduce(into: OffsetRanges()) { $0.formUnion($1.ranges) }
            assigned.assign(all, of: lacking.log)
        }
        let sources = assigned.sources(after: nil, since: nil)
        self.sources = Array(sources.prefix(QueryLimits.sources))
        missing = assigned.missing
        let share = QueryLimits.heldReadings / max(self.sources.count, 1)
        pageReadings = min(max(share, QueryLimits.leastPageReadings), QueryLimits.pageReadings, limit)
        var scopes: [LogID: OffsetRanges] = [:]
        for part in self.sources.flatMap(\.parts) {
            scopes[part.name.log, default: OffsetRanges()].formUnion(part.ranges)
        }
        ownScope = LocalScope(others: scopes.mapValues(\.ranges))
        for source in sources.dropFirst(QueryLimits.sources) { dropSource(source) }
    }

    /// Handles one event. The directives are to be performed in order.
    package mutating func step(
        _ event: ClusterQueryEvent, now: MonotonicInstant, using random: inout some RandomNumberGenerator
    ) -> [ClusterQueryDirective] {
        switch event {
        case .own(let readings, let isLast): own.load(readings, isLast: isLast)
        // Answers are processed before deadlines, even if they waited here for long.
        case .news(.answer(_, let bytes, let peer)): receive(bytes, from: peer, now: now)
        case .news(.lost(let peer)): removePeer(peer)
        case .tick: expire(now)
        }
        var directives: [ClusterQueryDirective] = []
        if own.wantsMore { directives.append(.readOwn) }
        ask(now, &directives, &random)
        return directives
    }

    /// `true` once all available readings have been returned.
    package var isDone: Bool { own.isOver && sources.isEmpty }

    /// The questions that wait for an answer.
    package var openQuestions: [QuestionID] {
        sources.compactMap { if case .asked(let id, _) = $0.state { id } else { nil } }
    }

    /// When the next ``ClusterQueryEvent/tick`` is needed; `nil` while the query waits for this gateway's disk only.
    package var wake: MonotonicInstant? {
        sources.reduce(nil) { earliest, source in
            guard source.isEmpty else { return earliest }
            return earliest.orEarlier(source.deadline).orEarlier(source.since?.advanced(by: QueryLimits.waiting))
        }
    }

    // MARK: Readings

    /// The next readings in order, at most `most`. Empty while an answer is missing that may contain earlier ones.
    package mutating func nextReadings(_ most: Int) -> [QueryReading] {
        var told: [QueryReading] = []
        while told.count < most, !own.isBlank, sources.allSatisfy({ !$0.isEmpty }) {
            guard let (first, limit) = heads() else { break }
            // Continues while this source has the first reading of all.
            while told.count < most, let head = head(of: first), limit.map({ !comes($0, before: head) }) ?? true {
                told.append(pop(first))
            }
            if let first, sources[first].isEmpty { sources[first].drain() }
            sources.removeAll { $0.isEmpty && $0.isLast }
        }
        return told
    }

    /// The source with the first reading (`nil` for this gateway's disk), and the place of the next reading of another
    /// source.
    private func heads() -> (first: Int?, limit: QueryPlace?)? {
        var best: (index: Int?, place: QueryPlace)?
        var second: QueryPlace?
        if let place = own.head { best = (nil, place) }
        for index in sources.indices {
            guard let place = sources[index].head else { continue }
            if let leader = best, !comes(place, before: leader.place) {
                if second.map({ comes(place, before: $0) }) ?? true { second = place }
            } else {
                second = best?.place
                best = (index, place)
            }
        }
        return best.map { ($0.index, second) }
    }

    private func comes(_ place: QueryPlace, before other: QueryPlace) -> Bool {
        place.precedes(before: other, newestFirst: wish.newestFirst)
    }

    private func head(of source: Int?) -> QueryPlace? { source.map { sources[$0].head } ?? own.head }

    private mutating func pop(_ source: Int?) -> QueryReading {
        guard let source else { return QueryReading(reading: own.pop(), name: nil, clock: nil) }
        return sources[source].pop()
    }
}

package enum ClusterQueryEvent: Sendable {
    /// Answers ``ClusterQueryDirective/readOwn`` with the next readings of this disk, in order.
    case own([TimedReading], isLast: Bool)
    case news(QueryNews)
    case tick
}

package enum ClusterQueryDirective: Sendable {
    /// Read the next page from this gateway's disk, within ``ClusterQuery/ownScope``.
    case readOwn
    case send([UInt8], to: NodeID)
}

/// The readings that a query reads here: all but those that it requests from peers, even if copies of these arrive
/// meanwhile.
package struct LocalScope: Sendable {
    let others: [LogID: [Range<Offset>]]

    package subscript(_ log: LogID) -> LogScope { others[log].map { .except($0) } ?? .all }
}

/// A reading in the answer of a query.
package struct QueryReading: Hashable, Sendable {
    package let reading: TimedReading
    /// The log of a reading from a peer; `nil` for one from this disk.
    package let name: LogName?
    /// The clock that gives the time of a reading from a peer; `nil` for one from this disk.
    package let clock: PageClock?
}

/// The clock of the peer that sent a page, shared by all of its readings.
package final class PageClock: Sendable, Hashable {
    package let table: ClockTable

    init(_ anchors: [ClockAnchor]) {
        table = ClockTable(anchors)
    }

    package static func == (left: PageClock, right: PageClock) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// The current page of this gateway's disk.
private struct OwnSource: Sendable {
    private var page: [TimedReading] = []
    private var next = 0
    private var isLast = false
    private var isAsked = false

    /// `true` while no reading can be returned before the next page.
    var isBlank: Bool { next == page.count && !isLast }
    var isOver: Bool { next == page.count && isLast }
    var head: QueryPlace? { next < page.count ? page[next].place : nil }

    var wantsMore: Bool {
        mutating get {
            guard isBlank, !isAsked else { return false }
            isAsked = true
            return true
        }
    }

    mutating func load(_ readings: [TimedReading], isLast: Bool) {
        page = readings
        next = 0
        self.isLast = isLast
        isAsked = false
    }

    mutating func pop() -> TimedReading {
        defer { next += 1 }
        return page[next]
    }
}
