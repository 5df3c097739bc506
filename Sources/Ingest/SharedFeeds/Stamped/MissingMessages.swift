// Pure.
import Environment
import LogFormat
import Model

/// Counts the messages that a broker has numbered, but that neither this gateway has received nor a peer has stored.
///
/// | numbers | are counted |
/// |---|---|
/// | between two that have arrived | once the backlog is over, as live messages overtake it |
/// | between the last of an earlier process and the first of this one | if the subscriptions are the same |
/// | before the first that has arrived | only if the epoch began after the subscription |
/// | after the last that has arrived | with the topic's next message of the same epoch |
struct MissingMessages: Sendable {
    /// The numbers of one stream that have yet to be checked.
    private struct Span: Sendable {
        var start: UInt64
        /// ``end`` at the last count. Lower numbers have had the time to arrive.
        var settledEnd: UInt64
        var end: UInt64
        /// `false` while ``start`` is merely the lowest number so far.
        var isStartKnown: Bool
        /// For a stream of the last process, the lowest number that this one has received.
        var lowest = UInt64.max
    }

    /// The stamp of a live message at whose time all routes were subscribed to.
    private struct Subscription: Sendable {
        /// Of the routes.
        let fingerprint: UInt64
        let run: UInt64
        let uptime: UInt64
        let time: UnixTime
        var hasHadPeers = false

        var record: [UInt8] {
            var record: [UInt8] = []
            record.append(fixed: fingerprint)
            record.append(fixed: run)
            record.append(varint: uptime)
            record.append(signed: time.rawValue)
            return record + [hasHadPeers ? 1 : 0]
        }
    }

    private struct Epoch: Hashable {
        let run: UInt64
        let birth: UInt64
    }

    private static let interval = Duration.seconds(5)
    /// A route whose topics the session has already is never granted.
    private static let subscriptionTime = Duration.seconds(30)
    /// With so many gaps, a stream is counted although the backlog never ends.
    private static let gapLimit = 1024

    private(set) var total: UInt64 = 0
    private(set) var nextCount: MonotonicInstant?
    /// The record for ``StampUpdate/subscription``, if it has changed.
    var unsaved: [UInt8]?

    private var spans: [StampStream: Span] = [:]
    private var subscription: Subscription?
    /// `nil` before the first.
    private var routes: Set<RouteID>?
    private var ungranted: Set<RouteID> = []
    /// Just added. The session may still have messages from an earlier subscription to them, which a gap follows.
    private var newRoutes: Set<UInt32> = []
    private var subscribedAt: MonotonicInstant?
    private var backlogAt: MonotonicInstant?
    private var isConnected = false
    /// The last process may have acknowledged messages of peers, and ended before it had saved their stamps.
    private var mayLackStamps = false

    init(saved: StampUpdate) {
        guard let record = saved.subscription else { return }
        var reader = ByteReader(record, 0..<record.count)
        guard let fingerprint = try? reader.fixed(UInt64.self), let run = try? reader.fixed(UInt64.self),
            let uptime = try? reader.varint(), let time = try? UnixTime(reader.signed()),
            let flags = try? reader.byte()
        else { return }
        subscription = Subscription(
            fingerprint: fingerprint, run: run, uptime: uptime, time: time, hasHadPeers: flags & 1 != 0)
        mayLackStamps = flags & 1 != 0
        for (stream, part) in saved.merged.parts where part.hour >= StampSet.hour(of: time) {
            let end = part.numbers.end.rawValue
            spans[stream] = Span(start: end, settledEnd: end, end: end, isStartKnown: true)
        }
    }

    // MARK: Subscriptions

    private var fingerprint: UInt64 { (routes ?? []).reduce(0) { $0 &+ $1.rawValue } }

    mutating func setRoutes(_ new: [RouteID], now: MonotonicInstant) {
        let old = exchange(&routes, with: Set(new))
        guard let old else {
            if subscription?.fingerprint != fingerprint { reset(now: now) }
            return
        }
        guard old != routes else { return }
        let kept = Set(old.intersection(new).map { StampStream.route(of: $0.rawValue) })
        spans = spans.filter { kept.contains($0.key.route) }
        let added = Set(new).subtracting(old)
        newRoutes = newRoutes.intersection(kept).union(added.map { StampStream.route(of: $0.rawValue) })
        awaitGrants(of: added, now: now)
    }

    mutating func granted(_ routes: [RouteID]) { ungranted.subtract(routes) }

    mutating func connected(hasSession: Bool, now: MonotonicInstant) {
        isConnected = true
        backlogAt = now
        if !hasSession { reset(now: now) } else if !ungranted.isEmpty { awaitGrants(of: [], now: now) }
        nextCount = nextCount ?? now.advanced(by: Self.interval)
    }

    mutating func disconnected() { isConnected = false }

    /// Messages so far may be from before the subscriptions, or be stored without their stamps.
    mutating func reset(now: MonotonicInstant) {
        spans = [:]
        awaitGrants(of: routes ?? [], now: now)
    }

    private mutating func awaitGrants(of added: Set<RouteID>, now: MonotonicInstant) {
        ungranted.formUnion(added)
        subscribedAt = now.advanced(by: Self.subscriptionTime)
        if subscription.take() != nil { unsaved = [] }
    }

    mutating func forget(_ streams: [StampStream]) {
        for stream in streams { spans[stream] = nil }
    }

    // MARK: Messages

    mutating func received(_ stamp: BrokerStamp, _ mark: StampMark, isQueued: Bool, now: MonotonicInstant) {
        if isQueued { backlogAt = now }
        if nextCount == nil { nextCount = now.advanced(by: Self.interval) }
        if !newRoutes.isEmpty, !isQueued, subscribedAt.map({ $0 <= now }) ?? true { newRoutes = [] }
        guard !newRoutes.contains(mark.stream.route) else { return }
        if let index = spans.index(forKey: mark.stream) {
            spans.values[index].end = max(spans.values[index].end, mark.number + 1)
            spans.values[index].lowest = min(spans.values[index].lowest, mark.number)
            if !spans.values[index].isStartKnown {
                spans.values[index].start = min(spans.values[index].start, mark.number)
            }
        } else {
            let isWhole = beganAfterSubscription(stamp)
            spans[mark.stream] = Span(
                start: isWhole ? 1 : mark.number, settledEnd: 0, end: mark.number + 1, isStartKnown: isWhole, lowest: 0)
        }
        guard subscription == nil, newRoutes.isEmpty, !isQueued,
            ungranted.isEmpty || subscribedAt.map({ $0 <= now }) ?? true
        else {
            return
        }
        ungranted = []
        subscription = Subscription(
            fingerprint: fingerprint, run: stamp.run, uptime: UInt64(stamp.uptime), time: stamp.time)
        unsaved = subscription?.record
    }

    /// All present peers have sent their sets.
    mutating func heardFromPeers() {
        mayLackStamps = false
        guard subscription?.hasHadPeers == false else { return }
        subscription?.hasHadPeers = true
        unsaved = subscription?.record
    }

    private func beganAfterSubscription(_ stamp: BrokerStamp) -> Bool {
        guard let subscription else { return false }
        return stamp.run == subscription.run ? stamp.birth / 1000 > subscription.uptime : stamp.time > subscription.time
    }

    // MARK: Counting

    func isCountDue(now: MonotonicInstant) -> Bool { nextCount.map { $0 <= now } ?? false }

    mutating func postponeCount(now: MonotonicInstant) { nextCount = now.advanced(by: Self.interval) }

    /// Counts the settled numbers that are in none of the sets, and returns their streams.
    ///
    /// - Parameter sets: The first is that of the stored messages.
    mutating func count(in sets: [StampSet], now: MonotonicInstant) -> [StampStream] {
        let isCaughtUp = isConnected && backlogAt.map { $0.duration(to: now) >= Self.interval } ?? true
        var gaps: [Epoch: OffsetRanges] = [:]
        var counted: [StampStream] = []
        nextCount = nil
        for (stream, var span) in spans.filter({ $0.value.start < $0.value.end }) {
            if isConnected { postponeCount(now: now) }
            guard isCaughtUp || sets[0][stream].ranges.count > Self.gapLimit else { continue }
            if mayLackStamps { span.start = max(span.start, span.lowest) }
            if span.start < span.settledEnd {
                let numbers = sets.reduce(OffsetRanges(Offset(span.start)..<Offset(span.settledEnd))) {
                    $0.subtracting($1[stream])
                }
                // A message may be missing on several routes.
                if !numbers.isEmpty {
                    gaps[Epoch(run: stream.run, birth: stream.birth), default: OffsetRanges()].formUnion(numbers)
                }
                counted.append(stream)
                span.start = span.settledEnd
                span.isStartKnown = true
            }
            span.settledEnd = span.end
            spans[stream] = span
        }
        total += gaps.values.reduce(0) { $0 + $1.readings }
        return counted
    }
}
