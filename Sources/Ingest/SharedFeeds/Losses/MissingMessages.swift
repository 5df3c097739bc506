// Pure.
import Environment
import LogFormat
import Model

/// Counts the messages that a broker has numbered, but that neither this gateway has received nor a peer has stored.
///
/// | numbers | are counted |
/// |---|---|
/// | between two that have arrived | once the backlog is over, as live messages overtake it |
/// | between two connections or processes | also if the session was lost, or the route replaced |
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

    private static let interval = Duration.seconds(5)
    /// A route whose topics the session has already is never granted.
    private static let subscriptionTime = Duration.seconds(30)
    /// With so many gaps, a stream is counted although the backlog never ends.
    private static let gapLimit = 1024

    /// Missing messages that the caller has yet to report.
    var found: UInt64 = 0
    private(set) var nextCount: MonotonicInstant?

    private var record: Record
    private var isUnsaved = false
    private var spans: [StampStream: Span] = [:]
    private var routes: Set<UInt32> = []
    private var ungranted: Set<UInt32> = []
    private var subscribedAt: MonotonicInstant?
    private var backlogAt: MonotonicInstant?
    private var isConnected = false
    /// The last process may have acknowledged messages of peers, and ended before it had saved their stamps.
    private var mayLackStamps: Bool

    init(saved: StampUpdate) {
        record = (try? Record(saved.subscription ?? [])) ?? Record()
        mayLackStamps = record.hasHadPeers
        guard let since = record.countedSince else { return }
        for (stream, part) in saved.merged.parts
        where part.hour >= StampSet.hour(of: since) && record.newRoutes[stream.route] != .addition {
            let end = part.numbers.end.rawValue
            spans[stream] = Span(start: end, settledEnd: end, end: end, isStartKnown: true)
        }
    }

    /// The record for ``StampUpdate/subscription``, if it has changed.
    mutating func takeUnsaved() -> [UInt8]? { exchange(&isUnsaved, with: false) ? record.bytes : nil }

    // MARK: Subscriptions

    /// Call it first, with the history of the last process.
    mutating func resume(_ history: RouteHistory, now: MonotonicInstant) {
        routes = history.current
        spans = spans.filter { routes.contains($0.key.route) || history.isReplaced($0.key.route) }
        awaitGrants(of: record.subscription == nil ? routes : Set(record.newRoutes.keys), now: now)
    }

    mutating func setRoutes(_ new: Set<UInt32>, now: MonotonicInstant) {
        let old = exchange(&routes, with: new)
        guard old != new else { return }
        let added = new.subtracting(old)
        let removed = old.subtracting(new)
        // The spans of a replaced route stay for its successor, but not beyond a later edit: no route may have read
        // their topics in between.
        if record.newRoutes.isEmpty { spans = spans.filter { old.contains($0.key.route) } }
        if added.isEmpty || removed.isEmpty {
            spans = spans.filter { !added.contains($0.key.route) && !removed.contains($0.key.route) }
        }
        record.newRoutes = record.newRoutes.filter { new.contains($0.key) }
        let kind: NewRoute = removed.isEmpty ? .addition : .replacement
        for route in added.sorted() { record.newRoutes[route] = kind }
        if record.countedSince != nil { isUnsaved = true }
        awaitGrants(of: added, now: now)
    }

    mutating func granted(_ routes: [RouteID]) { ungranted.subtract(routes.map(\.short)) }

    mutating func connected(now: MonotonicInstant) {
        isConnected = true
        backlogAt = now
        if !ungranted.isEmpty { awaitGrants(of: [], now: now) }
        nextCount = nextCount ?? now.advanced(by: Self.interval)
    }

    mutating func disconnected() { isConnected = false }

    /// Messages so far may be from before the subscriptions, or be stored without their stamps.
    mutating func reset(now: MonotonicInstant) {
        spans = [:]
        if record.countedSince != nil || !record.gaps.isEmpty { isUnsaved = true }
        record.subscription = nil
        record.firstMessageTime = nil
        record.gaps = StampSet()
        awaitGrants(of: routes, now: now)
    }

    private mutating func awaitGrants(of added: Set<UInt32>, now: MonotonicInstant) {
        ungranted.formUnion(added)
        subscribedAt = now.advanced(by: Self.subscriptionTime)
    }

    mutating func forget(_ streams: [StampStream]) {
        for stream in streams { spans[stream] = nil }
    }

    // MARK: Messages

    mutating func received(
        _ stamp: BrokerStamp, _ mark: StampMark, isQueued: Bool, _ identity: MessageIdentity, now: MonotonicInstant
    ) {
        if isQueued { backlogAt = now }
        if nextCount == nil { nextCount = now.advanced(by: Self.interval) }
        if !isQueued { confirmSubscription(by: stamp, now: now) }
        if record.countedSince == nil {
            record.firstMessageTime = stamp.time
            isUnsaved = true
        }
        if var span = spans[mark.stream] ?? beginSpan(stamp, mark, isQueued: isQueued, identity) {
            let isOwnGap = !mayLackStamps || span.lowest < mark.number
            if mark.number > span.end, isOwnGap { saveGap(span.end..<mark.number, of: mark.stream) }
            span.end = max(span.end, mark.number + 1)
            span.lowest = min(span.lowest, mark.number)
            if !span.isStartKnown { span.start = min(span.start, mark.number) }
            spans[mark.stream] = span
        }
    }

    private mutating func beginSpan(
        _ stamp: BrokerStamp, _ mark: StampMark, isQueued: Bool, _ identity: MessageIdentity
    ) -> Span? {
        let novelty = record.newRoutes[mark.stream.route]
        guard novelty != .addition, routes.contains(mark.stream.route) else { return nil }
        let former = identity.aliases(of: mark.stream).max { spans[$0]?.end ?? 0 < spans[$1]?.end ?? 0 }
        if let former, let span = spans.removeValue(forKey: former) { return span }
        let isWhole = novelty == nil && beganAfterSubscription(stamp, isQueued: isQueued)
        let start = isWhole ? 1 : mark.number
        return Span(start: start, settledEnd: 0, end: start, isStartKnown: isWhole, lowest: 0)
    }

    /// The process may end before it has counted the gap. One for each of some streams is enough to show the loss.
    private mutating func saveGap(_ numbers: Range<UInt64>, of stream: StampStream) {
        guard record.gaps.parts.count < Record.gapLimit, record.gaps.parts[stream] == nil else { return }
        record.gaps.insert(numbers, of: stream)
        isUnsaved = true
    }

    private mutating func confirmSubscription(by stamp: BrokerStamp, now: MonotonicInstant) {
        if subscribedAt.map({ $0 <= now }) ?? true {
            guard record.subscription == nil || !record.newRoutes.isEmpty else { return }
            ungranted = []
            record.newRoutes = [:]
        } else {
            guard record.subscription == nil, ungranted.isDisjoint(with: routes) else { return }
        }
        record.subscription = Subscription(run: stamp.run, uptime: UInt64(stamp.uptime), time: stamp.time)
        isUnsaved = true
    }

    /// All present peers have sent their sets.
    mutating func heardFromPeers() {
        mayLackStamps = false
        if !exchange(&record.hasHadPeers, with: true) { isUnsaved = true }
    }

    private func beganAfterSubscription(_ stamp: BrokerStamp, isQueued: Bool) -> Bool {
        guard let subscription = record.subscription else { return false }
        guard stamp.run != subscription.run else { return stamp.birth / 1000 > subscription.uptime }
        // The clock of a board that has just booted may be behind.
        return !isQueued || stamp.time > subscription.time
    }

    // MARK: Counting

    func isCountDue(now: MonotonicInstant) -> Bool { nextCount.map { $0 <= now } ?? false }

    mutating func postponeCount(now: MonotonicInstant) { nextCount = now.advanced(by: Self.interval) }

    /// Counts the settled numbers that are in none of the sets, and returns their streams.
    ///
    /// - Parameter sets: The first is that of the stored messages.
    mutating func count(in sets: [StampSet], _ identity: MessageIdentity, now: MonotonicInstant) -> [StampStream] {
        let isCaughtUp = isConnected && backlogAt.map { $0.duration(to: now) >= Self.interval } ?? true
        var settled = StampSet()
        nextCount = nil
        for (stream, var span) in spans.filter({ $0.value.start < $0.value.end }) {
            if isConnected { postponeCount(now: now) }
            guard isCaughtUp || sets[0][stream].ranges.count > Self.gapLimit else { continue }
            if mayLackStamps { span.start = max(span.start, span.lowest) }
            if span.start < span.settledEnd {
                settled.insert(span.start..<span.settledEnd, of: stream)
                span.start = span.settledEnd
                span.isStartKnown = true
            }
            span.settledEnd = span.end
            spans[stream] = span
        }
        settled.formUnion(takeSavedGaps(settled: settled, isCaughtUp: isCaughtUp, identity))
        if isConnected, !record.gaps.isEmpty, !isCaughtUp { postponeCount(now: now) }
        let gaps = sets.reduce(settled) { $0.subtracting(identity.part(of: $0, in: $1)) }
        // A message may be missing on several routes.
        let byEpoch = Dictionary(gaps.parts.map { ($0.key.epoch, $0.value.numbers) }) { $0.union($1) }
        found += byEpoch.values.reduce(0) { $0 + $1.readings }
        return settled.parts.keys.sorted()
    }

    /// Removes the saved gaps that no span will count any more. That includes those of the last process.
    private mutating func takeSavedGaps(settled: StampSet, isCaughtUp: Bool, _ identity: MessageIdentity) -> StampSet {
        let due = record.gaps.mapNumbers { stream, numbers in
            guard isCaughtUp || settled.parts[stream] != nil else { return OffsetRanges() }
            let start = ([stream] + identity.aliases(of: stream)).compactMap { spans[$0]?.start }.min()
            return start.map { numbers.intersection(.zero..<Offset($0)) } ?? numbers
        }
        record.gaps = record.gaps.subtracting(due)
        if !due.isEmpty { isUnsaved = true }
        return due
    }
}
