// Pure: no async, no clock, no randomness, no I/O, no iteration over sets or dictionaries.
package import Environment
package import LogFormat
package import Model

/// One page of state that another gateway has published about a broker.
package struct BrokerPage: Hashable, Sendable {
    package let key: UInt64
    package let node: NodeID
    package let bytes: [UInt8]

    package init(key: UInt64, node: NodeID, bytes: [UInt8]) {
        self.key = key
        self.node = node
        self.bytes = bytes
    }
}

package enum SharedBrokerEvent: Sendable {
    /// The id of this gateway, the other members that are present, and their pages of all brokers in a stable order.
    /// For `twins` see ``SharedFeedEvent/twins(_:)``, and for `wasChallenged` ``SharedFeedEvent/challenged``.
    /// `canStore` is `false` while this gateway's ring is not writable.
    case cluster(
        own: NodeID, present: [NodeID], pages: [BrokerPage], twins: [[NodeID]] = [], wasChallenged: Bool = false,
        canStore: Bool = true)
    /// A message of another gateway. It is ignored if it concerns another broker.
    case message([UInt8], from: NodeID)
    /// Messages to that node may have been lost.
    case lost(NodeID)
    /// The configured and announced routes from now on.
    case routes([RouteID])
    /// The broker's name was resolved. The id must stay the same.
    case located(BrokerLocation)
    /// The session of the next connections.
    case client(BrokerClient)
    /// See ``SharedFeedEvent/linkUp(epoch:hasSession:)``.
    case linkUp(epoch: UInt64, hasSession: Bool)
    case linkDown
    /// The broker has no session under the client id that this gateway had before.
    case formerSessionLost
    /// The broker's plugin says that messages from this time on were dropped, or have ended with an earlier run.
    case queueLost(since: UnixTime)
    /// A batch was admitted, and will be committed next. `oldest` is `nil` if the clock is not trusted.
    case batch(oldest: UnixTime?, hasBacklog: Bool)
    /// The broker refuses the subscription of these routes, until it grants it or the connection ends.
    case refused([RouteID])
    case granted([RouteID])
    /// `false` if the link cannot read or verify the stamps that its peers may get.
    case canReadStamps(Bool)
    /// `true` if sinks recognize the copies of a message, as in a named site.
    case sinksMergeCopies(Bool)
    /// These are passed on, see ``SharedFeedEvent``.
    case durable(BatchID)
    case commitWindow(Duration)
    case stopping
    case tick
}

package enum SharedBrokerDirective: Sendable {
    /// Replace this gateway's pages under the key; none withdraws them.
    case publish(key: UInt64, pages: [[UInt8]])
    /// Messages to one node must stay in order.
    case send([UInt8], to: NodeID)
    /// See ``SharedFeedDirective/process(_:_:)``.
    case process(BatchID, [SharedMessage])
    /// Pass it to the ring.
    case save(StampUpdate)
    /// Log that the broker has lost the session.
    case sessionLost
}

/// A broker that other gateways of the cluster may read too. It finds those that do, under whichever name, and connects
/// its ``SharedFeed`` and its ``StampedFeed`` with theirs. Each message between them begins with the 8 bytes of the
/// recipient's key for the broker.
package struct SharedBroker: Sendable {
    package private(set) var location: BrokerLocation
    /// `false` for a gateway that processes all messages, whatever others do. It tells them nothing.
    package let isShared: Bool
    var feed: SharedFeed
    var stamped: StampedFeed
    var lossWatch: LossWatch
    /// That of the identity when the versions of peers were last compared; `nil` if the peers have changed since.
    var versionsRevision: UInt64?
    /// That of the feed when the owners of held messages were last checked.
    var ownersRevision: UInt64 = 0
    /// The gateways because of which stamps do not decide, ascending.
    var withoutStamps: [NodeID] = []
    private(set) var canReadStamps = true
    private(set) var wanted: [RouteID] = []
    private var refused: Set<RouteID> = []
    /// The last state of the cluster.
    private var present: [NodeID] = []
    private var pages: [BrokerPage] = []
    private var twins: [[NodeID]] = []
    /// The id under which each other gateway reads this broker, unless it has published no location.
    private var peerIDs: [NodeID: BrokerID] = [:]
    /// Gateways that have another broker under the same id.
    private var namesakes: Set<NodeID> = []
    private var entries: [NodeID: SharedFeedEntry] = [:]
    var comparison = MessageComparison()

    /// - Parameters:
    ///   - reporter: A random number that was never used before.
    ///   - saved: What the ring has of the broker's stamps.
    package init(
        location: BrokerLocation, node: NodeID, reporter: UInt64, isShared: Bool = true,
        saved: StampUpdate = StampUpdate(),
        settings: SharedFeedSettings = SharedFeedSettings()
    ) {
        self.location = location
        self.isShared = isShared
        feed = SharedFeed(node: node, reporter: reporter, settings: settings)
        stamped = StampedFeed(node: node, sender: reporter, saved: saved, sessionExpiry: settings.sessionExpiry)
        lossWatch = LossWatch(record: saved.losses ?? [])
    }

    package var id: BrokerID { location.id }

    /// The time of the next tick; `nil` if only an event can change anything.
    package var wake: MonotonicInstant? {
        feed.wake.orEarlier(comparison.wake).orEarlier(stamped.wake).orEarlier(lossWatch.wake)
    }

    package var stage: SharedFeedStatus.Stage { feed.stage }

    package var status: SharedFeedStatus {
        var status = feed.status
        status.waiting += stamped.held.count
        status.counts.add(stamped.counts)
        status.doubts = comparison.doubts(isOnOwnMachine: location.isOnOwnMachine)
        return status
    }

    /// See ``SharedFeed/owner(_:_:)``.
    package func owner(_ route: RouteID, _ topic: UInt64) -> NodeID? { feed.owner(route, topic) }

    /// The directives that withdraw everything that this gateway has published about the broker.
    package var withdrawal: [SharedBrokerDirective] {
        isShared ? [id.rawValue, id.routesKey, id.locationKey].map { .publish(key: $0, pages: []) } : []
    }

    /// Processes one event. The directives must be performed in order.
    package mutating func step(_ event: SharedBrokerEvent, now: MonotonicInstant) -> [SharedBrokerDirective] {
        var out: [SharedBrokerDirective] = []
        stamped.notice(now: now)
        var feedOut: [SharedBrokerDirective] = []
        for event in translate(event, now: now, &out) {
            tellStamped(event, now: now)
            guard isShared else {
                if case .durable(let batch) = event { feed.finish(batch, now: now) }
                continue
            }
            for directive in feed.step(event, now: now) {
                switch directive {
                case .announce(let entry):
                    feedOut.append(.publish(key: id.routesKey, pages: entry?.routePages ?? []))
                    feedOut.append(.publish(key: id.rawValue, pages: entry?.pages ?? []))
                case .frame(let bytes, let node):
                    feedOut.append(.send(Self.seal(bytes, key: (peerIDs[node] ?? id).rawValue), to: node))
                case .process(let batch, let messages):
                    feedOut.append(.process(batch, unprocessed(messages, of: batch, now: now)))
                }
            }
        }
        out += proceedWithStamps(now: now)
        var update = exchange(&stamped.stored.unsaved, with: StampUpdate())
        update.subscription = stamped.missing.takeUnsaved()
        update.routes = stamped.identity.unsaved.take()
        proceedWithLosses(now: now, &update)
        if !update.isEmpty { out.append(.save(update)) }
        // A peer must have the stamps of a batch before it learns that this gateway has handed over.
        for (bytes, node) in stamped.frames(now: now) {
            out.append(.send(Self.seal(bytes, key: (peerIDs[node] ?? id).stampsKey), to: node))
        }
        out += feedOut
        for (bytes, candidate) in comparison.dueSamples(now: now) {
            out.append(.send(Self.seal(bytes, key: candidate.location.id.locationKey), to: candidate.node))
        }
        return out
    }

    private mutating func translate(
        _ event: SharedBrokerEvent, now: MonotonicInstant, _ out: inout [SharedBrokerDirective]
    ) -> [SharedFeedEvent] {
        switch event {
        case .cluster(let own, let present, let pages, let twins, let wasChallenged, let canStore):
            if exchange(&self.present, with: present) != present { versionsRevision = nil }
            self.pages = pages
            self.twins = twins
            var events = findPeers(now: now) + [.members(own: own, present: present)]
            if !twins.isEmpty { events.append(.twins(twins)) }
            if wasChallenged { events.append(.challenged) }
            if canStore != feed.canStore { events.append(.canStore(canStore)) }
            return events
        case .message(let bytes, let node): return open(bytes, from: node, now: now)
        case .lost(let node): return [.lost(node)]
        case .routes(let routes):
            wanted = routes
            stamped.setRoutes(Set(routes.map(\.short)), now: now)
            return [readableRoutes] + findPeers(now: now)
        case .located(let new):
            location = new
            publishLocation(&out)
            return findPeers(now: now)
        case .sinksMergeCopies(let doesMerge):
            stamped.sinksMergeCopies = doesMerge
            return []
        case .canReadStamps(let can):
            if exchange(&canReadStamps, with: can) != can { publishLocation(&out) }
            if !can { stamped.missing.reset(now: now) }
            return []
        case .linkUp(let epoch, let hasSession):
            refused = []
            watchSession(hasSession: hasSession, newID: epoch, now: now, &out)
            return [readableRoutes, .linkUp(epoch: epoch, hasSession: hasSession)]
        case .linkDown:
            lossWatch.sessions.disconnected()
            return [.linkDown]
        case .client(let client):
            lossWatch.sessions.client = client
            return []
        case .formerSessionLost:
            lossWatch.sessions.formerSessionLost()
            return []
        case .queueLost(let time):
            lossWatch.queueLost(since: time)
            return []
        case .batch(let oldest, let hasBacklog):
            // Held messages may be older, and would be lost with the session.
            let held = stamped.held.first?.message.stamp?.time
            lossWatch.receivedBatch(oldest: oldest.map { min($0, held ?? $0) }, hasBacklog: hasBacklog, now: now)
            return []
        case .refused(let routes):
            refused.formUnion(routes)
            return [readableRoutes]
        case .granted(let routes):
            stamped.missing.granted(routes)
            guard !refused.isDisjoint(with: routes) else { return [] }
            refused.subtract(routes)
            return [readableRoutes]
        case .durable(let batch): return [.durable(batch)]
        case .commitWindow(let window): return [.commitWindow(window)]
        case .stopping: return [.stopping]
        case .tick: return [.tick]
        }
    }

    func publishLocation(_ out: inout [SharedBrokerDirective]) {
        var published = location
        published.stamps = canReadStamps ? .able : .unable
        published.session = lossWatch.sessions.id
        if isShared { out.append(.publish(key: id.locationKey, pages: [published.page])) }
    }

    private var readableRoutes: SharedFeedEvent { .routes(wanted.filter { !refused.contains($0) }) }

    // MARK: Messages

    static func seal(_ payload: [UInt8], key: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(8 + payload.count)
        bytes.append(fixed: key)
        return bytes + payload
    }

    private mutating func open(_ bytes: [UInt8], from node: NodeID, now: MonotonicInstant) -> [SharedFeedEvent] {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard let key = try? reader.fixed(UInt64.self) else { return [] }
        if key == id.locationKey { comparison.receive(Array(bytes[reader.position...]), from: node, now: now) }
        if key == id.stampsKey { stamped.receive(Array(bytes[reader.position...]), from: node, now: now) }
        return key == id.rawValue && !namesakes.contains(node)
            ? [.frame(Array(bytes[reader.position...]), from: node)] : []
    }

    // MARK: Peers

    /// Sorts the other gateways into those that read this broker and those that may. Returns the changed announcements.
    private mutating func findPeers(now: MonotonicInstant) -> [SharedFeedEvent] {
        let located = pages.compactMap { page in
            BrokerLocation(page: page.bytes, key: page.key).map { (node: page.node, location: $0) }
        }
        let matches = location.matches(among: located.map(\.location))
        let formerIDs = peerIDs
        peerIDs = [:]
        // A gateway may have two `[[broker]]` elements for one broker.
        for (node, other) in matches.map({ located[$0] }) where peerIDs[node] != id { peerIDs[node] = other.id }
        namesakes = Set(located.filter { $0.location.id == id && peerIDs[$0.node] == nil }.map(\.node))
        var events: [SharedFeedEvent] = []
        for node in Set(pages.map(\.node)).union(entries.keys).sorted() {
            let key = peerIDs[node] ?? id
            // A gateway may ask for reports before its location is known here. It has ignored the answers under the
            // wrong key.
            if key != id, key != formerIDs[node] { events.append(.lost(node)) }
            let isAnnounced = !namesakes.contains(node) && pages.contains { $0.node == node && $0.key == key.rawValue }
            // The earlier entry stays until all pages of the new one have arrived.
            let entry = isAnnounced ? entry(of: node, key) ?? entries[node] : nil
            if entry != entries[node] { events.append(.entry(entry, of: node)) }
            entries[node] = entry
        }
        let readers = matches.map { located[$0] }
        findStampedPeers(among: readers)
        lossWatch.sessions.setPeers(
            present.filter { entries[$0] != nil }.map { node in
                (node, readers.first { $0.node == node }?.location.session ?? 0)
            })
        if !events.isEmpty { versionsRevision = nil }
        findDoubts(among: located.filter { peerIDs[$0.node] == nil && present.contains($0.node) }, now: now)
        return events
    }

    /// A gateway without a location counts while it is away too, as it may store its whole backlog again without
    /// reports.
    private mutating func findStampedPeers(among readers: [(node: NodeID, location: BrokerLocation)]) {
        let abilities = Dictionary(readers.map { ($0.node, $0.location.stamps) }) { first, _ in first }
        let nodes = Set(abilities.keys).union(entries.keys).sorted()
        func ability(of node: NodeID) -> BrokerLocation.StampAbility { abilities[node] ?? .unknown }
        stamped.setPeers(nodes.filter { present.contains($0) && ability(of: $0) != .unknown })
        withoutStamps = nodes.filter { node in
            switch ability(of: node) {
            case .able: false
            case .unable: present.contains(node)
            case .unknown:
                present.contains(node) || !twins.contains { $0.contains(node) && $0.contains(where: present.contains) }
            }
        }
    }

    private mutating func findDoubts(among others: [(node: NodeID, location: BrokerLocation)], now: MonotonicInstant) {
        var candidates: [MessageComparison.Candidate] = []
        for (node, other) in others where !candidates.contains(where: { $0.node == node }) {
            guard let routes = entry(of: node, other.id)?.routes, wanted.contains(where: routes.contains)
            else { continue }
            candidates.append(MessageComparison.Candidate(node: node, location: other, routes: routes))
        }
        comparison.setCandidates(candidates, now: now)
    }

    private func entry(of node: NodeID, _ broker: BrokerID) -> SharedFeedEntry? {
        func list(_ key: UInt64) -> [[UInt8]] { pages.filter { $0.node == node && $0.key == key }.map(\.bytes) }
        return SharedFeedEntry(pages: list(broker.rawValue), routePages: list(broker.routesKey))
    }
}
