import Environment
import Model

/// Gives each duty to one of the gateways that hear each other. Pure. There is no quorum: each part of a partition has
/// a holder, and the last survivor holds everything.
///
/// A peer is *present* while the membership has it and its reports arrive. A gateway is *able* unless its last attempts
/// have failed. Of two gateways the able one is *fitter*, and otherwise that with the smaller ``Handicap``.
///
/// | this gateway | condition | result |
/// |---|---|---|
/// | has just started | not all peers have reported | takes nothing, for 5 s at most |
/// | does not hold | a present peer holds | nothing, so a duty stays where it is |
/// | does not hold | it ranks r below the first candidate, and nobody has held for 3·r s | takes it |
/// | holds | a present peer is fitter | gives it up |
/// | holds | an equally fit peer holds too, with a higher term or rank | gives it up |
/// | holds | it is cut off from its network | has the term 0, so that it yields to those that did the work meanwhile |
/// | either | the duty has a leader, whose holder offers it | holds it while it holds the leader; failures at it count for the leader too |
///
/// Candidates are the fittest of the gateways that offer the duty. They rank by rendezvous hash.
package struct DutyMachine: Sendable {
    package enum Event: Sendable {
        /// The duties that this gateway is configured for. They replace the earlier ones. A gateway that stops offers
        /// none.
        case offer([Duty])
        /// `true` while the gateway runs in a site. It then reports even without a duty, as its readings concern the
        /// rules of others.
        case inSite(Bool)
        case peers(alive: [String], known: [String])
        case message([UInt8], from: String)
        /// An attempt of the holder has reached the device, broker or receiver, or has not.
        case attempt(DutyID, hasReached: Bool)
        case address(AddressState)
        /// What this gateway lacks at present. Repeat it about once a second.
        case handicap(Handicap)
        /// `true` while no peer, sensor or device answers this gateway.
        case cutOff(Bool)
        /// Send it at ``DutyMachine/nextTick``.
        case tick
    }

    package enum Directive: Sendable {
        case send([UInt8], to: String)
        case begin(Duty)
        case end(Duty)
    }

    package static let reportInterval = Duration.seconds(1)
    /// Between two ticks while a duty is changing hands.
    private static let handOverTick = Duration.milliseconds(250)
    /// Two reports may be lost. The membership takes longer, as a false death costs copies, and a false takeover only
    /// some work that is done twice.
    package static let peerTimeout = Duration.milliseconds(3500)
    private static let learningTime = Duration.seconds(5)
    /// Peers get a new site file within this time, and then rank the same candidates.
    private static let newDutyWait = Duration.seconds(1)
    /// The first candidate may never start, as when it crashes again and again.
    private static let rankWait = Duration.seconds(3)
    /// A single failure may be a lost packet.
    private static let failureLimit = 2
    /// After this time a gateway that has failed is tried again. It does not probe meanwhile, as many devices accept
    /// only one connection.
    private static let unableTime = Duration.seconds(30)
    /// The same, if the attempt would take the duty from a handicapped holder that reaches the device.
    private static let unableTimeBesideHolder = Duration.seconds(600)

    /// A duty moves only for a lasting difference. A new site file and a time service need some seconds.
    private static let handicapTime = Duration.seconds(10)

    /// A gateway's offer, and what else makes it fit for the duty.
    private struct Contender {
        let name: String
        let offer: DutyReport.Offer
        let handicap: Handicap

        func isFitter(than other: Contender) -> Bool {
            offer.isAble != other.offer.isAble ? offer.isAble : handicap < other.handicap
        }
    }

    private struct Own: Sendable {
        var duty: Duty
        let offeredAt: Duration
        var offer = DutyReport.Offer()
        var highestTerm: UInt64?
        var vacantSince: Duration?
        var failures = 0
        var failedAt = Duration.zero
    }

    private struct Peer: Sendable {
        let name: String
        let report: DutyReport
        var heardAt: Duration
    }

    /// Messages that could not be read.
    package private(set) var ignoredMessages = 0
    /// Increases when the peers, their reports or the duties of this gateway have changed.
    package private(set) var revision: UInt64 = 0
    private let name: String
    private let run: UInt64
    private var sequence: UInt64 = 0
    private var own: [Own] = []
    private var places: [DutyID: Int] = [:]
    /// The present peers, ascending.
    private var peers: [Peer] = []
    private var alive: [String] = []
    private var known: [String] = []
    private var address = AddressState()
    private var handicap: Handicap = []
    /// Another one, and since when it has lasted.
    private var nextHandicap: (handicap: Handicap, since: Duration)?
    private(set) var isCutOff = false
    private var learnsUntil: Duration?
    private var lastStep: Duration
    private var lastTick = Duration.zero
    /// `true` if the last step has found a duty with no holder, or with several.
    private var isHandingOver = false
    private var nextReport = Duration.zero
    private var isInSite = false
    private var takesPart = false
    private var hasOffered = false

    /// - Parameters:
    ///   - run: Random.
    ///   - isAlone: `true` for a gateway without a cluster, which has nothing to learn.
    package init(name: String, run: UInt64, isAlone: Bool, now: Duration) {
        self.name = name
        self.run = run
        learnsUntil = isAlone ? nil : now + Self.learningTime
        lastStep = now
    }

    package mutating func step(_ event: Event, now: Duration) -> [Directive] {
        var directives: [Directive] = []
        if now - lastStep > Self.peerTimeout - Self.reportInterval { resumeAfterPause(now) }
        lastStep = now
        switch event {
        case .offer(let duties): setOffers(duties, now: now, &directives)
        case .peers(let alive, let known):
            if alive != self.alive { nextReport = now }
            self.alive = alive
            self.known = known
            revision += 1
        case .message(let bytes, let peer): receive(bytes, from: peer, now: now)
        case .attempt(let id, let hasReached): recordAttempt(id, hasReached: hasReached, now: now)
        case .address(let state):
            if state != address { nextReport = now }
            address = state
        case .handicap(let new): setHandicap(new, now: now)
        case .inSite(let isInSite): self.isInSite = isInSite
        case .cutOff(let isCutOff): self.isCutOff = isCutOff
        case .tick: lastTick = now
        }
        let before = (peers: peers.count, isLearning: isLearning)
        peers.removeAll { [alive] in now - $0.heardAt > Self.peerTimeout || !alive.contains($0.name) }
        if let end = learnsUntil, hasOffered && end <= now || !known.isEmpty && known.count == peers.count {
            learnsUntil = nil
        }
        let isTick = if case .tick = event { true } else { false }
        let failingLeaders = own.filter { $0.failures >= Self.failureLimit }.compactMap(\.duty.leader)
        isHandingOver = false
        for place in own.indices {
            let hasFailingFollower = failingLeaders.contains(own[place].duty.id)
            decide(place, hasFailingFollower: hasFailingFollower, isTick: isTick, now: now, &directives)
        }
        if before != (peers.count, isLearning) || !directives.isEmpty { revision += 1 }
        report(now: now, &directives)
        return directives
    }

    // MARK: Questions

    /// `nil` if only an event can change anything.
    package var nextTick: Duration? {
        if isLearning || isHandingOver { return lastTick + Self.handOverTick }
        let timeouts = peers.map { $0.heardAt + Self.peerTimeout + .milliseconds(1) }
        if takesPart, !alive.isEmpty { return timeouts.reduce(nextReport, min) }
        // Without regular steps, the silence of a peer would look like a pause of this process.
        return peers.isEmpty ? nil : timeouts.reduce(lastStep + Self.reportInterval, min)
    }

    package var duties: [Duty] { own.map(\.duty) }

    package var presentPeers: [String] { peers.map(\.name) }

    /// `true` until this gateway knows what its peers do.
    package var isLearning: Bool { learnsUntil != nil }

    package func holds(_ id: DutyID) -> Bool { places[id].map { own[$0].offer.term != nil } ?? false }

    /// The gateways that hold a duty, this one first. There is one, except for moments.
    package func holders(of id: DutyID) -> [String] {
        (holds(id) ? [name] : []) + peers.filter { $0.report.offers[id]?.term != nil }.map(\.name)
    }

    /// `true` if this gateway or a present peer is configured for the duty.
    package func isOffered(_ id: DutyID) -> Bool { places[id] != nil || peers.contains { $0.report.offers[id] != nil } }

    /// The present gateways that are configured for the duty, this one first.
    package func offerers(of id: DutyID) -> [String] {
        (places[id] == nil ? [] : [name]) + peers.filter { $0.report.offers[id] != nil }.map(\.name)
    }

    /// The other gateways of the cluster, also those that are away.
    package var knownPeers: [String] { known }

    /// `true` for a known peer that the membership does not have as alive.
    package func isAway(_ peer: String) -> Bool { known.contains(peer) && !alive.contains(peer) }

    /// The state of this gateway, and those of the present peers.
    package var addressStates: [(gateway: String, state: AddressState)] {
        [(name, address)] + peers.map { ($0.name, $0.report.address) }
    }

    // MARK: Events

    /// The reports of peers may wait in a socket, so their silence proves nothing.
    private mutating func resumeAfterPause(_ now: Duration) {
        for index in peers.indices { peers[index].heardAt = now }
    }

    private mutating func setOffers(_ duties: [Duty], now: Duration, _ directives: inout [Directive]) {
        revision += 1
        // A slow card may have delayed the start, and with it the link.
        if !exchange(&hasOffered, with: true), isLearning { learnsUntil = now + Self.learningTime }
        guard duties != self.duties else { return }
        let ids = Set(duties.map(\.id))
        for entry in own where entry.offer.term != nil && !ids.contains(entry.duty.id) {
            directives.append(.end(entry.duty))
        }
        own = duties.map { duty in
            var entry = places[duty.id].map { own[$0] } ?? Own(duty: duty, offeredAt: now)
            entry.duty = duty
            return entry
        }
        places = Dictionary(own.indices.map { (own[$0].duty.id, $0) }) { first, _ in first }
        nextReport = now
    }

    private mutating func receive(_ bytes: [UInt8], from sender: String, now: Duration) {
        guard let report = try? DutyReport(encoded: bytes) else {
            ignoredMessages += 1
            return
        }
        let earlier = peers.first { $0.name == sender }?.report
        if let earlier, earlier.run == report.run, earlier.sequence >= report.sequence { return }
        // A peer that has just started waits for this report.
        if earlier?.run != report.run { nextReport = now }
        if earlier?.offers != report.offers || earlier?.address != report.address { revision += 1 }
        peers.removeAll { $0.name == sender }
        peers.insert(
            Peer(name: sender, report: report, heardAt: now), at: peers.firstIndex { $0.name > sender } ?? peers.count)
    }

    private mutating func setHandicap(_ new: Handicap, now: Duration) {
        let since = nextHandicap?.handicap == new ? nextHandicap?.since ?? now : now
        nextHandicap = new == handicap ? nil : (new, since)
        guard new != handicap, now - since >= Self.handicapTime else { return }
        handicap = new
        nextReport = now
    }

    private mutating func recordAttempt(_ id: DutyID, hasReached: Bool, now: Duration) {
        guard let place = places[id], own[place].offer.term != nil else { return }
        own[place].failures = hasReached ? 0 : own[place].failures + 1
        own[place].failedAt = now
    }

    // MARK: Decisions

    private mutating func decide(
        _ place: Int, hasFailingFollower: Bool, isTick: Bool, now: Duration, _ directives: inout [Directive]
    ) {
        let before = own[place].offer
        let duty = own[place].duty
        let others = peers.compactMap { peer in
            peer.report.offers[duty.id].map { Contender(name: peer.name, offer: $0, handicap: peer.report.handicap) }
        }
        let wouldDisplace = others.contains { $0.offer.term != nil && $0.offer.isAble && handicap < $0.handicap }
        let unableTime = wouldDisplace ? Self.unableTimeBesideHolder : Self.unableTime
        if before.term == nil, now - own[place].failedAt >= unableTime { own[place].failures = 0 }
        own[place].offer.isAble = own[place].failures < Self.failureLimit && !hasFailingFollower
        if let term = others.compactMap(\.offer.term).max() {
            own[place].highestTerm = max(term, own[place].highestTerm ?? 0)
        }
        if before.term != nil, peers.isEmpty { own[place].offer.term = isCutOff ? 0 : own[place].highestTerm ?? 0 }
        if let leader = placeOfLeader(of: duty) {
            follow(own[leader].offer, with: place, against: others, isTick: isTick, &directives)
        } else if before.term != nil {
            if mustYield(own[place], to: others) {
                own[place].offer.term = nil
                directives.append(.end(duty))
            }
        } else if mayTake(place, others, now: now) {
            // A gateway that has started without a network must not win against those that did the work meanwhile.
            let term = own[place].highestTerm.map { $0 + 1 } ?? (peers.isEmpty ? 0 : 1)
            own[place].offer.term = isCutOff && peers.isEmpty ? 0 : term
            own[place].highestTerm = term
            own[place].vacantSince = nil
            directives.append(.begin(duty))
        }
        if own[place].offer != before { nextReport = now }
        let holders = others.count { $0.offer.term != nil } + (own[place].offer.term == nil ? 0 : 1)
        if holders != 1 || own[place].offer != before { isHandingOver = true }
    }

    /// `nil` also while the leader is with a peer that is not configured for the duty, as nobody would hold that.
    private func placeOfLeader(of duty: Duty) -> Int? {
        guard let leader = duty.leader else { return nil }
        let isOrphaned = peers.contains { $0.report.offers[leader]?.term != nil && $0.report.offers[duty.id] == nil }
        return isOrphaned ? nil : places[leader]
    }

    /// A peer of an earlier version treats the duty like any other, and yields to a higher term. While site files
    /// differ, a peer may have another leader for it. Then the newest file wins. Terms rise only with ticks, or the two
    /// would answer each other without end.
    private mutating func follow(
        _ leader: DutyReport.Offer, with place: Int, against others: [Contender], isTick: Bool,
        _ directives: inout [Directive]
    ) {
        let term = own[place].offer.term
        own[place].offer.isAble = leader.isAble
        let isOutdated =
            handicap.contains(.oldSiteFile)
            && others.contains { $0.offer.term != nil && !$0.handicap.contains(.oldSiteFile) }
        guard leader.term != nil, !isOutdated else {
            own[place].offer.term = nil
            if term != nil { directives.append(.end(own[place].duty)) }
            return
        }
        if term == nil { directives.append(.begin(own[place].duty)) }
        guard term == nil || isTick else { return }
        own[place].offer.term = max(term ?? 0, others.compactMap(\.offer.term).max().map { $0 + 1 } ?? 0)
    }

    private func mustYield(_ entry: Own, to others: [Contender]) -> Bool {
        let this = Contender(name: name, offer: entry.offer, handicap: handicap)
        return others.contains { other in
            if other.isFitter(than: this) { return true }
            guard !this.isFitter(than: other), let theirs = other.offer.term, let ours = entry.offer.term else {
                return false
            }
            return theirs != ours ? theirs > ours : ranksHigher(other.name, entry.duty)
        }
    }

    private mutating func mayTake(_ place: Int, _ others: [Contender], now: Duration) -> Bool {
        let entry = own[place]
        let this = Contender(name: name, offer: entry.offer, handicap: handicap)
        let isCandidate = !others.contains { $0.isFitter(than: this) }
        let isNew = !peers.isEmpty && now - entry.offeredAt < Self.newDutyWait
        guard !isLearning, isCandidate, !isNew, !others.contains(where: { $0.offer.term != nil }) else {
            own[place].vacantSince = nil
            return false
        }
        let since = entry.vacantSince ?? now
        own[place].vacantSince = since
        let rank = others.count { !this.isFitter(than: $0) && ranksHigher($0.name, entry.duty) }
        return now - since >= Self.rankWait * rank
    }

    private func ranksHigher(_ peer: String, _ duty: Duty) -> Bool {
        func weight(_ gateway: String) -> UInt64 {
            var mixer = SeededRandom(seed: gateway.stableHash ^ duty.affinity)
            return mixer.next()
        }
        return (weight(peer), peer) > (weight(name), name)
    }

    /// A cluster without a site and without duties sends nothing. A gateway's last report says that it offers nothing.
    private mutating func report(now: Duration, _ directives: inout [Directive]) {
        let tookPart = takesPart
        takesPart =
            isInSite || !own.isEmpty || address != AddressState() || peers.contains { !$0.report.offers.isEmpty }
        guard takesPart || tookPart, nextReport <= now else { return }
        // At a multiple, it shares its wake-up with the other periodic work.
        nextReport = .nanoseconds(MonotonicInstant(uptime: now).nextMultiple(of: Self.reportInterval).nanoseconds)
        sequence += 1
        let offers = Dictionary(own.map { ($0.duty.id, $0.offer) }) { first, _ in first }
        let bytes = DutyReport(run: run, sequence: sequence, address: address, offers: offers, handicap: handicap)
            .encoded
        directives += alive.map { .send(bytes, to: $0) }
    }
}
