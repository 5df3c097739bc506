// Pure.

/// Checks that the default timer stops a relay of the ``Nursery`` once the gateways are gone, and that it stops no
/// relay while one is there.
package struct DefaultTimerCheck: Sendable {
    package static let length: Duration = .seconds(600)

    let relay: PlantDevice
    /// `true` if only its control ever starts it.
    private let isAlwaysTimed: Bool
    private var servedTime: Duration = .zero

    init(_ relay: PlantDevice) {
        self.relay = relay
        isAlwaysTimed = Nursery.controls.contains { $0.relay == relay }
    }

    private var name: String { relay.rawValue }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        let isServed = plant.serves(relay)
        servedTime = isServed ? servedTime + elapsed : .zero
        guard isAlwaysTimed else { return }
        verdicts.limit(
            .onWithoutGateways, of: name, to: Self.length + Judge.crossingTime, while: !isServed && !plant.isSplit,
            isWrong: plant.isOn(relay), "\(name) is on, ten minutes after the last gateway")
    }

    /// Call it when a timer has switched the relay off. A gateway that returns needs a moment to renew it.
    func expired(_ verdicts: inout Verdicts) {
        guard servedTime > Judge.reactionTime * 2 else { return }
        verdicts.fail(.timerRunsOut, of: name, "the timer of \(name) has run out, although a gateway was capable")
    }
}
