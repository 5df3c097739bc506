// Pure.
import Model

/// The equipment of a site: a tank with a pump, a room with a heater, beds that may freeze, and a load with a meter.
///
/// It has no code of a gateway. Its user carries the readings to the gateways, and their commands to ``switchRelay(_:isOn:)``.
package struct Plant: Sendable {
    package static let tank = Loop(
        relay: .pump, sensor: Sensor("tank", interval: .seconds(20), step: 5, qos: 1), limits: 30...70, range: 0...100,
        rise: 0.5, fall: 0.25)
    package static let room = Loop(
        relay: .heater, sensor: Sensor("air", interval: .seconds(20)), limits: 16...18, range: -10...40, rise: 0.05,
        fall: 0.03)
    package static let loops = [tank, room]
    /// Several, as each topic has its own gateway.
    package static let beds = (1...6).map { Sensor("bed-\($0)", interval: .seconds(20), step: 1) }
    package static let sensors = loops.map(\.sensor) + beds
    /// In kW.
    package static let fullLoad = 36.0

    package let boards: Int
    package private(set) var now = Duration.zero
    package private(set) var faults: Set<PlantFault> = []
    /// In kWh.
    package private(set) var energy = 0.0
    private var values: [String: Double]
    private var lastSent: [String: (value: Double, at: Duration)] = [:]
    private var running: Set<PlantDevice> = []
    private var isLoadOn = false

    package init(boards: Int) {
        self.boards = boards
        values = Dictionary(uniqueKeysWithValues: Self.beds.map { ($0.name, 10) })
        for loop in Self.loops { values[loop.sensor.name] = (loop.limits.lowerBound + loop.limits.upperBound) / 2 }
    }

    // MARK: State

    package func value(of sensor: Sensor) -> Double { values[sensor.name] ?? 0 }

    package func isOn(_ relay: PlantDevice) -> Bool { running.contains(relay) }

    package func hasPower(_ device: PlantDevice) -> Bool { faults.isDisjoint(with: [.deviceOff(device), .blackout]) }

    package func hasPower(board: Int) -> Bool { faults.isDisjoint(with: [.board(board, .powerCut), .blackout]) }

    package func isDead(_ sensor: Sensor) -> Bool { faults.contains(.deadProbe(sensor.name)) }

    /// In kW. The load is behind the meter.
    package var power: Double { isLoadOn && hasPower(.meter) ? Self.fullLoad : 0 }

    package func has(_ fault: BoardFault, on board: Int) -> Bool { faults.contains(.board(board, fault)) }

    package func canSend(board: Int) -> Bool { !has(.cableOut, on: board) && !has(.mute, on: board) }

    package func canReceive(board: Int) -> Bool { receivesFrames(board: board) && !has(.filtered, on: board) }

    /// `true` if at least ARP reaches the board.
    package func receivesFrames(board: Int) -> Bool { !has(.cableOut, on: board) && !has(.deaf, on: board) }

    /// The boards that run and reach the devices. They may lack their card or the time.
    var capableBoards: [Int] {
        (0..<boards).filter { board in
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
        for loop in Self.loops {
            let value = value(of: loop.sensor) + (isOn(loop.relay) ? loop.rise : -loop.fall) * elapsed.inSeconds
            values[loop.sensor.name] = min(max(value, loop.range.lowerBound), loop.range.upperBound)
        }
        let readings = Self.sensors.filter(isDue).map { (sensor: $0, value: (value(of: $0) * 100).rounded() / 100) }
        for (sensor, value) in readings { lastSent[sensor.name] = (value, now) }
        return readings
    }

    private func isDue(_ sensor: Sensor) -> Bool {
        guard !isDead(sensor), !faults.contains(.blackout) else { return false }
        guard let last = lastSent[sensor.name] else { return true }
        return now - last.at >= sensor.interval || abs(value(of: sensor) - last.value) >= sensor.step
    }
}
