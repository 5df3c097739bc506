// Pure.
import Model

/// Checks what the equipment at one relay of an ``ExampleSite`` must be protected from.
struct ProtectionCheck: Sendable {
    /// The plant sees a switching at its next step.
    private static let tolerance = Duration.seconds(1)

    let relay: PlantDevice
    private let needs: ExampleSite.Needs
    private var wasOn = false
    /// When it has last changed; `nil` if it never has, or has started by itself.
    private var changedAt: Duration?
    /// For how long it has run without a flow, in an otherwise sound plant.
    private var brokenTime = Duration.zero
    /// Since when the delivered readings of its source have been too low.
    private var reportedDryAt: Duration?
    /// The last time at which a protection may have had a cause to stop it.
    private var endangeredAt: Duration?
    private var servedTime = Duration.zero
    private var hasFailedProof = false
    private var isFailureNotified = false

    init(_ relay: PlantDevice) {
        self.relay = relay
        needs = ExampleSite.needs(of: relay)
    }

    private var name: String { relay.rawValue }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        let isOn = plant.isOn(relay)
        // The device itself has switched.
        if exchange(&wasOn, with: isOn) != isOn { changedAt = isOn ? nil : plant.now - elapsed }
        let isServed = plant.serves(relay)
        servedTime = isServed ? servedTime + elapsed : .zero
        if isEndangered(in: plant) { endangeredAt = plant.now }
        if let source = needs.source { checkWater(from: source, elapsed: elapsed, in: plant, &verdicts) }
        if let timer = needs.timer {
            verdicts.limit(
                .onWithoutGateways, of: name, to: timer + Judge.crossingTime, while: !isServed && !plant.isSplit,
                isWrong: isOn, "\(name) is on, \(timer.text) after the last gateway")
            verdicts.countChance(of: .timerRunsOut, name, after: timer, while: isServed && isOn, isDue: true)
        }
        if let partner = needs.partner {
            verdicts.limit(
                .runBesidePartner, of: name, to: Judge.reactionTime, while: isServed,
                isWrong: isOn && plant.isOn(partner), "\(name) runs beside \(partner.rawValue)")
            // A gateway that went by the schedule alone would fail too.
            verdicts.countChance(
                of: .runBesidePartner, "\(name) in its hours", after: Judge.reactionTime,
                while: isServed && plant.isOn(partner), isDue: needs.hours?.contains(plant.timeOfDay) == true)
        }
        if let hours = needs.hours { check(hours, in: plant, &verdicts) }
    }

    private func isEndangered(in plant: Plant) -> Bool {
        if plant.mayBePaused(relay) || plant.edition == .withoutRelays { return true }
        guard let source = needs.source else { return false }
        // Boards that boot without the time cannot tell the age of the source's last reading.
        if plant.isBooting, !plant.hasTime { return true }
        return !plant.hasWater(source) || reportedDryAt != nil || !plant.serves(relay) || plant.isDead(ExampleSite.flow)
            || plant.faults.contains(.brokenPump(relay))
    }

    private mutating func checkWater(
        from source: Sensor, elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts
    ) {
        let isOn = plant.isOn(relay)
        let isServed = plant.serves(relay)
        let isDead = plant.isDead(source)
        // One reading may be lost.
        verdicts.limit(
            .dryRun, of: name, to: source.interval * 2 + Judge.reactionTime,
            while: isServed && !isDead && !plant.hasWater(source), isWrong: isOn,
            "\(name) runs, and \(source.name) is dry")
        verdicts.limit(
            .withoutSourceProbe, of: name, to: ExampleSite.maximumAge + Judge.reactionTime, while: isServed && isDead,
            isWrong: isOn, "\(name) runs without \(source.name)")
        guard let proofTime = needs.proofTime else { return }
        // A takeover or a reconnection begins `proof_within` anew.
        let isSound = isServed && plant.hasOnlyFaultsOfLoads
        let lacksFlow = isOn && plant.faults.contains(.brokenPump(relay)) && plant.value(of: ExampleSite.flow) == 0
        brokenTime = isSound && lacksFlow && !plant.isOverridden(relay) ? brokenTime + elapsed : .zero
        verdicts.limit(
            .withoutFlow, of: name, to: proofTime + ExampleSite.flow.interval + Judge.reactionTime, while: isSound,
            isWrong: lacksFlow, "\(name) runs without a flow")
        verdicts.limit(
            .missedFailure, of: name, to: PlantRules.faultDelay + Judge.reactionTime * 2,
            while: hasFailedProof && isSound && plant.reachesPhone && plant.calmTime > .zero,
            isWrong: !isFailureNotified, "the phone has not got the failure of \(name)")
    }

    private func check(_ hours: Hours, in plant: Plant, _ verdicts: inout Verdicts) {
        let isOn = plant.isOn(relay)
        let isDue = hours.contains(plant.timeOfDay)
        verdicts.limit(
            .outsideHours, of: name, to: Judge.reactionTime, while: plant.isAutomatic(relay) && !isDue, isWrong: isOn,
            "\(name) runs outside its hours")
        guard relay == .defrost else { return }
        let canRun = [relay, .compressor].allSatisfy { plant.isAutomatic($0) && plant.hasPower($0) }
        verdicts.limit(
            .missedDefrost, of: name, to: ExampleSite.needs(of: .compressor).minimumOn + Judge.reactionTime,
            while: isDue && canRun && plant.hasTime && !plant.mayBePaused(relay) && plant.calmTime > .zero,
            isWrong: !isOn, "\(name) is off within its hours")
    }

    mutating func apply(_ event: PlantEvent) {
        switch event {
        case .order(.reset(relay), _), .order(.edit(.withoutRelays), _): hasFailedProof = false
        default: break
        }
    }

    mutating func delivered(_ value: Double, of sensor: String, at time: Duration) {
        if sensor == needs.source?.name { reportedDryAt = value <= ExampleSite.dryLevel ? reportedDryAt ?? time : nil }
    }

    /// The fault lasts until the phone gets its end, and the next failure after that needs a message of its own.
    mutating func notified(_ message: MessageParts, in plant: Plant) {
        if message.ends.contains("\(name) was stopped") {
            isFailureNotified = false
            if !plant.faults.contains(.brokenPump(relay)) { hasFailedProof = false }
        }
        if message.news.contains("\(name) was stopped") || message.countsFaults { isFailureNotified = true }
    }

    /// Call it when a gateway has changed the relay.
    mutating func switched(in plant: Plant, _ verdicts: inout Verdicts) {
        let time = exchange(&changedAt, with: plant.now).map { plant.now - $0 + Self.tolerance }
        wasOn = plant.isOn(relay)
        guard !plant.wasSplit else { return verdicts.excuse(wasOn ? .earlyStart : .earlyStop, Exemptions.separation) }
        if wasOn { started(after: time, in: plant, &verdicts) } else { stopped(after: time, in: plant, &verdicts) }
    }

    private func started(after time: Duration?, in plant: Plant, _ verdicts: inout Verdicts) {
        // A renewal of its timer may cross the report of a trip.
        if let time, needs.minimumOff > .zero, time > Judge.crossingTime || !plant.mayBePaused(relay) {
            verdicts.forbid(
                .earlyStart, of: name, isWrong: time < needs.minimumOff,
                "\(name) starts after \(time.components.seconds) s")
        } else if time != nil, needs.minimumOff > .zero {
            verdicts.excuse(.earlyStart, "the start has crossed the report of a trip")
        }
        if let partner = needs.partner {
            // Only an interlock sees a start that is not reported yet.
            let isOn = needs.isInterlocked ? plant.isOn(partner) : plant.timeOn(partner) > Judge.crossingTime
            if isOn, plant.hasJustResumed(partner) {
                verdicts.excuse(.startBesidePartner, "the partner has just started by itself")
            }
            verdicts.forbid(
                .startBesidePartner, of: name, isWrong: isOn && !plant.hasJustResumed(partner),
                "\(name) starts while \(partner.rawValue) is on")
        }
        guard needs.source != nil else { return }
        verdicts.forbid(
            .dryStart, of: name, isWrong: reportedDryAt.map { plant.now - $0 > Judge.crossingTime } ?? false,
            "\(name) starts, although its source was reported as dry")
    }

    private mutating func stopped(after time: Duration?, in plant: Plant, _ verdicts: inout Verdicts) {
        // Nothing else explains this stop.
        if let proofTime = needs.proofTime, brokenTime >= proofTime - Self.tolerance, reportedDryAt == nil,
            plant.isAutomatic(relay), !plant.mayBePaused(relay),
            plant.value(of: ExampleSite.tank) < ExampleSite.pumpHouse.supply.limits.upperBound
        {
            hasFailedProof = true
        }
        guard let time, needs.minimumOn > .zero else { return }
        guard endangeredAt.map({ plant.now - $0 > Judge.reactionTime * 2 }) ?? true else {
            return verdicts.excuse(.earlyStop, "a protection may have had a cause within the last minute")
        }
        verdicts.forbid(
            .earlyStop, of: name, isWrong: time < needs.minimumOn, "\(name) stops after \(time.components.seconds) s")
    }

    /// Call it when the device's own timer has switched it off.
    func expired(_ verdicts: inout Verdicts) {
        guard let timer = needs.timer, servedTime > timer else { return }
        verdicts.fail(.timerRunsOut, of: name, "the timer of \(name) has run out, although a gateway was capable")
    }
}
