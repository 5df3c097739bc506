// Pure.
import LogFormat
import Model

/// Recognizes a stamped message through edits of the configuration.
///
/// A stamp is recorded for each route, as two devices may read one topic, even on different gateways. A record on
/// another route counts in two cases:
///
/// | the message's route | example |
/// |---|---|
/// | has replaced the other one, or was replaced by it, on any gateway | a device has got another `id` or `topic` |
/// | was added after the message was published | a second device reads the topic |
struct MessageIdentity: Sendable {
    /// The routes that were added last, during the present connection or before it.
    private struct Addition: Sendable {
        var routes: Set<UInt32> = []
        /// The first message that was published afterwards; `nil` until it has arrived.
        var firstLive: BrokerStamp?
    }

    /// A cluster is smaller.
    private static let peerLimit = 256

    private(set) var history: RouteHistory
    /// Also of peers that have gone, as their stamps stay. The last one was received last.
    private var peerHistories: [(node: NodeID, history: RouteHistory)] = []
    /// The routes on which each epoch has been seen, here or by a peer, ascending.
    private var routes: [StampEpoch: [UInt32]] = [:]
    private var addition = Addition()
    /// The last process has saved no history, and an edit may have come with the upgrade.
    private var lacksFormerRoutes = false
    /// Increases when a history changes.
    private(set) var revision: UInt64 = 0
    /// The pages for ``StampUpdate/routes``, if they have changed.
    var unsaved: [[UInt8]]?

    init(saved: StampUpdate) {
        history = (try? RouteHistory(pages: saved.routes ?? [])) ?? RouteHistory()
        note(saved.merged)
    }

    // MARK: Edits

    /// Call it before the first ``setRoutes(_:)``. Completes the routes of the last process.
    mutating func resume(with configured: Set<UInt32>) {
        guard history.mayLackRoutes else { return }
        lacksFormerRoutes = !routes.isEmpty
        history.assume(routes.isEmpty ? configured : configured.intersection(routes.values.joined()))
        unsaved = history.pages
    }

    /// Returns `true` if peers must learn of the edit.
    mutating func setRoutes(_ configured: Set<UInt32>) -> Bool {
        guard configured != history.current else { return false }
        let lineages = history.lineages
        let added = history.update(to: configured)
        if !added.isEmpty {
            addition = Addition(routes: addition.firstLive == nil ? added.union(addition.routes) : added)
        }
        unsaved = history.pages
        revision += 1
        return history.lineages != lineages
    }

    mutating func setHistory(_ history: RouteHistory, of node: NodeID) {
        peerHistories = peerHistories.filter { $0.node != node }.suffix(Self.peerLimit - 1) + [(node, history)]
        revision += 1
    }

    func hasVersions(_ route: UInt32) -> Bool {
        history.hasLineage(route) || peerHistories.contains { $0.history.hasLineage(route) }
    }

    /// `true` if one route has replaced the other. In doubt a message is stored on both.
    func areVersions(_ one: UInt32, _ other: UInt32) -> Bool {
        let relations = [history.relation(one, other)] + peerHistories.map { $0.history.relation(one, other) }
        return relations.contains(.replaced) && !relations.contains(.configuredTogether)
    }

    // MARK: Streams

    mutating func note(_ stream: StampStream) {
        let known = routes[stream.epoch] ?? []
        if !known.contains(stream.route) { routes[stream.epoch] = (known + [stream.route]).sorted() }
    }

    mutating func note(_ set: StampSet) {
        let unknown = set.parts.keys.filter { routes[$0.epoch]?.contains($0.route) != true }
        for stream in unknown.sorted() { note(stream) }
    }

    mutating func forget(_ streams: [StampStream]) {
        for stream in streams {
            routes[stream.epoch]?.removeAll { $0 == stream.route }
            if routes[stream.epoch]?.isEmpty == true { routes[stream.epoch] = nil }
        }
    }

    /// The same messages on the other versions of the route. Usually there are none.
    func aliases(of stream: StampStream) -> [StampStream] {
        guard hasVersions(stream.route) else { return [] }
        return siblings(of: stream).filter { areVersions($0.route, stream.route) }
    }

    private func siblings(of stream: StampStream) -> [StampStream] {
        (routes[stream.epoch] ?? []).filter { $0 != stream.route }.map {
            StampStream(run: stream.run, route: $0, birth: stream.birth)
        }
    }

    // MARK: Messages

    /// `true` if the set has the message on any version of its route.
    func finds(_ mark: StampMark, in set: StampSet) -> Bool {
        guard !set.isEmpty else { return false }
        return set.contains(mark) || aliases(of: mark.stream).contains { set[$0].contains(Offset(mark.number)) }
    }

    /// The part of `marks` that the set has on any version of their routes.
    func part(of marks: StampSet, in set: StampSet) -> StampSet {
        marks.mapNumbers { stream, numbers in
            numbers.intersection(aliases(of: stream).reduce(set[stream]) { $0.union(set[$1]) })
        }
    }

    /// A message has arrived that was published just now.
    mutating func receivedLive(_ stamp: BrokerStamp) {
        if addition.firstLive == nil { addition.firstLive = stamp }
    }

    /// The next backlog may be younger than the added routes.
    mutating func disconnected() { addition = Addition() }

    /// `true` if the message was stored before its route was added.
    func predatesRoute(_ mark: StampMark, _ stamp: BrokerStamp, stored: StampSet) -> Bool {
        guard addition.routes.contains(mark.stream.route) else { return false }
        if let live = addition.firstLive, stamp.run == live.run, stamp.uptime >= live.uptime { return false }
        // Another gateway has added the route earlier.
        if let first = stored[mark.stream].lowest, first.rawValue <= mark.number { return false }
        // A replaced route has read the topic before, and a route of a peer may be another device.
        guard aliases(of: mark.stream).isEmpty else { return false }
        return siblings(of: mark.stream).contains { sibling in
            let isOwn = lacksFormerRoutes || history.relation(sibling.route, mark.stream.route) == .configuredTogether
            return isOwn && stored[sibling].contains(Offset(mark.number))
        }
    }
}
