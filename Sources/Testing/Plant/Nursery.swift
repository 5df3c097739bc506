// Pure.
import Environment
import Model

/// Two controls without any optional key, whose sensors have their factory timing. They depend on no other equipment,
/// and their values change only by events.
package enum Nursery {
    /// A control, which starts above its limits and stops below them.
    struct Control: Sendable {
        let relay: PlantDevice
        let sensor: Sensor
        let limits: ClosedRange<Double>
        /// Gateways know of a change within this time.
        let delay: Duration
    }

    /// A Tasmota on weak Wi-Fi, which answers questions.
    package static let thermometer: Sensor = Sensor("glasshouse/t", interval: .seconds(300), losesEvery: 3)
    /// A Zigbee contact, which cannot be asked.
    package static let float: Sensor = Sensor("butt/low", interval: .seconds(3600), step: 1, qos: 1)

    static let controls: [Control] = [
        // It is asked after half of `max_age`.
        Control(relay: .fan, sensor: thermometer, limits: 22...25, delay: .seconds(360)),
        Control(relay: .valve, sensor: float, limits: 0.5...0.5, delay: .zero),
    ]

    /// The tables for the configuration.
    package static var rules: String {
        let tables = controls.map { control in
            """
            [[device]]
            id = "\(control.relay.rawValue)"
            driver = "mqtt"
            topic = "tele/\(control.relay.rawValue)/SENSOR"
            decoder = "tasmota"
            commands = "tasmota"

            [[control]]
            name = "nursery-\(control.relay.rawValue)"
            device = "\(control.relay.rawValue)"
            series = "\(control.sensor.series)"
            on_above = \(control.limits.upperBound)
            off_below = \(control.limits.lowerBound)
            """
        }
        return "\n" + tables.joined(separator: "\n\n") + "\n"
    }
}

extension PlantScenario {
    /// The fan runs for longer than its timer, and then the only board loses its power for as long.
    package static var abandonedNursery: PlantScenario {
        var scenario = PlantScenario("abandoned-nursery", boards: 1)
        scenario.hasNursery = true
        scenario.limitsMessages = false
        scenario.add(.set(Nursery.thermometer, 30))
        scenario.wait(1000)
        scenario.during(.board(0, .powerCut)) { $0.wait(700) }
        scenario.wait(120)
        return scenario
    }

    /// Restarts and failovers at random moments, while the relays of the ``Nursery`` run or rest.
    package static func restarts(seed: UInt64, boards: Int) -> PlantScenario {
        var scenario = PlantScenario("restarts-\(boards)", boards: boards)
        var random = SeededRandom(seed: seed)
        scenario.hasNursery = true
        scenario.limitsMessages = false
        scenario.hasSite = boards > 1 || Bool.random(using: &random)
        scenario.add(.set(Nursery.thermometer, 30), .set(Nursery.float, 1))
        // The float stays quiet for longer than the usual `max_age`.
        for round in 0..<8 {
            scenario.wait(Int.random(in: 40...200, using: &random))
            let board = Int.random(in: 0..<boards, using: &random)
            scenario.during(.board(board, Bool.random(using: &random) ? .stopped : .powerCut)) { scenario in
                if round.isMultiple(of: 3), let value = [18.0, 23.0, 30.0].randomElement(using: &random) {
                    scenario.add(.set(Nursery.thermometer, value))
                }
                scenario.wait(Int.random(in: 1...(boards > 1 ? 120 : 40), using: &random))
            }
        }
        scenario.wait(60)
        scenario.add(.set(Nursery.float, 0))
        scenario.wait(120)
        return scenario
    }
}
