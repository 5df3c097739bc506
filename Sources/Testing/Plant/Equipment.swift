// Pure.

/// A device that can lose its power. Raw values are the ids in the configuration.
package enum PlantDevice: String, Hashable, Sendable {
    /// A Tasmota relay.
    case pump
    /// A Modbus coil.
    case heater
    /// A Modbus register with the power of the load.
    case meter
    /// A GPIO output of the first board.
    case drain

    // The relays that only an ``ExampleSite`` has.
    case pump1 = "pump-1"
    case pump2 = "pump-2"
    case compressor, defrost, drip, mist

    // Those of the ``Nursery``.
    case fan, valve

    /// Raw values are the roles of the drill's devices.
    package enum Link: String, Sendable {
        case tasmota, shelly, modbus, gpio
    }

    package static let onNetwork: [PlantDevice] = [.pump, .heater, .meter]

    package var link: Link {
        switch self {
        case .pump, .pump1, .pump2, .defrost, .drip, .fan, .valve: .tasmota
        case .compressor, .mist: .shelly
        case .heater, .meter: .modbus
        case .drain: .gpio
        }
    }

    package var usesMQTT: Bool { link == .tasmota || link == .shelly }
}

/// A sensor. Those on MQTT are slow, as fast sensors hide most faults of a gateway.
package struct Sensor: Hashable, Sendable {
    /// When a sensor sends, besides the changes of ``Sensor/step``.
    enum Habit: Hashable, Sendable {
        case periodic
        case onChange
        /// It wakes once in each interval, sends a reading, and disconnects after this time.
        case sleeping(awakeTime: Duration)
        /// It is periodic by day, and offline at night. Both are short, so that a history has several.
        case dayOnly(day: Duration, night: Duration)
    }

    /// `DEVICE/METRIC`, or only the device if the metric is `value`.
    package let name: String
    /// The longest time between two readings.
    let interval: Duration
    /// A change of this size is sent at once.
    let step: Double
    package let qos: Int
    let habit: Habit
    /// One of so many periodic readings is lost on the way; 0 for none.
    let losesEvery: Int

    init(
        _ name: String, interval: Duration, step: Double = .infinity, qos: Int = 0, habit: Habit = .periodic,
        losesEvery: Int = 0
    ) {
        self.losesEvery = losesEvery
        self.name = name
        self.interval = interval
        self.step = step
        self.qos = qos
        self.habit = habit
    }

    /// `DEVICE/METRIC`.
    var series: String { name.contains("/") ? name : name + "/value" }
    var device: String { String(name.prefix { $0 != "/" }) }

    /// `false` while its habit keeps it off the network.
    func isAwake(at time: Duration) -> Bool {
        let seconds = time.components.seconds
        switch habit {
        case .periodic, .onChange: return true
        case .sleeping(let awakeTime): return seconds % interval.components.seconds < awakeTime.components.seconds
        case .dayOnly(let day, let night): return seconds % (day + night).components.seconds < day.components.seconds
        }
    }

    package static func named(_ name: String) -> Sensor {
        let all =
            Plant.sensors + [Plant.sump.sensor] + Yard.sensors + Nursery.controls.map(\.sensor)
            + ExampleSite.allCases.flatMap(\.sensors)
        guard let sensor = all.first(where: { $0.name == name }) else { preconditionFailure("no plant has \(name)") }
        return sensor
    }
}

/// A quantity that a relay raises, and that falls by itself.
package struct Loop: Sendable {
    package let relay: PlantDevice
    package let sensor: Sensor
    /// The relay must go on below them, and off above them.
    package let limits: ClosedRange<Double>
    /// The values that are physically possible.
    let range: ClosedRange<Double>
    /// Per second, while the relay is on.
    let rise: Double
    /// Per second, while the relay is off.
    let fall: Double

    /// How long the sensor may take to report that the value has crossed a limit.
    func sensorDelay(isRising: Bool) -> Duration {
        .seconds(min(sensor.interval / .seconds(1), sensor.step / (isRising ? rise : fall)))
    }
}

/// Periods of equal length that recur each day.
struct Hours: Sendable {
    /// In minutes after midnight.
    let starts: [Int]
    let minutes: Int

    init(from starts: [Int], minutes: Int) {
        self.starts = starts
        self.minutes = minutes
    }

    /// The minutes at which a period begins or ends.
    var edges: [Int] { starts + starts.map { ($0 + minutes) % 1440 } }

    /// - Parameter time: In seconds after midnight.
    func contains(_ time: Int) -> Bool { starts.contains { (time / 60 - $0 + 1440) % 1440 < minutes } }
}
