// Pure.
import Model

/// Three sensors that are often quiet, and their alarms. They depend on no other equipment, and fit any plant.
package enum Yard: Sendable {
    /// The owner has set `sleeps` for the orchard's sensor.
    case withSleeps
    /// The orchard's sensor lacks `sleeps`, so that each of its last wills is a fault.
    case withoutSleeps

    static let hatch = Sensor("hatch/open", interval: .seconds(20), step: 1, habit: .onChange)
    static let orchard = Sensor(
        "orchard/cold", interval: .seconds(100), habit: .sleeping(awakeTime: .seconds(40)))
    /// It always has `sleeps`.
    package static let inverter = Sensor(
        "inverter/hot", interval: .seconds(20), habit: .dayOnly(day: .seconds(400), night: .seconds(200)))
    static let sensors: [Sensor] = [hatch, orchard, inverter]

    /// Each begins when its sensor changes from 0 to 1.
    static let alarms: [PlantAlarm] = [
        PlantAlarm("open-hatch", of: hatch, limit: .above(0.5), hold: .seconds(120)),
        PlantAlarm("cold-orchard", of: orchard, limit: .above(0.5), hold: .seconds(100)),
        PlantAlarm("hot-inverter", of: inverter, limit: .above(0.5), hold: .seconds(30)),
    ]

    /// The tables for the configuration.
    package var rules: String {
        let sleepers = self == .withSleeps ? [Self.inverter, Self.orchard] : [Self.inverter]
        let devices = sleepers.map { sensor in
            """
            [[device]]
            id = "\(sensor.device)"
            driver = "mqtt"
            topic = "yard/\(sensor.device)/{metric}"
            decoder = "number"
            sleeps = true
            """
        }
        let alarms = Self.alarms.map { alarm in
            """
            [[alarm]]
            name = "\(alarm.name)"
            series = "\(alarm.sensor.series)"
            above = 0.5
            hold = "\(alarm.hold.components.seconds) s"
            """
        }
        return "\n" + (devices + alarms).joined(separator: "\n\n") + "\n"
    }

    /// `true` if the value of the sensor ends when it goes offline.
    func losesValue(of sensor: Sensor) -> Bool { sensor != Self.orchard || self == .withoutSleeps }
}
