// Pure.

/// Checks ``PlantProperty/noHarm`` for an ``ExampleSite``: its protections must not keep the tank empty or the room
/// warm.
///
/// Each fault may begin a minimum time anew, so only the time since the last event counts.
struct SupplyCheck: Sendable {
    /// A derived mean is computed this often.
    private static let meanInterval = Duration.seconds(10)

    let supply: ExampleSite.Supply
    private var wrongTime = Duration.zero
    private var blindTime = Duration.zero
    /// When each pump may last have failed its proof.
    private var failedAt: [PlantDevice: Duration] = [:]

    init(_ supply: ExampleSite.Supply) { self.supply = supply }

    mutating func apply(_ event: PlantEvent) {
        if case .set = event { return }
        wrongTime = .zero
    }

    /// Returns the harm; `nil` if there is none.
    mutating func advance(by elapsed: Duration, in plant: Plant) -> String? {
        for relay in supply.relays where plant.isOn(relay) {
            let mayFail = plant.faults.contains(.brokenPump(relay)) || plant.isDead(ExampleSite.flow) || plant.isSplit
            if mayFail, ExampleSite.needs(of: relay).proofTime != nil { failedAt[relay] = plant.now }
        }
        let needs = ExampleSite.needs(of: supply.relays[0])
        let isServed = !plant.capableBoards.isEmpty && !supply.relays.contains(where: plant.isOverridden)
        let isOn = supply.relays.contains { plant.isOn($0) && !plant.faults.contains(.brokenPump($0)) }
        let deadProbes = supply.probes.count(where: plant.isDead)
        blindTime = isServed && isOn && deadProbes == supply.probes.count ? blindTime + elapsed : .zero
        if blindTime > ExampleSite.maximumAge + Self.meanInterval + needs.minimumOn + Judge.reactionTime {
            return "\(supply.relays[0].rawValue) runs without a probe"
        }
        let value = plant.value(of: supply.probes[0])
        let isNeeded = (value < supply.limits.lowerBound) == supply.isRaised
        let isWrong = !supply.limits.contains(value) && isOn != isNeeded && (isOn || canRun(in: plant))
        wrongTime = isServed && isWrong && deadProbes < supply.probes.count ? wrongTime + elapsed : .zero
        var allowance = supply.probes[0].interval * 2 + Self.meanInterval + Judge.reactionTime
        // The mean has the last value of a dead probe for a while.
        if deadProbes > 0 { allowance += ExampleSite.maximumAge }
        // The pump that has the turn may have to fail first.
        allowance += isOn ? needs.minimumOn : needs.minimumOff + (needs.proofTime ?? .zero)
        guard wrongTime > allowance else { return nil }
        return
            "\(supply.relays[0].rawValue) is \(isOn ? "on" : "off"), and \(supply.probes[0].name) has reached \(value.text)"
    }

    private func canRun(in plant: Plant) -> Bool {
        // The compressor has a schedule, which leaves out the defrosts.
        if supply.relays == [.compressor], !plant.hasTime || plant.isOn(.defrost) || !plant.hasPower(.defrost) {
            return false
        }
        return supply.relays.contains { relay in
            let source = ExampleSite.needs(of: relay).source
            return plant.hasPower(relay) && !plant.faults.contains(.brokenPump(relay))
                && source.map { !plant.isDead($0) && plant.value(of: $0) > ExampleSite.dryLevel } != false
                && failedAt[relay].map { plant.now - $0 > ExampleSite.retryDelay } != false
        }
    }
}
