import Duties
import Model

/// The entries of a fact set by their kinds, each list with the oldest first.
struct FactIndex: Sendable {
    typealias Item<Content> = (entry: FactSet.Entry, content: Content)

    /// The active alarms. There is one for each key, although both parts of a partition may have raised it.
    private(set) var alarms: [Item<ActiveAlarm>] = []
    /// The alarms that want a relay in some state.
    private(set) var claims: [Item<Demand>] = []
    private(set) var marks: [AlarmKey: [Item<AlarmMark.Kind>]] = [:]
    private(set) var silences: [Item<(pattern: String, length: Duration)>] = []
    private(set) var events: [Item<AlarmEvent>] = []
    /// The notifications that wait for their delivery.
    private(set) var pending: [Item<SiteNotification>] = []
    /// `false` if none of them is the copy for a fallback.
    private(set) var mayHaveFallbackCopies: Bool = false
    /// The records of ``LastNotifications``.
    private(set) var sent: [Item<SiteNotification>] = []
    /// The notifier of each message that counts for a budget.
    private(set) var budgetUses: [Item<DutyID>] = []
    private(set) var unconfirmed: [Item<UnconfirmedMessage>] = []
    /// The entries of the three lists above, each with its notifier. They share one limit.
    private(set) var deliveryRecords: [Item<DutyID>] = []
    /// The present faults of all gateways.
    private(set) var faults: [Item<Fault>] = []
    /// The faults that notifiers take to be active.
    private(set) var notifiedFaults: [Item<(fault: Fault, notifier: DutyID)>] = []
    private(set) var releases: [Item<Demand>] = []
    private(set) var overrides: [Item<(demand: Demand, length: Duration)>] = []
    private(set) var confirmations: [Item<FactSet.EntryID>] = []
    private(set) var switchings: [Item<(demand: Demand, isRelease: Bool)>] = []
    private(set) var phases: [Item<ControlPhase>] = []
    private(set) var relays: [Item<RelayState>] = []
    private(set) var records: [Item<RelayRecord>] = []
    let names: RelayNames
    private var alarmPlaces: [AlarmKey: Int] = [:]

    init(_ facts: FactSet, gateway: String) {
        names = RelayNames(facts, gateway: gateway)
        for entry in facts.entries { add(names.translated(entry)) }
    }

    /// `true` if the age of an entry can cause a message or a command.
    var hasTimedEntries: Bool {
        !alarms.isEmpty || !silences.isEmpty || !pending.isEmpty || !faults.isEmpty || !notifiedFaults.isEmpty
            || !releases.isEmpty || !overrides.isEmpty
    }

    /// The last that was shown of a relay of this gateway.
    func state(of relay: Relay, at gateway: String) -> RelayState? {
        relays.last { $0.content.device == relay.device && (relay.isShared || $0.entry.author == gateway) }?.content
    }

    /// The pattern of each silence, and the time at which it ends.
    var silenceEnds: [(pattern: String, until: UnixTime)] {
        silences.map { ($0.content.pattern, $0.entry.time.earlier(by: .zero - $0.content.length)) }
    }

    /// Returns the faults that this notifier takes to be active.
    func faults(notifiedTo notifier: DutyID) -> [Item<Fault>] {
        notifiedFaults.filter { $0.content.notifier == notifier }.map { ($0.entry, $0.content.fault) }
    }

    func alarm(_ key: AlarmKey) -> ActiveAlarm? { alarmPlaces[key].map { alarms[$0].content } }

    func isActive(_ key: AlarmKey) -> Bool { alarmPlaces[key] != nil }

    func mark(_ kind: AlarmMark.Kind, of key: AlarmKey) -> FactSet.Entry? {
        marks[key]?.last { $0.content == kind }?.entry
    }

    /// Returns `true` if the alarm has a mark of this kind.
    func has(_ kind: AlarmMark.Kind, _ key: AlarmKey) -> Bool { mark(kind, of: key) != nil }

    /// `true` if the relay has confirmed the state that the alarm wants.
    func isConfirmed(_ key: AlarmKey) -> Bool {
        guard let place = alarmPlaces[key] else { return false }
        return confirmations.contains { $0.content == alarms[place].entry.id }
    }

    func isSilenced(_ alarm: ActiveAlarm) -> Bool { silences.contains { alarm.matches($0.content.pattern) } }

    /// - Parameter name: That of an alarm's rule, or the code of a fault.
    func isSilenced(_ name: String) -> Bool { silences.contains { Glob($0.content.pattern).matches(name) } }

    mutating func add(_ entry: FactSet.Entry) {
        switch entry.content {
        case .alarm(let alarm):
            guard alarmPlaces[alarm.key] == nil else { return }
            alarmPlaces[alarm.key] = alarms.count
            alarms.append((entry, alarm))
            if let demand = alarm.demand { claims.append((entry, demand)) }
        case .mark(let mark): marks[mark.key, default: []].append((entry, mark.kind))
        case .silence(let pattern, let length): silences.append((entry, (pattern, length)))
        case .event(let event): events.append((entry, event))
        case .notification(let notification):
            pending.append((entry, notification))
            if notification.isFallbackCopy { mayHaveFallbackCopies = true }
        case .sent(let notification):
            sent.append((entry, notification))
            deliveryRecords.append((entry, notification.notifier))
        case .budgetUse(let notifier):
            budgetUses.append((entry, notifier))
            deliveryRecords.append((entry, notifier))
        case .unconfirmed(let message):
            unconfirmed.append((entry, message))
            deliveryRecords.append((entry, message.notifier))
        case .fault(let fault): faults.append((entry, fault))
        case .notifiedFault(let fault, let notifier): notifiedFaults.append((entry, (fault, notifier)))
        case .release(let demand): releases.append((entry, demand))
        case .override(let demand, let length): overrides.append((entry, (demand, length)))
        case .confirmed(let id): confirmations.append((entry, id))
        case .switched(let demand, let isRelease): switchings.append((entry, (demand, isRelease)))
        case .phase(let phase): phases.append((entry, phase))
        case .relay(let state): relays.append((entry, state))
        case .record(let record): if record.kind != .address { records.append((entry, record)) }
        }
    }

    /// Returns the waiting notification with this id; `nil` if there is none.
    func notification(_ id: FactSet.EntryID) -> SiteNotification? {
        pending[Self.places(of: id, in: pending)].first?.content
    }

    /// Removes what a delivery or the passing of time removes. Returns `false` for any other entry, as only a new index
    /// shows what that has hidden.
    mutating func remove(_ entry: FactSet.Entry) -> Bool {
        func remove<Content>(from list: inout [Item<Content>]) {
            list.removeSubrange(Self.places(of: entry.id, in: list))
        }
        switch entry.content {
        case .notification: remove(from: &pending)
        case .event: remove(from: &events)
        case .sent, .budgetUse, .unconfirmed:
            remove(from: &sent)
            remove(from: &budgetUses)
            remove(from: &unconfirmed)
            remove(from: &deliveryRecords)
        default: return false
        }
        return true
    }

    private static func places<Content>(of id: FactSet.EntryID, in list: [Item<Content>]) -> Range<Int> {
        list.partitioningIndex { $0.entry.id >= id }..<list.partitioningIndex { $0.entry.id > id }
    }

    /// Hides an alarm that has ended, until the index is made anew.
    mutating func hide(_ key: AlarmKey) {
        alarmPlaces[key] = nil
        marks[key] = nil
    }
}
