// Pure.

/// Checks that a relay of the ``Nursery`` switches only for its sensor, and follows that after a bounded delay.
struct NurseryCheck: Sendable {
    let control: Nursery.Control
    /// `true` once the value has been beyond the limit for the relay's other state.
    private var hasCause: Bool = false

    init(_ control: Nursery.Control) { self.control = control }

    private var name: String { control.relay.rawValue }

    mutating func advance(in plant: Plant, _ verdicts: inout Verdicts) {
        let value = plant.value(of: control.sensor)
        let isOn = plant.isOn(control.relay)
        let isWrong = isOn ? value < control.limits.lowerBound : value > control.limits.upperBound
        if isWrong { hasCause = true }
        for check: PlantCheck in [.satisfiedButOn, .neededButOff] {
            verdicts.limit(
                check, of: name, to: control.delay + Judge.reactionTime, while: plant.isCalm,
                isWrong: isWrong && isOn == (check == .satisfiedButOn),
                "the \(name) is \(isOn ? "on" : "off"), and \(control.sensor.name) is \(value.text)")
        }
    }

    mutating func switched(in plant: Plant, _ verdicts: inout Verdicts) {
        let isOn = plant.isOn(control.relay)
        verdicts.forbid(
            isOn ? .startAgainstReading : .needlessStop, of: name, isWrong: !hasCause,
            "the \(name) \(isOn ? "starts" : "stops"), although \(control.sensor.name) has not asked for that")
        hasCause = false
    }
}
