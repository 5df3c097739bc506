// Pure.
import Model

/// The equipment of a site: a tank with a pump, a room with a heater, a sump with a float switch, beds that may freeze,
/// and a load with a meter. Or that of an ``ExampleSite``.
///
/// It has no code of a gateway. Its user carries the readings to the gateways, and their commands to
/// ``switchRelay(_:isOn:)``.
package struct Plant: Sendable {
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

    package let boards: Int
    package let example: ExampleSite?
    /// It has the sump only if its first board has GPIO lines.
    package let allLoops: [Loop]
    package private(set) var now = Duration.zero
    package private(set) var faults: Set<PlantFault> = []
    /// In kWh.
    package private(set) var energy = 0.0
    private let allSensors: [Sensor]
    private var values: [String: Double]
    private var lastSent: [String: (value: Double, at: Duration)] = [:]
    private var running: Set<PlantDevice> = []
    private var isLoadOn = false
    private var uplinkFailedAt: Duration?
    /// How long the override of each relay may still last. Boards without the time count only while they run.
    private var overrides: [PlantDevice: Duration] = [:]
    private(set) var pumpRun = PumpRun()

    package init(boards: Int, hasSump: Bool = false, example: ExampleSite? = nil) {
        self.boards = boards
        self.example = example
        allLoops = example == nil ? Self.loops + (hasSump ? [Self.sump] : []) : []
        let initial =
            example?.initialValues
            ?? allLoops.map { ($0.sensor, ($0.limits.lowerBound + $0.limits.upperBound) / 2) }
            + Self.beds.map { ($0, 10) }
        allSensors = initial.map(\.sensor)
        values = Dictionary(uniqueKeysWithValues: initial.map { ($0.sensor.name, $0.value) })
    }

    // MARK: State

    package var networkDevices: [PlantDevice] { example?.relays ?? PlantDevice.onNetwork }

    package func value(of sensor: Sensor) -> Double { values[sensor.name] ?? 0 }

    package func isOn(_ relay: PlantDevice) -> Bool { running.contains(relay) }

    package func hasPower(_ device: PlantDevice) -> Bool {
        guard device != .drain else { return hasPower(board: 0) && !has(.frozen, on: 0) }
        return faults.isDisjoint(with: [.deviceOff(device), .blackout])
    }

    package func hasPower(board: Int) -> Bool { faults.isDisjoint(with: [.board(board, .powerCut), .blackout]) }

    package func isDead(_ sensor: Sensor) -> Bool { faults.contains(.deadProbe(sensor.name)) }

    /// In kW. The load is behind the meter.
    package var power: Double { isLoadOn && hasPower(.meter) ? Self.fullLoad : 0 }

    package func has(_ fault: BoardFault, on board: Int) -> Bool { faults.contains(.board(board, fault)) }

    package func canSend(board: Int) -> Bool { !has(.cableOut, on: board) && !has(.mute, on: board) }

    package func canReceive(board: Int) -> Bool { receivesFrames(board: board) && !has(.filtered, on: board) }

    /// `true` if at least ARP reaches the board.
    package func receivesFrames(board: Int) -> Bool { !has(.cableOut, on: board) && !has(.deaf, on: board) }

    /// `true` while gateways that run do not hear each other. Each then does all the work, and they may disagree.
    var isSplit: Bool { faults.contains { if case .separated = $0 { true } else { false } } }

    var hasOnlyBrokenPumps: Bool { faults.allSatisfy { if case .brokenPump = $0 { true } else { false } } }

    /// `false` also for a while after an outage of the uplink.
    var reachesPhone: Bool { uplinkFailedAt.map { now - $0 > Self.retryTime } != false }

    func isOverridden(_ relay: PlantDevice) -> Bool { overrides[relay] != nil }

    /// The boards that run and reach the devices. They may lack their card or the time. A split site has none.
    var capableBoards: [Int] {
        guard !isSplit else { return [] }
        return (0..<boards).filter { board in
            hasPower(board: board) && !BoardFault.disabling.contains { faults.contains(.board(board, $0)) }
        }
    }

    /// `true` if a capable board has the time.
    var hasTime: Bool { capableBoards.contains { !faults.contains(.board($0, .noClock)) } }

    /// `true` if a capable board can write its card.
    var hasCard: Bool { capableBoards.contains { !has(.readOnlyCard, on: $0) } }

    // MARK: Changes

    package mutating func apply(_ event: PlantEvent) {
        switch event {
        case .begin(let fault): faults.insert(fault)
        case .end(let fault): faults.remove(fault)
        case .set(let sensor, let value): values[sensor.name] = value
        case .load(let isOn): isLoadOn = isOn
        case .override(let relay, _, _): overrides[relay] = PlantRules.overrideTime
        case .stateLost: break
        }
        // A relay is off when its power returns, and a sensor then sends at once.
        running = running.filter(hasPower)
        if faults.contains(.blackout) { lastSent = [:] }
    }

    package mutating func switchRelay(_ relay: PlantDevice, isOn: Bool) {
        if isOn, hasPower(relay) {
            running.insert(relay)
        } else {
            running.remove(relay)
        }
    }

    /// Lets a short time pass, and returns the readings that sensors send at its end.
    package mutating func advance(by elapsed: Duration) -> [(sensor: Sensor, value: Double)] {
        now += elapsed
        energy += power * elapsed.inSeconds / 3600
        if faults.contains(.noUplink) { uplinkFailedAt = now }
        let capable = capableBoards.count
        if capable == boards { overrides = overrides.mapValues { $0 - elapsed }.filter { $0.value > .zero } }
        pumpRun.advance(
            by: elapsed, isOn: isOn(.pump), isFull: value(of: Self.tank.sensor) > Self.tank.limits.upperBound,
            isServed: capable > 0, isDisturbed: isSplit || isOverridden(.pump))
        for loop in allLoops {
            let value = value(of: loop.sensor) + (isOn(loop.relay) ? loop.rise : -loop.fall) * elapsed.inSeconds
            values[loop.sensor.name] = min(max(value, loop.range.lowerBound), loop.range.upperBound)
        }
        for (sensor, value) in example?.values(after: elapsed.inSeconds, in: self) ?? [] { values[sensor.name] = value }
        let readings = allSensors.filter(isDue).map { (sensor: $0, value: (value(of: $0) * 100).rounded() / 100) }
        for (sensor, value) in readings { lastSent[sensor.name] = (value, now) }
        return readings
    }

    private func isDue(_ sensor: Sensor) -> Bool {
        guard !isDead(sensor), !faults.contains(.blackout) else { return false }
        guard let last = lastSent[sensor.name] else { return true }
        return now - last.at >= sensor.interval || abs(value(of: sensor) - last.value) >= sensor.step
    }
}
