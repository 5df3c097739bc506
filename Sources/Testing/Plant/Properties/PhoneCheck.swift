// Pure.

/// What the frost alarm says of a bed.
package enum BedState: String, Hashable, Sendable, CaseIterable {
    case normal, frozen, silent
}

/// Checks ``PlantProperty/phoneIsRight`` for one bed.
struct PhoneCheck: Sendable {
    /// Gateway and plant have the time of a reading within this.
    private static let timeTolerance = Duration.seconds(2)

    let bed: Sensor
    private var truth = BedState.normal
    /// Since the truth has changed, and a gateway has been capable.
    private var truthTime = Duration.zero
    /// For each state that was ever true, the time with a capable gateway since it last was.
    private var falseTimes: [BedState: Duration] = [:]
    /// Since a reading has last reached a capable gateway.
    private var unheardTime = Duration.zero
    /// `nil` if the gateways have had no card to remember it.
    private var lastNotified: BedState? = .normal
    private var isSaved = true
    /// The boards with a card that were capable when a frost became due that the phone has not got. It may be over by
    /// now.
    private var witnesses: Set<Int> = []

    init(_ bed: Sensor) { self.bed = bed }

    /// One reading may be lost.
    private var newsTime: Duration { bed.interval * 2 + Judge.reactionTime }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        let earlier = truth
        truth = state(in: plant)
        falseTimes[truth] = .zero
        unheardTime += elapsed
        if plant.hasCard { isSaved = true }
        if plant.capableBoards.isEmpty, !isSaved, lastNotified.take() != nil {
            verdicts.excuse(.missedAlarm, "no gateway has had a card to remember the last message")
        }
        // No connected gateway knows that silence to be false.
        if unheardTime >= PlantRules.silence - Self.timeTolerance { falseTimes[.silent] = .zero }
        if plant.isSplit { falseTimes = Dictionary(uniqueKeysWithValues: BedState.allCases.map { ($0, .zero) }) }
        verdicts.limit(
            .lostAlarm, of: bed.name, to: Judge.reactionTime,
            while: !witnesses.isDisjoint(with: plant.capableBoards) && plant.reachesPhone, isWrong: true,
            "the phone has never got the frost of \(bed.name)")
        let applies = !plant.capableBoards.isEmpty && truth == earlier
        let isWrong = lastNotified != nil && lastNotified != truth
        verdicts.countChance(
            of: .missedAlarm, bed.name, after: allowance, while: applies && plant.reachesPhone, isDue: isWrong)
        guard applies else { return truthTime = .zero }
        truthTime += elapsed
        for state in BedState.allCases where state != truth && plant.reachesPhone { falseTimes[state]? += elapsed }
        guard truthTime > allowance, isWrong, let lastNotified else { return }
        if plant.reachesPhone {
            let text = "\(bed.name) is \(truth.rawValue), but the phone has it as \(lastNotified.rawValue)"
            verdicts.fail(.missedAlarm, of: bed.name, text)
        } else if truth == .frozen, witnesses.isEmpty {
            witnesses = Set(plant.capableBoards.filter(plant.hasCard))
        }
    }

    private var allowance: Duration {
        switch truth {
        case .normal: newsTime
        case .frozen: newsTime + PlantRules.frostHold
        case .silent: PlantRules.silence + Judge.reactionTime
        }
    }

    mutating func delivered(in plant: Plant) {
        if !plant.capableBoards.isEmpty { unheardTime = .zero }
    }

    /// A notification must be true, or have been a short time ago.
    mutating func notified(_ state: BedState, in plant: Plant, _ verdicts: inout Verdicts) {
        isSaved = plant.hasCard
        lastNotified = state
        if state == .frozen, !exchange(&witnesses, with: []).isEmpty { verdicts.countChance(of: .lostAlarm) }
        verdicts.forbid(
            .falseAlarm, of: bed.name, isWrong: falseTimes[state].map { $0 > newsTime + PlantRules.frostHold } ?? true,
            "the phone has got \(bed.name) as \(state.rawValue), but it is \(truth.rawValue)")
    }

    private func state(in plant: Plant) -> BedState {
        if plant.isDead(bed) { return .silent }
        let limit = truth == .frozen ? PlantRules.frost.upperBound : PlantRules.frost.lowerBound
        return plant.value(of: bed) < limit ? .frozen : .normal
    }
}
