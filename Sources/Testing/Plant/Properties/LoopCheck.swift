// Pure.

/// Checks ``PlantProperty/noHarm`` for one relay, and finds the troubles of ``PlantProperty/noFalseOK``.
///
/// It counts the time in which the value is beyond a limit and moves further away. That is the same as a widened limit,
/// and also holds after an outage, which may leave the value anywhere.
struct LoopCheck: Sendable {
    private static let blindAllowance = PlantRules.silence + Judge.reactionTime
    /// The output service misses the gateway's heartbeats within this time.
    private static let outputTimeout = Duration.seconds(5)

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

    private var isBlind: Bool { blindTime > Self.blindAllowance }

    private var name: String { loop.relay.rawValue }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        let isServed = plant.serves(loop.relay) && !plant.isOverridden(loop.relay)
        let isOn = plant.isOn(loop.relay)
        if loop.relay == .pump { checkRun(plant.pumpRun, elapsed: elapsed, &verdicts) }
        if loop.relay == .drain {
            verdicts.limit(
                .onWithoutGateways, of: name, to: Self.outputTimeout, while: !isServed, isWrong: isOn,
                "the \(name) is on without its gateway")
        }
        let isDead = plant.isDead(loop.sensor)
        blindTime = isServed && isDead ? blindTime + elapsed : .zero
        verdicts.countChance(
            of: .withoutSensor, name, after: Self.blindAllowance, while: blindTime > .zero, isDue: isOn)
        if isBlind, isOn, !plant.hasJustResumed(loop.relay) {
            verdicts.fail(.withoutSensor, of: name, "the \(name) runs without its sensor")
        }
        let mayRest = loop.relay == .pump && plant.pumpRun.mayRest
        checkLimits(applies: isServed && !mayRest && !isDead, elapsed: elapsed, in: plant, &verdicts)
    }

    private func checkRun(_ run: PumpRun, elapsed: Duration, _ verdicts: inout Verdicts) {
        // A run that has come so far is about to be ended by its limit.
        if (run.certainTime - elapsed..<run.certainTime).contains(PlantRules.longestRun - Judge.crossingTime) {
            verdicts.countChance(of: .overrun)
        }
        if run.certainTime > PlantRules.longestRun + Judge.reactionTime {
            verdicts.fail(.overrun, of: name, "the pump runs for longer than its limit")
        }
    }

    private mutating func checkLimits(applies: Bool, elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        let isOn = plant.isOn(loop.relay)
        let hasPower = plant.hasPower(loop.relay)
        let value = plant.value(of: loop.sensor)
        let lowerLimit = loop.relay == .heater && !plant.hasTime ? PlantRules.coldRoom : loop.limits.lowerBound
        let isHigh = value > loop.limits.upperBound
        verdicts.countChance(
            of: .beyondLimit, name, after: allowance, while: applies && hasPower, isDue: wrongTime > .zero)
        guard applies, isHigh || value < lowerLimit else {
            wrongTime = .zero
            avoidableTime = .zero
            return
        }
        allowance = loop.sensorDelay(isRising: isHigh) * 2 + Judge.reactionTime
        // A relay that follows now is no trouble. But the harm of several wrong times adds up.
        guard isOn == isHigh else { return wrongTime = .zero }
        wrongTime += elapsed
        avoidableTime = hasPower ? avoidableTime + elapsed : .zero
        guard avoidableTime > allowance else { return }
        let text = "the \(name) is \(isOn ? "on" : "off"), and \(loop.sensor.name) has reached \(value.text)"
        verdicts.fail(.beyondLimit, of: name, text)
    }
}
