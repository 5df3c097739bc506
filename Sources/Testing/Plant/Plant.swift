// Pure.
import Model

/// The equipment of a site: a tank with a pump, a room with a heater, a sump with a float switch, beds that may freeze,
/// and a load with a meter. Or that of an ``ExampleSite``.
///
/// It has no code of a gateway. Its user carries the readings to the gateways, and their commands to
/// ``switchRelay(_:isOn:)``.
package struct Plant: Sendable {
    /// What the devices do by themselves in one step.
    package struct Output: Sendable {
        package var readings: [(sensor: Sensor, value: Double)] = []
        /// These have gone offline by their habit, which ends their values.
        package var departures: [Sensor] = []
        package var tripped: [PlantDevice] = []
        /// These have started again after a trip.
        package var retried: [PlantDevice] = []
    }

    package static let tank = Loop(
        relay: .pump, sensor: Sensor("tank", interval: .seconds(20), step: 5, qos: 1), limits: 30...70, range: 0...100,
        rise: 0.5, fall: 0.25)
    package static let room = Loop(
        relay: .heater, sensor: Sensor("air", interval: .seconds(20)), limits: 16...18, range: -10...40, rise: 0.05,
        fall: 0.03)
    /// Its quantity is the free room. The float is up from the lower limit until the upper one.
    package static let sump = Loop(
        relay: .drain, sensor: Sensor("float", interval: .seconds(1)), limits: 40...60, range: 0...100, rise: 0.4,
        fall: 0.2)
    /// Those on the network.
    package static let loops = [tank, room]
    /// Several, as each topic has its own gateway.
    package static let beds = (1...6).map { Sensor("bed-\($0)", interval: .seconds(20), step: 1) }
    package static let sensors = loops.map(\.sensor) + beds
    /// In kW.
    package static let fullLoad = 36.0

    /// Gateways try again to deliver a notification within this time.
    private static let retryTime = Duration.seconds(60)
    /// Rules have undone a command, or have taken over from an override, within this time.
    private static let undoTime = Duration.seconds(10)

    package let boards: Int
    package let example: ExampleSite?
    let yard: Yard?
    package let networkDevices: [PlantDevice]
    /// It has the sump only if its first board has GPIO lines.
    package let allLoops: [Loop]
    package private(set) var now = Duration.zero
    package private(set) var faults: Set<PlantFault> = []
    /// In kWh.
    package private(set) var energy = 0.0
    private let allSensors: [Sensor]
    private var values: [String: Double]
    private var lastSent: [String: (value: Double, at: Duration)] = [:]
    /// The number of periodic readings of each sensor that loses some.
    private var periods: [String: Int] = [:]
    private var switches: [PlantDevice: PlantRelay] = [:]
    private let startTime: Int
    /// The boards that run and reach the devices. They may lack their card or the time. A split site has none.
    private(set) var capableBoards: [Int]
    /// For how long each board has been capable.
    private var capableTimes: [Duration]
    /// The time since the last fault, repair or order.
    private(set) var calmTime = Judge.reactionTime
    private var splitAt: Duration?
    package private(set) var edition = Edition.original
    package private(set) var hasAdjustment = false
    /// The relays that have tripped since their last reset.
    private var tripped: Set<PlantDevice> = []
    private var isLoadOn = false
    private var uplinkFailedAt: Duration?
    /// When no board has last worked, or the boards were separated.
    private var unservedAt: Duration?
    /// How long the override of each relay may still last. Boards without the time count only while they run.
    private var overrides: [PlantDevice: Duration] = [:]
    private(set) var pumpRun = PumpRun()

    init(_ scenario: PlantScenario, hasSump: Bool = false) {
        boards = scenario.boards
        example = scenario.example
        yard = scenario.yard
        networkDevices = (example?.relays ?? PlantDevice.onNetwork) + scenario.nursery.map(\.relay)
        startTime = scenario.startTime
        capableBoards = Array(0..<boards)
        capableTimes = Array(repeating: Judge.reactionTime, count: boards)
        for relay in scenario.relays + [.drain] {
            switches[relay] = PlantRelay(relay.link, hasFactorySettings: scenario.hasFactorySettings)
        }
        allLoops = example == nil ? Self.loops + (hasSump ? [Self.sump] : []) : []
        var initial = example?.initialValues ?? Self.beds.map { ($0, 10) }
        let middles = allLoops.map { (sensor: $0.sensor, value: ($0.limits.lowerBound + $0.limits.upperBound) / 2) }
        initial.insert(contentsOf: middles, at: 0)
        if yard != nil { initial += Yard.sensors.map { ($0, 0) } }
        initial += scenario.nursery.map { ($0.sensor, 0) }
        allSensors = initial.map(\.sensor)
        values = Dictionary(uniqueKeysWithValues: initial.map { ($0.sensor.name, $0.value) })
    }

    // MARK: State

    package func value(of sensor: Sensor) -> Double { values[sensor.name] ?? 0 }

    package func isOn(_ relay: PlantDevice) -> Bool { switches[relay]?.onSince != nil }

    func timeOn(_ relay: PlantDevice) -> Duration { now - (switches[relay]?.onSince ?? now) }

    /// `true` if it has started by itself, and gateways have had no time to stop it.
    func hasJustResumed(_ relay: PlantDevice) -> Bool {
        switches[relay]?.resumedAt.map { now - $0 <= Judge.reactionTime } ?? false
    }

    func mayBePaused(_ relay: PlantDevice) -> Bool { tripped.contains(relay) }

    /// `true` if the source is not dry, and its probe can say so.
    func hasWater(_ source: Sensor) -> Bool { !isDead(source) && value(of: source) > ExampleSite.dryLevel }

    /// Local time, in seconds after midnight.
    var timeOfDay: Int { (startTime + Int(now.components.seconds)) % 86_400 }

    /// An adjustment belongs to the name of its control.
    var isAdjusted: Bool { hasAdjustment && edition != .renamedControls }

    package func hasPower(_ device: PlantDevice) -> Bool {
        guard device != .drain else { return hasPower(board: 0) }
        return faults.isDisjoint(with: [.deviceOff(device), .blackout])
    }

    package func hasPower(board: Int) -> Bool { faults.isDisjoint(with: [.board(board, .powerCut), .blackout]) }

    package func isDead(_ sensor: Sensor) -> Bool { faults.contains(.deadProbe(sensor.name)) }

    /// In kW. The load is behind the meter.
    package var power: Double { isLoadOn && hasPower(.meter) ? Self.fullLoad : 0 }

    package func has(_ fault: BoardFault, on board: Int) -> Bool {
        faults.contains(.board(board, fault)) || fault == .cableOut && faults.contains(.noNetwork)
    }

    /// `true` if its gateway has a process, which may be frozen.
    package func runs(board: Int) -> Bool { hasPower(board: board) && !has(.stopped, on: board) }

    /// `true` if its gateway runs, and has its cable.
    func works(board: Int) -> Bool { hasPower(board: board) && !BoardFault.disabling.contains { has($0, on: board) } }

    package var hasWiFi: Bool { !faults.contains(.noWiFi) }

    package func hasCard(board: Int) -> Bool { !BoardFault.ofCard.contains { has($0, on: board) } }

    package func canSend(board: Int) -> Bool { !has(.cableOut, on: board) && !has(.mute, on: board) }

    package func canReceive(board: Int) -> Bool { receivesFrames(board: board) && !has(.filtered, on: board) }

    /// `true` if at least ARP reaches the board.
    package func receivesFrames(board: Int) -> Bool { !has(.cableOut, on: board) && !has(.deaf, on: board) }

    /// `true` while gateways that run do not hear each other. Each then does all the work, and they may disagree.
    var isSplit: Bool { faults.contains { if case .separated = $0 { true } else { false } } }

    /// Separated gateways need some seconds to find each other.
    var wasSplit: Bool { splitAt.map { now - $0 <= Judge.reactionTime } ?? false }

    var hasOnlyFaultsOfLoads: Bool { faults.allSatisfy(\.isOfLoad) }

    var isCalm: Bool { calmTime >= Judge.reactionTime }

    /// `false` also for a while after an outage of the uplink.
    var reachesPhone: Bool { uplinkFailedAt.map { now - $0 > Self.retryTime } != false }

    /// `true` if no notification has a reason to wait.
    var canNotify: Bool { reachesPhone && unservedAt.map { now - $0 > Self.retryTime } != false }

    /// `true` if gateways have had the time to learn what is wrong, and can tell the phone.
    var owesMessages: Bool { canNotify && capableTimes.contains { $0 >= Judge.reactionTime } }

    func isOverridden(_ relay: PlantDevice) -> Bool { overrides[relay] != nil }

    /// `true` if a gateway can switch the relay, should that have power.
    func serves(_ relay: PlantDevice) -> Bool {
        guard relay != .drain else { return runs(board: 0) && !has(.frozen, on: 0) }
        return !capableBoards.isEmpty && edition != .withoutRelays
    }

    /// `true` if its rules decide.
    func isAutomatic(_ relay: PlantDevice) -> Bool { serves(relay) && edition.hasRules && !isOverridden(relay) }

    /// The capable boards that have had the time to find each other.
    var steadyBoards: [Int] { capableBoards.filter { capableTimes[$0] >= Judge.reactionTime } }

    /// `true` if no board has been capable for long enough to start its gateway.
    var isBooting: Bool { capableBoards.allSatisfy { capableTimes[$0] < Judge.crossingTime } }

    /// `true` if an order reaches the cards of all boards at once.
    var isWhole: Bool { steadyBoards.count(where: hasCard) == boards }

    /// `true` if a capable board has the time.
    var hasTime: Bool { capableBoards.contains { !faults.contains(.board($0, .noClock)) } }

    /// `true` if a capable board can write its card.
    var hasCard: Bool { capableBoards.contains(where: hasCard) }

    // MARK: Changes

    /// The owner needs a gateway that answers, and changes rules only while all boards can follow. The simulator of
    /// sites checks how files spread otherwise.
    func permits(_ event: PlantEvent) -> Bool {
        switch event {
        case .order(.edit, _): isWhole
        case .order(.adjust, _): isWhole && edition.hasRules && edition != .renamedControls
        case .order(_, let board): runs(board: board) && !has(.frozen, on: board)
        default: true
        }
    }

    mutating func apply(_ event: PlantEvent) {
        switch event {
        case .begin(let fault): faults.insert(fault)
        case .end(let fault): faults.remove(fault)
        case .order(let order, _): apply(order)
        case .set(let sensor, let value): return values[sensor.name] = value
        case .load(let isOn): return isLoadOn = isOn
        case .stateLost: return
        }
        // An overload disturbs nothing until the relay trips.
        if case .begin(.overloaded) = event { return }
        calmTime = .zero
        capableBoards = isSplit || !hasWiFi ? [] : (0..<boards).filter(works)
        for board in 0..<boards where !capableBoards.contains(board) { capableTimes[board] = .zero }
        for relay in networkDevices + [.drain] {
            let hasPower = hasPower(relay)
            switches[relay]?.setPower(hasPower, now: now)
        }
        // A sensor sends at once when its power returns.
        if faults.contains(.blackout) { lastSent = [:] }
    }

    private mutating func apply(_ order: Order) {
        switch order {
        case .command(let relay, _): overrides[relay] = max(overrides[relay] ?? .zero, Self.undoTime)
        case .override(let relay, _, let seconds): overrides[relay] = max(overrides[relay] ?? .zero, .seconds(seconds))
        case .adjust(let isOn): hasAdjustment = isOn
        case .edit(let new): edition = new
        case .endOverride, .reset, .acknowledge: break
        }
    }

    /// A gateway has carried the order out.
    mutating func accepted(_ order: Order) {
        guard isWhole else { return }
        if case .endOverride(let relay) = order { overrides[relay] = Self.undoTime }
        if case .reset(let relay) = order { tripped.remove(relay) }
    }

    /// The sensor sends in the next step, if it can.
    mutating func ask(_ sensor: Sensor) { lastSent[sensor.name] = nil }

    mutating func switchRelay(_ relay: PlantDevice, isOn: Bool) {
        if hasPower(relay) { switches[relay]?.set(isOn: isOn, now: now) }
    }

    /// Lets a short time pass.
    mutating func advance(by elapsed: Duration) -> Output {
        now += elapsed
        calmTime += elapsed
        if isSplit { splitAt = now }
        for board in capableBoards { capableTimes[board] += elapsed }
        energy += power * elapsed.inSeconds / 3600
        if faults.contains(.noUplink) { uplinkFailedAt = now }
        if capableBoards.isEmpty, isSplit || !(0..<boards).contains(where: works) { unservedAt = now }
        let capable = capableBoards.count
        if capable == boards { overrides = overrides.mapValues { $0 - elapsed }.filter { $0.value > .zero } }
        pumpRun.advance(
            by: elapsed, isOn: isOn(.pump), isFull: value(of: Self.tank.sensor) > Self.tank.limits.upperBound,
            isServed: capable > 0, isDisturbed: isSplit || isOverridden(.pump))
        if switches[.pump]?.isSuspended == true { pumpRun.addGap(elapsed) }
        for loop in allLoops {
            let value = value(of: loop.sensor) + (isOn(loop.relay) ? loop.rise : -loop.fall) * elapsed.inSeconds
            values[loop.sensor.name] = min(max(value, loop.range.lowerBound), loop.range.upperBound)
        }
        for (sensor, value) in example?.values(after: elapsed.inSeconds, in: self) ?? [] { values[sensor.name] = value }
        let readings = allSensors.filter(isDue).map { (sensor: $0, value: (value(of: $0) * 100).rounded() / 100) }
        var output = Output()
        for (sensor, value) in readings {
            let isPeriodic = lastSent.updateValue((value, now), forKey: sensor.name) != nil
            if isPeriodic, sensor.losesEvery > 0 {
                periods[sensor.name, default: 0] += 1
                if periods[sensor.name, default: 0] % sensor.losesEvery == 1 { continue }
            }
            output.readings.append((sensor, value))
        }
        if let yard {
            output.departures = Yard.sensors.filter { sensor in
                sensor.isAwake(at: now - elapsed) && !sensor.isAwake(at: now) && yard.losesValue(of: sensor)
            }
        }
        for relay in networkDevices {
            switch switches[relay]?.advance(by: elapsed, isOverloaded: faults.contains(.overloaded(relay)), now: now) {
            case .trip: output.tripped.append(relay)
            case .retry: output.retried.append(relay)
            case nil: break
            }
        }
        tripped.formUnion(output.tripped)
        return output
    }

    private func isDue(_ sensor: Sensor) -> Bool {
        guard !isDead(sensor), !faults.contains(.blackout), sensor.isAwake(at: now) else { return false }
        guard let last = lastSent[sensor.name] else { return true }
        if abs(value(of: sensor) - last.value) >= sensor.step { return true }
        switch sensor.habit {
        case .onChange: return false
        case .sleeping(let awakeTime): return now - last.at > awakeTime
        case .periodic, .dayOnly: return now - last.at >= sensor.interval
        }
    }
}
