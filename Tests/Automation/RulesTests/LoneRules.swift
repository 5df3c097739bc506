import Catalogue
import Duties
import Model
import Testing

@testable import Rules

/// The rules of one gateway, with the notifiers `phone` and `boss`, a relay `heater`, and a ring.
struct LoneRules {
    private(set) var machine = RuleEngine(name: "north", run: 1, saved: nil)
    private var duties = DutyMachine(name: "north", run: 1, isAlone: true, now: .zero)
    private var name = "north"
    private var set = RuleSet()
    private var saved: [UInt8]?
    private(set) var now = Duration.zero
    /// The states that were sent to the relays.
    private(set) var sent: [Bool] = []
    /// The changes of the relays, each after its second: `12 heater on`.
    private(set) var switchings: [String] = []
    /// The seconds at which a timer was renewed.
    private(set) var renewals: [Int64] = []
    /// The messages about the default timer, each after its second.
    private(set) var timerOrders: [String] = []
    /// `true` if the last state that was sent outranks `min_on`.
    private(set) var isForced = false
    var levels: [String: Bool] = [:]
    /// How often the relay was asked for its state.
    private(set) var questions = 0
    /// The seconds at which a sensor was asked for its value.
    private(set) var sensorQuestions: [Int64] = []
    private(set) var saves = 0
    private(set) var refusals: [String] = []
    /// The changes of alarms, each after its second.
    private(set) var log: [String] = []
    /// What the rules have stored.
    private(set) var stored: [Reading] = []
    var ring = RingSnapshot()
    /// The readings of the ring, the oldest first.
    private var history: [Reading] = []
    var relayAnswers = true
    var answersQuestions = false
    var deadRelays: Set<String> = []
    var diskAnswers = true
    var isClockTrusted = true

    var isOn: Bool { sent.last ?? false }
    var conditions: [String] { machine.conditions.map(\.code) }
    var derived: [Double] { stored.filter { $0.series.device == .derived }.compactMap(\.value.asNumber) }

    init(
        alarms: [AlarmRule] = [], controls: [ControlRule] = [], derived: [DerivedSeries] = [], isSite: Bool = true,
        relays: KeyValuePairs<String, Protections> = ["heater": Protections()], ring: RingSnapshot = RingSnapshot()
    ) {
        self.ring = ring
        set.isSite = isSite
        set.alarms = alarms.map { RuleSet.Alarm($0, duty: Duty($0.name).id) }
        set.notifiers = [
            RuleSet.Notifier("phone", duty: Duty("phone").id, faultDelay: .seconds(60)),
            RuleSet.Notifier("boss", duty: Duty("boss").id),
        ]
        set.controls = controls
        set.derived = derived.map { (Duty($0.name).id, $0) }
        set.exists = { $0.board == nil }
        set.relays = relays.map { name, protections in
            var relay = Relay(name, isShared: false, safeLevel: false, timeout: .seconds(2))
            relay.protections = protections
            return relay
        }
        let names = alarms.map(\.name) + derived.map(\.name) + ["phone", "boss"]
        _ = duties.step(.offer(names.map { Duty($0) } + relays.map { .relay($0.key) }), now: now)
        restart()
    }

    /// A clean stop, and a start.
    mutating func restart(controls: [ControlRule]? = nil) {
        set.controls = controls ?? set.controls
        saved = machine.unsavedState(at: timestamp) ?? saved
        start()
    }

    private mutating func start() {
        machine = RuleEngine(name: name, run: UInt64(now.nanoseconds) + 1, saved: saved)
        step(.rules(set, ring))
        step(.readiness([:]))
    }

    /// The gateway dies without a last save, and starts after a while. The relay has not reported yet.
    ///
    /// - Parameter afterStop: `true` if it stops cleanly first.
    mutating func cutPower(for seconds: Int, afterStop: Bool = false) {
        if afterStop { saved = machine.unsavedState(at: timestamp) ?? saved }
        now += .seconds(seconds)
        start()
    }

    mutating func freeze(for seconds: Int) { now += .seconds(seconds) }

    /// A start with an empty fact set, as if a peer had ended the alarms of this gateway.
    mutating func restartWithoutFacts() {
        saved = nil
        start()
    }

    mutating func reload(_ change: (inout RuleSet) -> Void) {
        change(&set)
        step(.rules(set, ring))
    }

    /// Replaces the relays by network relays with these names and addresses, by a reload or by a restart.
    mutating func wire(_ relays: KeyValuePairs<String, String>, controls: [ControlRule]? = nil, restarts: Bool = false)
    {
        set.relays = relays.map { [protections = set.relays.first?.protections] name, address in
            var relay = Relay(name, isShared: false, safeLevel: false, timeout: .seconds(2))
            relay.protections = protections ?? Protections()
            relay.address = .network(address)
            return relay
        }
        if !restarts { step(.nextRelays(set.relays)) }
        set.controls = controls ?? set.controls
        offer(["phone", "boss"], relays: relays.map(\.key))
        if restarts { return restart() }
        step(.rules(set, ring))
        step(.readiness([:]))
    }

    /// The gateway restarts as the first of a site, whose relays its peers may reach too.
    mutating func shareRelays(restarts: Bool = true) {
        set.isSite = true
        set.relays = set.relays.map { own in
            var relay = Relay(own.device, isShared: true, safeLevel: own.safeLevel, timeout: own.timeout)
            relay.protections = own.protections
            relay.address = own.address
            return relay
        }
        if restarts { restart() } else { step(.rules(set, ring)) }
    }

    /// The peer `south` reports once that it is present and has no duties.
    mutating func meetPeer() {
        var peer = DutyMachine(name: "south", run: 2, isAlone: false, now: now)
        _ = duties.step(.peers(alive: ["south"], known: ["south"]), now: now)
        for event in [.peers(alive: [name], known: [name]), .inSite(true), .tick] as [DutyMachine.Event] {
            for case .send(let bytes, _) in peer.step(event, now: now) {
                _ = duties.step(.message(bytes, from: "south"), now: now)
            }
        }
    }

    /// The gateway has a peer from now on, which never answers.
    mutating func losePeer() { _ = duties.step(.peers(alive: [], known: ["south"]), now: now) }

    /// From now on this is the peer `south`, which has the fact set and the notifiers, and gets no answer from `north`.
    mutating func becomeSurvivor() {
        name = "south"
        duties = DutyMachine(name: name, run: 1, isAlone: true, now: now)
        offer(["phone", "boss"])
        _ = duties.step(.peers(alive: [], known: ["north"]), now: now)
        restart()
    }

    mutating func offer(_ names: [String], relays: [String] = []) {
        _ = duties.step(.offer(names.map { Duty($0) } + relays.map { .relay($0) }), now: now)
    }

    /// The owner has declared this of all series.
    mutating func declare(_ habit: SeriesHabit) { declare { $0.habit = habit } }

    mutating func declare(_ change: (inout SeriesTraits) -> Void) {
        var traits = SeriesTraits()
        change(&traits)
        var catalogue = Catalogue(gateway: name)
        catalogue.configured = { [traits] _ in traits }
        reload { $0.adopt(catalogue) }
    }

    mutating func giveUpDuties() { _ = duties.step(.offer([]), now: now) }

    var timestamp: Timestamp { timestamp(at: now) }

    private func timestamp(at time: Duration) -> Timestamp {
        Timestamp(
            boot: BootID(high: 0, low: 0), uptime: Microseconds(time.nanoseconds / 1000), wallOffset: Microseconds(0),
            isTrusted: isClockTrusted)
    }

    mutating func step(_ event: RuleEngine.Event) {
        let directives = machine.step(event, duties: duties, at: timestamp)
        #expect(machine.brokenInvariant == nil)
        for directive in directives {
            switch directive {
            case .answer(_, let refusal?): refusals.append(refusal.description)
            case .alarm(let change): log.append("\(now.components.seconds) \(change.text)")
            case .askRelay(let device):
                questions += 1
                if answersQuestions { answer(device, isOn: levels[device] ?? false) }
            case .readHistory(var requests):
                for (place, request) in requests.enumerated() {
                    let own = history.filter { $0.series == request.source.series }
                    let earlier =
                        request.needsEarlierReading ? own.filter { $0.timestamp.wall < request.since }.suffix(1) : []
                    for reading in earlier + own.filter({ $0.timestamp.wall >= request.since }) {
                        requests[place].add(reading.value, quality: reading.quality, at: reading.timestamp.wall)
                    }
                }
                step(.history(requests))
            case .askSensor: sensorQuestions.append(now.components.seconds)
            case .renewTimer: renewals.append(now.components.seconds)
            case .defaultTimer(_, let order): timerOrders.append("\(now.components.seconds) \(order)")
            case .store(let readings, _): stored += readings
            case .save(let bytes, let revision) where diskAnswers:
                saved = bytes
                saves += 1
                step(.saved(revision: revision))
            case .switchRelay(let device, let isOn, let isForced):
                sent.append(isOn)
                self.isForced = isForced
                if relayAnswers { answer(device, isOn: isOn) }
            default: break
            }
        }
    }

    /// The relay has this level from now on, and reports it.
    mutating func answer(_ device: String, isOn: Bool) {
        guard !deadRelays.contains(device) else { return }
        if levels.updateValue(isOn, forKey: device) ?? false != isOn {
            switchings.append("\(now.components.seconds) \(device) \(isOn ? "on" : "off")")
        }
        step(.relay(device, .state(isOn: isOn)))
    }

    mutating func order(_ order: RuleOrder) { step(.order(order, ticket: 0)) }

    mutating func store(_ readings: Reading...) { step(.inputs(readings.map(RuleInput.stored))) }

    /// Stores a value of the device's `t`, which the ring still has after a restart.
    mutating func record(_ value: Double, of device: String = "air") {
        let reading = reading(value, of: device)
        history.append(reading)
        ring.latest.removeAll { $0.source.series == reading.series }
        ring.latest.append(
            RingSnapshot.Entry(
                SiteSeries(reading.series), reading.value, quality: .good, time: reading.timestamp.wall))
        store(reading)
    }

    /// Lets seconds pass. In each, the sensor `air/t` sends its value, and the gateway looks at its conditions.
    mutating func run(_ seconds: Int, at value: Double? = nil, conditions: [Condition] = []) {
        for _ in 0..<seconds {
            now += .seconds(1)
            if let value { store(reading(value)) }
            step(.faultCheck(conditions))
            step(.tick)
        }
    }

    /// Lets hours pass, in steps as long as they can be without seeming a suspension.
    mutating func run(hours: Double, conditions: [Condition] = []) {
        for count in 0..<Int(hours * 900) {
            now += .seconds(4)
            step(count.isMultiple(of: 4) ? .faultCheck(conditions) : .tick)
        }
    }

    /// Lets a quarter of a second pass. Returns `true` if that has ended with a tick.
    @discardableResult
    mutating func runQuarter(ticksOnlyIfDue: Bool) -> Bool {
        now += .milliseconds(250)
        guard !ticksOnlyIfDue || machine.nextTick <= now else { return false }
        step(.tick)
        return true
    }

    /// Lets seconds pass. In each, these devices send their value `t`.
    mutating func run(_ seconds: Int, _ values: KeyValuePairs<String, Double>) {
        for _ in 0..<seconds {
            now += .seconds(1)
            step(.inputs(values.map { .stored(reading($1, of: $0)) }))
            step(.faultCheck([]))
            step(.tick)
        }
    }

    func reading(
        _ value: Double, of device: String = "air", unit: String = "°C", quality: Quality = .good, age: Duration = .zero
    ) -> Reading {
        Reading(
            series: Series(device: DeviceID(device), metric: "t", unit: unit), timestamp: timestamp(at: now - age),
            value: .number(value), quality: quality)
    }

    /// The peer `south` has stored the reading, and says that its series is private or common.
    mutating func copy(_ reading: Reading, isPrivate: Bool = true) {
        let observation = Observation(
            source: SiteSeries(reading.series, board: isPrivate ? "south" : nil), value: reading.value,
            time: reading.timestamp.sinceBoot)
        step(
            .message(
                RuleMessage.header(.readings, run: 7, now: now) + RuleMessage.body(of: [observation]), from: "south"))
    }

    /// Without a site, peers read the broker of `air` too.
    mutating func shareBroker(holdsDuties: Bool = true) {
        let rules = set.derived.filter { $0.rule.inputs[0] == "air/t" }.map(\.duty)
        reload { set in
            set.sharesBroker = true
            set.isOfSharedBroker = { $0 == DeviceID("air") }
            set.sharedAlarmDuty = { rule, _ in holdsDuties ? rule : Duty("other").id }
            set.sharedDerivations = Dictionary(
                uniqueKeysWithValues: rules.map { ($0, holdsDuties ? $0 : Duty("other").id) })
        }
    }

    mutating func leaveToPeer(_ device: String) {
        reload { $0.exists = { $0.board == nil && $0.series.device != DeviceID(device) } }
    }

    /// Delivers what waits for a notifier.
    mutating func messages(_ notifier: String = "phone") -> [[String: String]] {
        var messages: [[String: String]] = []
        while let delivery = machine.nextDelivery(for: Duty(notifier).id, at: timestamp) {
            step(.sending(delivery, ticket: 0))
            step(.finished(delivery, isDelivered: true))
            messages.append(delivery.members)
        }
        return messages
    }

    mutating func states(_ notifier: String = "phone") -> [String] { messages(notifier).compactMap { $0["state"] } }

    static func duty(_ name: String) -> DutyID { Duty(name).id }

    static var frost: AlarmRule {
        var rule = AlarmRule(name: "frost", series: "air/t")
        rule.below = 2
        rule.notify = ["phone"]
        rule.command = ["heater", "on"]
        rule.clearCommand = ["heater", "off"]
        return rule
    }

    static var thermostat: ControlRule { thermostat(for: ["heater"]) }

    static func thermostat(for devices: [String], named name: String = "heating") -> ControlRule {
        var rule = ControlRule(name: name, devices: devices)
        rule.series = "air/t"
        rule.limits = ControlRule.Limits(on: .number(18), off: .number(20), raisesValue: true)
        rule.maximumAge = .seconds(60)
        return rule
    }
}
