import Devices

/// The events of a history that decide which messages of the shared broker must be stored, and which may be stored
/// twice. All times are simulated nanoseconds.
struct SiteRecord {
    /// One connection of a gateway to the broker.
    struct Connection {
        let gateway: Int
        let start: Int64
        /// When the gateway had begun to process its share.
        var readsSince = Int64.max
        var end = Int64.max
    }

    private(set) var connections: [Connection] = []
    /// Times at which gateways could not reach each other, or one of them hung.
    private var disturbances: [ClosedRange<Int64>] = []
    /// Commits that lasted until their process ended, as with a full ring that rejects new readings.
    private var stuckCommits: [(gateway: Int, span: ClosedRange<Int64>)] = []
    /// When each gateway first failed to store.
    private(set) var firstUnwritableAt: [Int: Int64] = [:]
    private(set) var routeChanges: [(gateway: Int, removed: [TopicFilter], hasAdded: Bool, at: Int64)] = []
    private(set) var subscriptions: [(filters: [TopicFilter], at: Int64)] = []
    /// By message: the gateways that had a route for it, and when they received it.
    private(set) var receipts: [[(gateway: Int, at: Int64)]] = []
    /// By message: the broker keeps it for every gateway until that has acknowledged it.
    private(set) var isKept: [Bool] = []

    mutating func published(_ message: SiteMessage, isInAllSessions: Bool) {
        receipts.append([])
        isKept.append(isInAllSessions && message.qos > 0 && message.topic.hasPrefix(SiteFile.commonPrefix))
    }

    mutating func received(_ message: Int, by gateway: Int, at time: Int64) {
        receipts[message].append((gateway, time))
    }

    mutating func noteConnection(of gateway: Int, at time: Int64) {
        connections.append(Connection(gateway: gateway, start: time))
    }

    mutating func noteReading(of gateway: Int, at time: Int64) {
        guard let last = connections.lastIndex(where: { $0.gateway == gateway }) else { return }
        connections[last].readsSince = min(connections[last].readsSince, time)
    }

    /// The gateway has lost its connection, or its process has ended.
    mutating func noteLoss(of gateway: Int, at time: Int64) {
        guard let last = connections.lastIndex(where: { $0.gateway == gateway }) else { return }
        // A process may end while it still reports messages of a connection that it has lost.
        if connections[last].end != .max {
            return connections.append(Connection(gateway: gateway, start: time, end: time))
        }
        connections[last].end = time
    }

    mutating func noteUnwritableCard(of gateway: Int, at time: Int64) {
        firstUnwritableAt[gateway] = firstUnwritableAt[gateway] ?? time
    }

    mutating func noteDisturbance(_ span: ClosedRange<Int64>) { disturbances.append(span) }

    mutating func noteUnfinishedCommit(of gateway: Int, since start: Int64, longerThan limit: Int64) {
        let end = connections.first { $0.gateway == gateway && $0.end >= start }?.end ?? start
        guard end - start > limit, !wasStuck(gateway, at: start) else { return }
        stuckCommits.append((gateway, start...end))
        noteDisturbance(start...end)
    }

    func wasStuck(_ gateway: Int, at time: Int64) -> Bool {
        stuckCommits.contains { $0.gateway == gateway && $0.span.contains(time) }
    }

    mutating func noteRouteChange(of gateway: Int, removed: [TopicFilter], hasAdded: Bool, at time: Int64) {
        routeChanges.append((gateway, removed, hasAdded, time))
    }

    mutating func noteSubscription(_ filters: [TopicFilter], at time: Int64) {
        if !filters.isEmpty { subscriptions.append((filters, time)) }
    }

    func isDisturbed(in span: ClosedRange<Int64>) -> Bool { disturbances.contains(where: span.overlaps) }

    /// The number of connections that ended in this time, of one gateway or of all.
    func losses(of gateway: Int? = nil, in span: ClosedRange<Int64>) -> Int {
        connections.count { span.contains($0.end) && $0.gateway == gateway ?? $0.gateway }
    }

    /// The number of times that a gateway was away for a part of this time, and returned.
    func returns(in span: ClosedRange<Int64>) -> Int {
        connections.indices.count { index in
            let earlier = connections[..<index].last { $0.gateway == connections[index].gateway }
            return earlier.map { $0.end <= span.upperBound && connections[index].start >= span.lowerBound } ?? false
        }
    }

    func wasReading(_ gateway: Int, at time: Int64) -> Bool {
        connections.contains { $0.gateway == gateway && $0.readsSince <= time && time < $0.end }
    }

    func wasConnected(_ gateway: Int, throughout span: ClosedRange<Int64>) -> Bool {
        connections.contains { $0.gateway == gateway && $0.start <= span.lowerBound && span.upperBound < $0.end }
    }

    /// `true` if a gateway had been reading for `settling` before each loss of a connection in this time, and went on
    /// until its end without adding a route.
    func hasWitness(of span: ClosedRange<Int64>, settling: Int64) -> Bool {
        // An absence that reaches into the span may have begun long before it. It ends only when the gateway has caught
        // up, so it includes connections that ended before that.
        var start = span.lowerBound
        for gateway in Set(connections.map(\.gateway)).sorted() {
            let last = connections.last {
                $0.gateway == gateway && $0.readsSince <= min(span.lowerBound, $0.end) - settling
            }
            start = min(start, last?.end ?? 0)
        }
        return connections.contains { witness in
            witness.readsSince <= start - settling && span.upperBound < witness.end
                && !routeChanges.contains { change in
                    change.gateway == witness.gateway && change.hasAdded
                        && (start - SimulatedTime.second...span.upperBound).contains(change.at)
                }
        }
    }
}
