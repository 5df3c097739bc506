// Pure.

/// Checks that an ``ExampleSite`` does its job: its protections must not keep the tank empty or the room warm.
///
/// Each fault may begin a minimum time anew, so only the time since the last event counts.
struct SupplyCheck: Sendable {
    /// A derived mean is computed this often.
    private static let meanInterval = Duration.seconds(10)
    /// The readings from before such an outage are current until the next ones arrive.
    private static let shortOutage = Duration.seconds(60)

    let supply: ExampleSite.Supply
    /// When each pump may last have failed its proof.
    private var failedAt: [PlantDevice: Duration] = [:]
    /// The last time at which there may have been a cause to stop a run.
    private var disturbedAt = Duration.zero
    /// The time without gateways since the plant was last calm.
    private var outageTime = Duration.zero

    init(_ supply: ExampleSite.Supply) { self.supply = supply }

    private var name: String { supply.relays[0].rawValue }
    private var needs: ExampleSite.Needs { ExampleSite.needs(of: supply.relays[0]) }

    mutating func apply(_ event: PlantEvent, in plant: Plant, _ verdicts: inout Verdicts) {
        guard supply.relays.contains(where: plant.isOn), mustContinue(in: plant) else { return }
        switch event {
        case .end(.board(_, .stopped)), .end(.noNetwork), .order(.edit(.renamedRelays), _),
            .order(.edit(.renamedControls), _):
            verdicts.countChance(of: .needlessStop)
        default: break
        }
    }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        for relay in supply.relays where plant.isOn(relay) && needs.proofTime != nil {
            let mayFail = plant.faults.contains(.brokenPump(relay)) || plant.isDead(ExampleSite.flow) || plant.isSplit
            if mayFail { failedAt[relay] = plant.now }
        }
        let isServed = supply.relays.allSatisfy(plant.isAutomatic)
        let isOn = supply.relays.contains { plant.isOn($0) && !plant.faults.contains(.brokenPump($0)) }
        let deadProbes = supply.probes.count(where: plant.isDead)
        verdicts.limit(
            .withoutProbes, of: name,
            to: ExampleSite.maximumAge + Self.meanInterval + needs.minimumOn + Judge.reactionTime,
            while: isServed && deadProbes == supply.probes.count, isWrong: isOn, "\(name) runs without a probe")

        let value = plant.value(of: supply.probes[0])
        let limits = limits(in: plant)
        let isNeeded = supply.isRaised ? value < limits.lowerBound : value > limits.upperBound
        let applies = isServed && deadProbes < supply.probes.count && plant.calmTime > .zero
        var allowance = supply.probes[0].interval * 2 + Self.meanInterval + Judge.reactionTime
        // The mean has the last value of a dead probe for a while.
        if deadProbes > 0 { allowance += ExampleSite.maximumAge }
        var reached: String { "\(supply.probes[0].name) has reached \(value.text)" }
        verdicts.limit(
            .satisfiedButOn, of: name, to: allowance + needs.minimumOn, while: applies,
            isWrong: isOn && !isNeeded && !limits.contains(value), "\(name) is on, and \(reached)")
        // The pump that has the turn may have to fail first.
        verdicts.limit(
            .neededButOff, of: name, to: allowance + needs.minimumOff + (needs.proofTime ?? .zero),
            while: applies && supply.relays.contains { canRun($0, in: plant) }, isWrong: isNeeded && !isOn,
            "\(name) is off, and \(reached)")
        noteCausesToStop(at: value, elapsed: elapsed, in: plant)
    }

    private func limits(in plant: Plant) -> ClosedRange<Double> {
        guard plant.isAdjusted else { return supply.limits }
        // Without the time, an alarm with the limits of the file may take over.
        return plant.hasTime ? supply.adjustedLimits : supply.limits.lowerBound...supply.adjustedLimits.upperBound
    }

    private func canRun(_ relay: PlantDevice, in plant: Plant) -> Bool {
        if relay == .compressor, ExampleSite.coolingPauses.contains(plant.timeOfDay) { return false }
        return plant.hasPower(relay) && !plant.faults.contains(.brokenPump(relay)) && !plant.mayBePaused(relay)
            && needs.source.map(plant.hasWater) != false
            && failedAt[relay].map { plant.now - $0 > ExampleSite.retryDelay } != false
    }

    // MARK: Needless stops

    private mutating func noteCausesToStop(at value: Double, elapsed: Duration, in plant: Plant) {
        if supply.isRaised ? value >= supply.limits.upperBound : value <= supply.adjustedLimits.lowerBound {
            disturbedAt = plant.now
        }
        if plant.steadyBoards.count == plant.boards, plant.calmTime > Judge.reactionTime * 2 { outageTime = .zero }
        if plant.capableBoards.count < plant.boards { outageTime += elapsed }
        let isSound =
            plant.faults.allSatisfy(\.sparesRuns) && outageTime <= Self.shortOutage && plant.edition.hasRules
            && supply.relays.allSatisfy { canRun($0, in: plant) && !plant.isOverridden($0) }
        if !isSound { disturbedAt = plant.now }
    }

    private func mustContinue(in plant: Plant) -> Bool {
        plant.now - disturbedAt > needs.minimumOn + Judge.reactionTime * 2 + outageTime
    }

    /// Call it when a gateway has stopped a relay.
    func stopped(_ relay: PlantDevice, in plant: Plant, _ verdicts: inout Verdicts) {
        guard supply.relays.contains(relay) else { return }
        guard mustContinue(in: plant) else {
            return verdicts.excuse(.needlessStop, "a limit was reached, or a fault or an order is recent")
        }
        let value = plant.value(of: supply.probes[0])
        verdicts.fail(
            .needlessStop, of: name, "\(relay.rawValue) stops, although \(supply.probes[0].name) is \(value.text)")
    }
}

extension PlantFault {
    /// `true` if a run must go on after a short time of it.
    fileprivate var sparesRuns: Bool {
        switch self {
        case .noUplink, .noNetwork, .board(_, .stopped): true
        default: false
        }
    }
}
