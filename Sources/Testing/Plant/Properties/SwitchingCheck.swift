// Pure.

/// Checks ``PlantProperty/noNeedlessSwitching``.
struct SwitchingCheck: Sendable {
    /// The same plant without faults, with controls that act at once.
    private var twin: Plant
    private var twinStarts: [PlantDevice: Int] = [:]
    private var starts: [PlantDevice: Int] = [:]
    /// Each may cost one start, as a relay that has lost its power or its sensor begins again.
    private var faults = 0
    /// For each sensor whose newest delivered reading is above its limits: that value, and since when they have been.
    private var highReadings: [String: (value: Double, since: Duration)] = [:]

    init(hasSump: Bool) { twin = Plant(PlantScenario("twin", boards: 1), hasSump: hasSump) }

    mutating func apply(_ event: PlantEvent) {
        switch event {
        case .begin, .order: faults += 1
        case .end, .stateLost: break
        case .set, .load: twin.apply(event)
        }
    }

    mutating func advance(by elapsed: Duration, in plant: Plant) {
        for (sensor, value) in twin.advance(by: elapsed).readings {
            guard let loop = twin.allLoops.first(where: { $0.sensor == sensor }), !loop.limits.contains(value) else {
                continue
            }
            let isLow = value < loop.limits.lowerBound
            if isLow, !twin.isOn(loop.relay) { twinStarts[loop.relay, default: 0] += 1 }
            twin.switchRelay(loop.relay, isOn: isLow)
        }
    }

    mutating func delivered(_ value: Double, of sensor: String, at time: Duration) {
        guard let loop = twin.allLoops.first(where: { $0.sensor.name == sensor }) else { return }
        highReadings[sensor] = value > loop.limits.upperBound ? (value, highReadings[sensor]?.since ?? time) : nil
    }

    mutating func started(_ relay: PlantDevice, in plant: Plant, _ verdicts: inout Verdicts) {
        guard let sensor = twin.allLoops.first(where: { $0.relay == relay })?.sensor.name else { return }
        guard !plant.wasSplit else { return verdicts.excuse(.startAgainstReading, Exemptions.separation) }
        guard !plant.isOverridden(relay) else {
            return verdicts.excuse(.startAgainstReading, "a person holds the relay")
        }
        let name = relay.rawValue
        let high = highReadings[sensor]
        verdicts.forbid(
            .startAgainstReading, of: name, isWrong: high.map { plant.now - $0.since > Judge.crossingTime } ?? false,
            "the \(name) starts, although \(sensor) has reported \(high?.value.text ?? "")")
        let count = starts[relay, default: 0] + 1
        starts[relay] = count
        // The twin may be a cycle behind, and the rhythm of the readings changes the length of a cycle by a quarter.
        let normal = twinStarts[relay, default: 0]
        if count > normal {
            verdicts.excuse(.tooManyStarts, "a quarter more starts, and one for each fault, are allowed")
        }
        verdicts.forbid(
            .tooManyStarts, of: name, isWrong: count > normal + normal / 4 + 1 + faults,
            "the \(name) has started \(count) times with \(faults) faults, and \(normal) times without them")
    }
}
