import Duties
import Model

/// What the machines of a ``RuleEngine`` share during one of its steps: the time, the peers, the fact set and the
/// output.
struct Step {
    /// After the loss of a peer, the messages of its topics are read again within this time.
    private static let takeoverTime: Duration = .seconds(12)

    let name: String
    let run: UInt64
    let duties: DutyMachine
    /// The clocks of this board, for readings.
    let timestamp: Timestamp
    /// The same with the wall clock of the site, for schedules, the fact set and notifications.
    var siteTime: Timestamp
    let now: Duration
    var rules: RuleSet
    /// The texts of the keys that rules name, by `BUCKET/KEY`.
    var setpoints: [String: String]
    /// Duties that this gateway had earlier in this run.
    var formerDuties: Set<DutyID>
    /// Devices that send a metric `switched` themselves. It takes the place of their ``RelaySeries``.
    var devicesWithOwnSwitched: Set<DeviceID>
    /// Change it only with ``recordAnswer(at:isDevice:)`` and ``updateIsolationVerdict(hasLostNetwork:)``.
    var isolationDetector: IsolationDetector
    /// How far this board is cut off. It is computed at the beginning of the step, and again only if the event of the
    /// step brings new evidence.
    var isolation: Isolation
    var provisional: ProvisionalEntries
    /// `true` while a peer that has just become present may know better.
    var awaitsPeer: Bool
    var facts: FactReplica
    var directives: [RuleEngine.Directive] = []
    /// The directives that wait until the fact set is on the disk.
    var durableDirectives: [RuleEngine.Directive] = []
    /// Readings for the ring.
    var readings: [Reading] = []
    /// The person whose order this step carries out.
    var author: String?

    var wall: UnixTime { siteTime.wall }
    var index: FactIndex { facts.index }

    // MARK: The fact set

    @discardableResult
    mutating func add(_ content: FactSet.Content) -> FactSet.EntryID {
        let id = facts.set.nextID(origin: run)
        facts.add(
            FactSet.Entry(id: id, author: name, time: wall, isTimeTrusted: siteTime.isTrusted, content: content))
        return id
    }

    /// Gives an entry another content. It keeps its age, and an alarm keeps its marks.
    @discardableResult
    mutating func replace(_ old: FactSet.Entry, with content: FactSet.Content) -> FactSet.EntryID {
        let id = facts.set.nextID(origin: run)
        let entry = FactSet.Entry(
            id: id, author: name, time: old.time, isTimeTrusted: old.isTimeTrusted, content: content)
        facts.replace(old.id, with: entry, arrivedAt: now - age(of: old))
        return id
    }

    mutating func remove(_ entries: [FactSet.Entry]) { facts.remove(entries.map(\.id)) }

    func age(of entry: FactSet.Entry) -> Duration { facts.age(of: entry, run: run, siteTime: siteTime, now: now) }

    /// `true` while a series that has not been seen is no fault yet. A restart does not end one that it was before.
    func awaitsFirstReading(
        since start: Duration, for maximumAge: Duration, unless kind: ConditionKind, _ subject: String
    ) -> Bool {
        now - start <= maximumAge
            && !index.faults.contains { $0.content.kind == kind && $0.content.subject == subject }
    }

    /// Adds a line to the history of alarms.
    mutating func record(_ state: String, alarm: String, series: String, text: String) {
        let text = text + (author.map { ", by \($0)" } ?? "")
        add(.event(AlarmEvent(state: state, alarm: alarm, series: series, text: text)))
    }

    /// Adds a line to the history of alarms for a notification.
    mutating func record(_ message: NotificationMessage) { add(.event(AlarmEvent(message))) }

    /// The faults that this gateway has recorded.
    var ownFaults: [FactIndex.Item<Fault>] { index.faults.filter { $0.entry.author == name } }

    // MARK: Isolation

    /// Records that something on the network has answered at `time`.
    ///
    /// - Parameter isDevice: `true` for a sensor or a relay.
    mutating func recordAnswer(at time: Duration, isDevice: Bool) {
        isolationDetector.recordAnswer(at: time, isDevice: isDevice, now: now)
        isolation = isolationDetector.isolation(at: now)
    }

    /// Decides whether the board is cut off. See ``IsolationDetector/updateVerdict(now:hasLostNetwork:)``.
    mutating func updateIsolationVerdict(hasLostNetwork: (Duration) -> Bool) {
        let change = isolationDetector.updateVerdict(now: now, hasLostNetwork: hasLostNetwork)
        isolation = isolationDetector.isolation(at: now)
        if change.hasIsolationEnded { ProvisionalEntries.withdrawFaults(&self) }
    }

    // MARK: Peers

    /// `true` once this gateway has learned what its peers know.
    var isInformed: Bool { !duties.isLearning && !awaitsPeer }

    /// The time until which silence of the series was real silence. No peer knows more of the devices of this board.
    func heardUntil(_ source: SiteSeries) -> Duration {
        guard !isOfThisBoard(source) else { return now }
        // Only a named site takes a lost peer's messages over as quickly as its duties.
        guard rules.siteName == nil, let loss = isolation.lastPeerLossAt, now - loss < Self.takeoverTime else {
            return isolation.heardUntil
        }
        return min(isolation.heardUntil, loss)
    }

    /// `true` if an output of this board depends on a series that it cannot hear any more. No peer can switch it
    /// instead.
    func isBlind(_ relay: Relay, to source: SiteSeries) -> Bool {
        !relay.isShared && isolation.hearsNothing && !isOfThisBoard(source)
    }

    func decides(_ duty: DutyID) -> Bool { duties.holds(duty) && !awaitsPeer }

    func switches(_ relay: Relay) -> Bool { !relay.isShared || decides(relay.duty) }

    func isPresent(_ gateway: String) -> Bool { gateway == name || duties.presentPeers.contains(gateway) }

    /// `true` if this gateway looks after an entry of `author`: it is the author, or the first present gateway if that
    /// is away.
    func isResponsible(for author: String) -> Bool {
        let peers = duties.presentPeers
        return author == name || !peers.contains(author) && peers.allSatisfy { name < $0 }
    }

    /// `true` if the membership has given it up. One that is only out of reach may get a removal through others, and
    /// undo it.
    func isDead(_ gateway: String) -> Bool {
        guard !isPresent(gateway) else { return false }
        return !duties.knownPeers.contains(gateway)
            || index.faults.contains { entry, fault in
                entry.author == name && fault.kind == .peerMissing && fault.subject == gateway
            }
    }

    /// `true` if no present gateway has the duty any more, and this one must clear up the entries of `author`. A duty
    /// that only a gateway which is away has had is not gone.
    func isAbandoned(_ duty: DutyID, of author: String) -> Bool {
        !duties.isOffered(duty) && isResponsible(for: author) && (author == name || formerDuties.contains(duty))
    }

    /// `true` for the on/off series of a relay.
    func isOfRelay(_ series: Series) -> Bool {
        let device = series.device.rawValue
        return series.metric == RelaySeries.metric && !devicesWithOwnSwitched.contains(series.device)
            && (rules.relays.contains { $0.device == device } || !offerers(of: device).isEmpty)
    }

    /// The present gateways that can switch the device.
    func offerers(of device: String) -> [String] { duties.offerers(of: Duty.relay(device).id) }
}
