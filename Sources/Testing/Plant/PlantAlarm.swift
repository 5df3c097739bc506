// Pure.

/// An `[[alarm]]` with a limit and without conditions, for one of its sensors.
struct PlantAlarm: Sendable {
    enum Limit: Sendable {
        case above(Double)
        case below(Double)
    }

    let name: String
    let sensor: Sensor
    let limit: Limit
    let hold: Duration

    init(_ name: String, of sensor: Sensor, limit: Limit, hold: Duration = .zero) {
        self.name = name
        self.sensor = sensor
        self.limit = limit
        self.hold = hold
    }

    func isViolated(by value: Double) -> Bool {
        switch limit {
        case .above(let highest): value > highest
        case .below(let lowest): value < lowest
        }
    }

    /// Returns the alarms that the scenario's files send to the phone.
    static func all(in scenario: PlantScenario) -> [PlantAlarm] {
        var alarms = scenario.yard == nil ? [] : Yard.alarms
        switch scenario.example {
        case nil:
            alarms += Plant.beds.map {
                PlantAlarm("frost", of: $0, limit: .below(PlantRules.frost.lowerBound), hold: PlantRules.frostHold)
            }
            if scenario.alarmFile == .site {
                alarms.append(PlantAlarm("cold", of: Plant.room.sensor, limit: .below(PlantRules.coldRoom)))
            }
        case .greenhouse:
            alarms += ExampleSite.probes.map { PlantAlarm("frost", of: $0, limit: .below(4), hold: .seconds(300)) }
            alarms.append(PlantAlarm("cistern", of: ExampleSite.cistern, limit: .below(25)))
        case .pumpHouse:
            alarms += [ExampleSite.tank, ExampleSite.well].map {
                PlantAlarm("low-water", of: $0, limit: .below(20), hold: .seconds(300))
            }
        // All of its alarms have conditions.
        case .coldStore: break
        }
        return alarms
    }
}
