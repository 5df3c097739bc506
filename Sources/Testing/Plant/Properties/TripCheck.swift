// Pure.

/// Checks that gateways respect the overload protection of one relay, and tell the phone of it.
struct TripCheck: Sendable {
    /// After so many trips, the relay waits for its owner.
    private static let lockoutCount = 3

    let relay: PlantDevice
    /// Of the last trip that gateways must have heard; `nil` after a reset.
    private var knowledge: Knowledge?
    private var count = 0
    /// The device's own attempts begin no new pause.
    private var isStartedByGateway = false
    private var isNotified = false

    init(_ relay: PlantDevice) { self.relay = relay }

    private var name: String { relay.rawValue }

    mutating func apply(_ event: PlantEvent) {
        switch event {
        case .order(.reset(relay), _), .order(.edit(.withoutRelays), _), .stateLost: forget()
        // The report may have been on its way.
        case .begin, .end: if let knowledge, knowledge.age <= Judge.crossingTime { forget() }
        case .order, .set, .load: break
        }
    }

    private mutating func forget() {
        knowledge = nil
        count = 0
    }

    mutating func tripped(in plant: Plant) {
        guard exchange(&isStartedByGateway, with: false), plant.isCalm, plant.serves(relay) else { return }
        count = knowledge?.isCommon(in: plant) == true ? count + 1 : 1
        knowledge = Knowledge(of: plant.steadyBoards, in: plant)
    }

    /// The fault lasts until the phone gets its end, and the next trip after that needs a message of its own.
    mutating func notified(_ message: MessageParts) {
        if message.ends.contains("\(name) has tripped") { isNotified = message.lasting.contains("\(name) has tripped") }
        if message.news.contains("\(name) has tripped") || message.countsFaults { isNotified = true }
    }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        knowledge?.advance(by: elapsed, in: plant)
        let applies = isPaused(in: plant) && plant.serves(relay)
        verdicts.countChance(
            of: .startAfterTrip, name, after: ExampleSite.needs(of: relay).minimumOff + Judge.reactionTime,
            while: applies, isDue: knowledge?.age == elapsed)
        verdicts.limit(
            .missedTrip, of: name, to: PlantRules.faultDelay + Judge.reactionTime * 2,
            while: applies && plant.reachesPhone && plant.hasOnlyFaultsOfLoads && plant.calmTime > .zero,
            isWrong: !isNotified, "the phone has not got the trip of \(name)")
    }

    /// Call it when a gateway has started the relay.
    mutating func started(in plant: Plant, _ verdicts: inout Verdicts) {
        isStartedByGateway = true
        // A renewal of its timer may cross the report.
        guard isPaused(in: plant), let age = knowledge?.age, age > Judge.crossingTime else { return }
        verdicts.fail(.startAfterTrip, of: name, "\(name) starts \(age.components.seconds) s after it has tripped")
    }

    private func isPaused(in plant: Plant) -> Bool {
        guard let knowledge, knowledge.isCommon(in: plant) else { return false }
        return count >= Self.lockoutCount || knowledge.age < ExampleSite.retryDelay - Judge.reactionTime
    }
}
