// Pure.

/// Checks ``PlantProperty/noHarm`` for one relay, and finds the troubles of ``PlantProperty/noFalseOK``.
///
/// It counts the time in which the value is beyond a limit and moves further away. That is the same as a widened limit,
/// and also holds after an outage, which may leave the value anywhere.
struct LoopCheck: Sendable {
    let loop: Loop
    /// Since the value has crossed the limit, and a gateway has been capable.
    private var wrongTime = Duration.zero
    /// The part of it since the relay has power and the probe lives.
    private var avoidableTime = Duration.zero
    /// Since the probe has died, and a gateway has been capable.
    private var blindTime = Duration.zero
    /// Of ``wrongTime``. One reading may be lost.
    private var allowance = Duration.zero

    init(_ loop: Loop) { self.loop = loop }

    /// What people must know of by now; `nil` if there is nothing.
    var trouble: String? {
        if isBlind { return "the probe of \(loop.sensor.name) is dead" }
        return wrongTime > allowance + Judge.reactionTime ? "the \(loop.relay.rawValue) does not follow" : nil
    }

    private var isBlind: Bool { blindTime > PlantRules.silence + Judge.reactionTime }

    /// Returns the harm; `nil` if there is none.
    mutating func advance(by elapsed: Duration, in plant: Plant) -> String? {
        let hasGateway = loop.relay == .drain ? plant.hasPower(.drain) : !plant.capableBoards.isEmpty
        let isServed = hasGateway && !plant.isOverridden(loop.relay)
        let isOn = plant.isOn(loop.relay)
        if loop.relay == .pump, plant.pumpRun.certainTime > PlantRules.longestRun + Judge.reactionTime {
            return "the pump runs for longer than its limit"
        }
        blindTime = isServed && plant.isDead(loop.sensor) ? blindTime + elapsed : .zero
        if isBlind, isOn { return "the \(loop.relay.rawValue) runs without its sensor" }

        let value = plant.value(of: loop.sensor)
        let lowerLimit = loop.relay == .heater && !plant.hasTime ? PlantRules.coldRoom : loop.limits.lowerBound
        let isHigh = value > loop.limits.upperBound
        let mayRest = loop.relay == .pump && plant.pumpRun.mayRest
        guard isServed, !mayRest, !plant.isDead(loop.sensor), isHigh || value < lowerLimit else {
            wrongTime = .zero
            avoidableTime = .zero
            return nil
        }
        allowance = loop.sensorDelay(isRising: isHigh) * 2 + Judge.reactionTime
        guard isOn == isHigh else {
            // A relay that follows now is no trouble. But the harm of several wrong times adds up.
            wrongTime = .zero
            return nil
        }
        wrongTime += elapsed
        avoidableTime = plant.hasPower(loop.relay) ? avoidableTime + elapsed : .zero
        guard avoidableTime > allowance else { return nil }
        return "the \(loop.relay.rawValue) is \(isOn ? "on" : "off"), and \(loop.sensor.name) has reached \(value.text)"
    }
}
