// Pure.
import Model

/// Checks what the equipment at one relay of an ``ExampleSite`` must be protected from.
struct ProtectionCheck: Sendable {
    typealias Finding = (property: PlantProperty, text: String)

    /// A command may cross a reading.
    private static let crossingTime = Duration.seconds(3)
    /// The plant sees a switching at its next step.
    private static let tolerance = Duration.seconds(1)

    let relay: PlantDevice
    private let needs: ExampleSite.Needs
    private var wasOn = false
    /// When it has last changed; `nil` if it never has.
    private var changedAt: Duration?
    private var splitAt: Duration?
    /// For how long it has run with a capable gateway while its source was dry, its source's probe dead, or the pump
    /// broken.
    private var dryTime = Duration.zero
    private var blindTime = Duration.zero
    private var brokenTime = Duration.zero
    /// Since when the delivered readings of its source have been too low.
    private var reportedDryAt: Duration?
    private var unservedTime = Duration.zero
    private var servedTime = Duration.zero
    /// For how long the phone could have got its failed proof; `nil` if none is owed.
    private var owedTime: Duration?
    private var isFailureNotified = false

    init(_ relay: PlantDevice) {
        self.relay = relay
        needs = ExampleSite.needs(of: relay)
    }

    private var name: String { relay.rawValue }

    mutating func advance(by elapsed: Duration, in plant: Plant) -> [Finding] {
        let isOn = plant.isOn(relay)
        // It has lost its power.
        if exchange(&wasOn, with: isOn) != isOn { changedAt = plant.now - elapsed }
        if plant.isSplit { splitAt = plant.now }
        let isServed = !plant.capableBoards.isEmpty
        servedTime = isServed ? servedTime + elapsed : .zero
        unservedTime = isServed || plant.isSplit ? .zero : unservedTime + elapsed
        var findings =
            dryRun(by: elapsed, isRunning: isOn && isServed, in: plant).map { [(PlantProperty.neverDry, $0)] } ?? []
        if let timer = needs.timer, isOn, unservedTime > timer + Self.crossingTime {
            findings.append(
                (.offWithoutGateways, "\(name) is on, \(unservedTime.components.seconds) s after the last gateway"))
        }
        owedTime = owedTime.map { plant.hasOnlyBrokenPumps && plant.reachesPhone ? $0 + elapsed : .zero }
        if !isFailureNotified, owedTime ?? .zero > PlantRules.faultDelay + Judge.reactionTime * 2 {
            findings.append((.phoneIsRight, "the phone has not got the failure of \(name)"))
        }
        return findings
    }

    private mutating func dryRun(by elapsed: Duration, isRunning: Bool, in plant: Plant) -> String? {
        guard let source = needs.source else { return nil }
        let isDry = plant.value(of: source) <= ExampleSite.dryLevel
        let lacksFlow = needs.proofTime != nil && plant.value(of: ExampleSite.flow) == 0
        dryTime = isRunning && isDry && !plant.isDead(source) ? dryTime + elapsed : .zero
        blindTime = isRunning && plant.isDead(source) ? blindTime + elapsed : .zero
        // A takeover or a reconnection begins `proof_within` anew.
        brokenTime = isRunning && lacksFlow && plant.hasOnlyBrokenPumps ? brokenTime + elapsed : .zero
        // One reading may be lost.
        if dryTime > source.interval * 2 + Judge.reactionTime { return "\(name) runs, and \(source.name) is dry" }
        if blindTime > ExampleSite.maximumAge + Judge.reactionTime { return "\(name) runs without \(source.name)" }
        guard let time = needs.proofTime, brokenTime > time + ExampleSite.flow.interval + Judge.reactionTime else {
            return nil
        }
        return "\(name) runs without a flow"
    }

    mutating func delivered(_ value: Double, of sensor: String, at time: Duration) {
        if sensor == needs.source?.name { reportedDryAt = value <= ExampleSite.dryLevel ? reportedDryAt ?? time : nil }
    }

    mutating func notified(_ text: String) {
        if text.contains("relay \(name) was stopped") { isFailureNotified = true }
    }

    /// Call it when a gateway has changed the relay.
    mutating func switched(in plant: Plant) -> Finding? {
        let time = exchange(&changedAt, with: plant.now).map { plant.now - $0 + Self.tolerance }
        wasOn = plant.isOn(relay)
        // Separated gateways need some seconds to find each other.
        guard splitAt.map({ plant.now - $0 > Judge.reactionTime }) != false else { return nil }
        guard wasOn else {
            if hasFailedProof(in: plant) { owedTime = owedTime ?? .zero }
            guard let time, time < needs.minimumOn else { return nil }
            return (.neverEarly, "\(name) stops after \(time.components.seconds) s")
        }
        if let time, time < needs.minimumOff {
            return (.neverEarly, "\(name) starts after \(time.components.seconds) s")
        }
        if let other = needs.interlocked, plant.isOn(other) {
            return (.neverEarly, "\(name) starts while \(other.rawValue) is on")
        }
        guard let reportedDryAt, plant.now - reportedDryAt > Self.crossingTime else { return nil }
        return (.neverDry, "\(name) starts, although its source was reported as dry")
    }

    /// `true` if nothing else explains a stop.
    private func hasFailedProof(in plant: Plant) -> Bool {
        guard let time = needs.proofTime, brokenTime >= time - Self.tolerance else { return false }
        return dryTime == .zero && !plant.isOverridden(relay)
            && plant.value(of: ExampleSite.tank) < ExampleSite.pumpHouse.supply.limits.upperBound
    }

    /// Call it when the device's own timer has switched it off.
    mutating func expired(in plant: Plant) -> Finding? {
        wasOn = false
        changedAt = plant.now
        guard let timer = needs.timer, servedTime > timer else { return nil }
        return (.noNeedlessSwitching, "the timer of \(name) has run out, although a gateway was capable")
    }
}
