// Pure.
import Model

/// Runs a ``Plant`` and checks its properties. It looks only at the plant and at ``Sighting``s, never into a gateway.
package struct Judge: Sendable {
    /// The time from a reading to its effect. It includes a takeover, a move of the address, and the reconnection of
    /// the devices.
    static let reactionTime = Duration.seconds(30)
    /// A command may cross a reading, a report or an order.
    static let crossingTime = Duration.seconds(3)

    package private(set) var plant: Plant
    package private(set) var exemptions = Exemptions()
    private var verdicts = Verdicts()
    private var loops: [LoopCheck]
    private var boards: [MissingBoardCheck]
    private var beds: [PhoneCheck]
    private var alarms: [AlarmCheck]
    private var failures: [FailureCheck]
    private var messages: [MessageCheck]
    private var budget: BudgetCheck
    private var switching: SwitchingCheck
    private var total = TotalCheck()
    private var protections: [ProtectionCheck]
    private var timers: [DefaultTimerCheck]
    private var trips: [TripCheck]
    private var orders: [OwnerCheck]
    private var supply: SupplyCheck?
    private var nursery: [NurseryCheck]

    /// The first violation of each check for each relay, bed or total.
    package var violations: [Violation] { verdicts.violations }
    package var chances: Chances { verdicts.chances }
    package var allowances: Allowances { verdicts.allowances }

    /// - Parameters:
    ///   - gateways: The name of each board in messages.
    ///   - hasSump: `true` if the first board has GPIO lines.
    package init(_ scenario: PlantScenario, gateways: [String] = [], hasSump: Bool = false) {
        let example = scenario.example
        plant = Plant(scenario, hasSump: hasSump)
        loops = plant.allLoops.map(LoopCheck.init)
        boards = (0..<scenario.boards).map { MissingBoardCheck($0, gateway: gateways.dropFirst($0).first) }
        alarms = PlantAlarm.all(in: scenario).map(AlarmCheck.init)
        failures = FailureCheck.all(in: scenario)
        budget = BudgetCheck(isLimited: scenario.limitsMessages)
        beds = example == nil ? Plant.beds.map(PhoneCheck.init) : []
        var subjects: [MessageCheck.Subject] = zip(0..<scenario.boards, gateways).map { .board($0, name: $1) }
        subjects += (example?.sensors ?? Plant.sensors).map { .sensor($0) }
        subjects += scenario.relays.map { .relay($0) }
        subjects += scenario.relays.compactMap { relay in
            ExampleSite.needs(of: relay).interlock.map { .interlock(relay, partner: $0) }
        }
        if let yard = scenario.yard {
            subjects += Yard.sensors.filter { yard == .withSleeps || $0 != Yard.orchard }.map { .quietSensor($0) }
        }
        messages = (subjects + [.meter, .network, .leak]).map(MessageCheck.init)
        switching = SwitchingCheck(hasSump: hasSump)
        protections = example?.relays.map(ProtectionCheck.init) ?? []
        timers = scenario.relays.filter { $0.usesMQTT && ExampleSite.needs(of: $0).timer == nil }.map(
            DefaultTimerCheck.init)
        trips = example?.relays.map(TripCheck.init) ?? []
        orders = scenario.relays.map(OwnerCheck.init)
        nursery = scenario.nursery.map(NurseryCheck.init)
        supply = example.map { SupplyCheck($0.supply) }
    }

    /// Returns `false` for an order that the owner does not give now.
    @discardableResult
    package mutating func apply(_ event: PlantEvent) -> Bool {
        guard plant.permits(event) else { return false }
        for index in orders.indices { orders[index].apply(event, in: plant, &verdicts) }
        for index in trips.indices { trips[index].apply(event) }
        for index in protections.indices { protections[index].apply(event) }
        if case .begin = event { verdicts.countFault() }
        budget.apply(event, in: plant)
        plant.apply(event)
        switching.apply(event)
        total.apply(event)
        supply?.apply(event, in: plant, &verdicts)
        // A fault may end within this step.
        check(after: .zero)
        return true
    }

    package mutating func ask(_ sensor: Sensor) { plant.ask(sensor) }

    /// Lets up to a second pass, and returns what the devices do at its end.
    package mutating func advance(by elapsed: Duration) -> Plant.Output {
        exemptions.count(elapsed, of: plant)
        total.advance(by: elapsed, in: plant)
        let output = plant.advance(by: elapsed)
        for index in trips.indices where output.tripped.contains(trips[index].relay) { trips[index].tripped(in: plant) }
        check(after: elapsed)
        if plant.example == nil { switching.advance(by: elapsed, in: plant) }
        return output
    }

    private mutating func check(after elapsed: Duration) {
        verdicts.follow(plant)
        for index in loops.indices { loops[index].advance(by: elapsed, in: plant, &verdicts) }
        for index in beds.indices { beds[index].advance(by: elapsed, in: plant, &verdicts) }
        for index in alarms.indices { alarms[index].advance(by: elapsed, in: plant, &verdicts) }
        for failure in failures { failure.check(plant, &verdicts) }
        for index in messages.indices { messages[index].advance(by: elapsed, in: plant) }
        budget.advance(by: elapsed, in: plant)
        for board in boards { board.check(plant, &verdicts) }
        for index in protections.indices { protections[index].advance(by: elapsed, in: plant, &verdicts) }
        for index in trips.indices { trips[index].advance(by: elapsed, in: plant, &verdicts) }
        for index in orders.indices { orders[index].advance(by: elapsed, in: plant, &verdicts) }
        for index in timers.indices { timers[index].advance(by: elapsed, in: plant, &verdicts) }
        supply?.advance(by: elapsed, in: plant, &verdicts)
        for index in nursery.indices { nursery[index].advance(in: plant, &verdicts) }
    }

    package mutating func see(_ sighting: Sighting) {
        switch sighting {
        case .delivered(let sensor, let value):
            switching.delivered(value, of: sensor, at: plant.now)
            for index in protections.indices { protections[index].delivered(value, of: sensor, at: plant.now) }
            for index in beds.indices where beds[index].bed.name == sensor { beds[index].delivered(in: plant) }
            for index in alarms.indices where alarms[index].alarm.sensor.name == sensor {
                alarms[index].delivered(value, in: plant)
            }
        case .offline(let sensor):
            for index in alarms.indices where alarms[index].alarm.sensor.name == sensor { alarms[index].valueEnded() }
        case .switched(let relay, let isOn): switched(relay, isOn: isOn)
        case .expired(let relay):
            plant.switchRelay(relay, isOn: false)
            for check in protections where check.relay == relay { check.expired(&verdicts) }
            for check in timers where check.relay == relay { check.expired(&verdicts) }
        case .accepted(let order, let board):
            plant.accepted(order)
            for index in orders.indices { orders[index].accepted(order, by: board, in: plant) }
        case .message(let text): notified(text)
        case .notified where plant.example != nil, .missing where plant.example != nil: break
        case .notified(let bed, let state):
            guard let index = beds.firstIndex(where: { $0.bed.name == bed }) else {
                return verdicts.fail(.falseAlarm, of: bed, "the phone has got an alarm of \"\(bed)\", which is no bed")
            }
            beds[index].notified(state, in: plant, &verdicts)
        case .missing(let missing, let isTrue):
            for board in missing where board < boards.count { boards[board].isToldMissing = isTrue }
        case .heartbeat(let isOK):
            // The relay may have followed since the last step.
            for index in loops.indices { loops[index].advance(by: .zero, in: plant, &verdicts) }
            for trouble in loops.compactMap(\.trouble) {
                verdicts.forbid(.falseOK, of: trouble, isWrong: isOK, "a heartbeat says ok, but " + trouble)
            }
        case .total(let energy): total.reported(energy, in: plant, &verdicts)
        }
    }

    private mutating func notified(_ text: String) {
        let parts = MessageParts(text)
        for index in alarms.indices { alarms[index].notified(text, &verdicts) }
        for index in failures.indices { failures[index].notified(parts, in: plant) }
        for index in boards.indices { boards[index].notified(parts, in: plant) }
        for index in messages.indices { messages[index].notified(text, &verdicts) }
        budget.notified(text, in: plant, &verdicts)
        for index in protections.indices { protections[index].notified(parts, in: plant) }
        for index in trips.indices { trips[index].notified(parts) }
    }

    private mutating func switched(_ relay: PlantDevice, isOn: Bool) {
        let wasOn = plant.isOn(relay)
        plant.switchRelay(relay, isOn: isOn)
        guard wasOn != plant.isOn(relay) else { return }
        for index in protections.indices where protections[index].relay == relay {
            protections[index].switched(in: plant, &verdicts)
        }
        for index in nursery.indices where nursery[index].control.relay == relay {
            nursery[index].switched(in: plant, &verdicts)
        }
        if isOn {
            if plant.example == nil { switching.started(relay, in: plant, &verdicts) }
            for index in trips.indices where trips[index].relay == relay { trips[index].started(in: plant, &verdicts) }
            for check in orders where check.relay == relay { check.started(in: plant, &verdicts) }
        } else {
            supply?.stopped(relay, in: plant, &verdicts)
        }
    }
}

extension Double {
    /// With at most three decimals.
    var text: String { "\((self * 1000).rounded() / 1000)" }
}
