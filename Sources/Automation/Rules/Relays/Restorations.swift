import Model

/// The pauses before a relay gets back a state that something else has changed. That may be a person, a program, or a
/// protection that reports nothing, so Covey tries less and less often, but never gives up.
///
/// The first restoration comes within a second. An `off` for a protection, an override or a trip always comes within
/// seconds.
struct Restorations: Sendable {
    /// A state that has lasted this long ends the counting. It is also the longest pause.
    private static let calmTime = Duration.seconds(300)
    private static let limit = 3

    private var count = 0
    private var restoredAt = Duration.zero

    var isContested: Bool { count >= Self.limit }

    mutating func stateLost() { count += 1 }

    mutating func stateRestored(now: Duration) { restoredAt = now }

    /// Resets the count once the relay has kept its state for long enough. Call it while the relay has that state.
    mutating func stateLasts(now: Duration) { if now - restoredAt > Self.calmTime { count = 0 } }

    func pause(before decision: RelayDecision, safeLevel: Bool) -> Duration {
        // A device may name its trip just after it has reported off.
        guard count > 1 else { return decision.isOn ? .seconds(1) : .zero }
        let growing = Duration.seconds(5).doubled(count - 2, upTo: Self.calmTime)
        switch decision.cause {
        // A Tasmota repeats its own attempt until it has measured the load, which takes it 12 s.
        case .protection(.trip): return min(growing, .seconds(20))
        case .protection, .removal: return .seconds(1)
        case .override: return decision.isOn ? growing : .seconds(5)
        case .interlock, .rule, .release:
            return count > Self.limit && decision.isOn != safeLevel ? Self.calmTime : growing
        }
    }
}
