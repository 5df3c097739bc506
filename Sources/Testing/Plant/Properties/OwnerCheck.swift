// Pure.

/// Checks ``PlantProperty/ownerIsObeyed`` for one relay.
struct OwnerCheck: Sendable {
    private struct Override: Sendable {
        let isOn: Bool
        let length: Duration
        /// `true` if the relay had the other level at the order.
        let isChange: Bool
        var end: Duration
        /// `nil` until a gateway has accepted it.
        var knowledge: Knowledge?
    }

    let relay: PlantDevice
    private let needs: ExampleSite.Needs
    private var override: Override?
    /// The order for which ``override`` waits.
    private var order: PlantEvent?
    /// `true` from the removal of its rules until anything else happens to it.
    private var isRemoved = false

    init(_ relay: PlantDevice) {
        self.relay = relay
        needs = ExampleSite.needs(of: relay)
    }

    private var name: String { relay.rawValue }

    /// - Parameter plant: As it was before the event.
    mutating func apply(_ event: PlantEvent, in plant: Plant, _ verdicts: inout Verdicts) {
        switch event {
        case .order(.override(relay, let isOn, let seconds), _):
            // Either of two orders may win if their boards have not heard each other.
            let hasRival = plant.isOverridden(relay) && !(plant.isWhole && plant.isCalm)
            if hasRival { verdicts.excuse(.overrideIgnored, "an earlier override may win") }
            let length = Duration.seconds(seconds)
            override =
                hasRival
                ? nil
                : Override(isOn: isOn, length: length, isChange: isOn != plant.isOn(relay), end: plant.now + length)
            order = event
        case .order(.endOverride(relay), _), .stateLost: override = nil
        case .order(.command(relay, let isOn), _):
            if isOn, heldLevel(in: plant) == false { verdicts.countChance(of: .startAgainstOverride) }
            // Each such stop lengthens the pause.
            if override?.isOn == true { override = nil }
            isRemoved = false
        case .order(.edit(let edition), _):
            if edition == .withoutRelays { override = nil }
            isRemoved = plant.edition.hasRules && !edition.hasRules && plant.isCalm && !plant.isOverridden(relay)
        case .begin, .end:
            // A board that starts without the time counts a tenth of the override as used.
            if let length = override?.length { override?.end -= length / 10 + .seconds(2) }
            isRemoved = false
        case .order, .set, .load: break
        }
    }

    mutating func accepted(_ accepted: Order, by board: Int, in plant: Plant) {
        if order == .order(accepted, board: board) { override?.knowledge = Knowledge(of: [board], in: plant) }
    }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        override?.knowledge?.advance(by: elapsed, in: plant)
        let isOn = plant.isOn(relay)
        let held = heldLevel(in: plant)
        let canFollow = plant.serves(relay) && plant.hasPower(relay) && plant.calmTime > .zero
        let canStart = !needs.hasConditions && !plant.mayBePaused(relay)
        let applies = canFollow && (held == false || held == true && canStart)
        let allowance = (held == true ? needs.minimumOff : needs.minimumOn) + Judge.reactionTime
        // Most relays have followed before all boards must know of the order.
        verdicts.countChance(
            of: .overrideIgnored, "\(name) at the order", after: allowance, while: applies,
            isDue: override?.isChange == true)
        verdicts.limit(
            .overrideIgnored, of: name, to: allowance, while: applies, isWrong: isOn != held,
            "\(name) is \(isOn ? "on" : "off") against its override")
        verdicts.limit(
            .onAfterRemoval, of: name, to: needs.minimumOn + Judge.reactionTime,
            while: isRemoved && !plant.isOverridden(relay) && !plant.mayBePaused(relay), isWrong: isOn,
            "\(name) stays on without its rule")
    }

    /// Call it when a gateway has started the relay.
    func started(in plant: Plant, _ verdicts: inout Verdicts) {
        guard heldLevel(in: plant) == false else { return }
        verdicts.fail(.startAgainstOverride, of: name, "\(name) starts, although an override holds it off")
    }

    private func heldLevel(in plant: Plant) -> Bool? {
        guard let override, let knowledge = override.knowledge, knowledge.age > Judge.crossingTime,
            knowledge.isCommon(in: plant), plant.now < override.end - Judge.crossingTime
        else { return nil }
        return override.isOn
    }
}
