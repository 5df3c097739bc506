import Model

/// Keeps a relay off after the protection of its own device has stopped it, as for an overload.
///
/// | the relay | next |
/// |---|---|
/// | reports a trip while it is on, or has just been | a fault, and a pause of `retry_after` |
/// | trips for the third time, each within a day of the last | it waits for a person's reset |
/// | reports a trip during the pause, or without having run | nothing: a Tasmota tries again by itself, and a Shelly repeats its error |
/// | has run for 2 min since the pause | the fault ends |
///
/// Each gateway that hears a trip records it, as the duty may be moving.
struct TripMachine: Sendable {
    private enum Run {
        case mayBeOn
        case stopped(at: Duration)
        /// It has not been on since its last trip, or since before this gateway started.
        case none
    }

    private static let lockoutCount = 3
    /// A device may name the cause this long after it has reported off.
    private static let reportTime = Duration.seconds(5)
    private static let recoveryTime = Duration.seconds(120)
    private static let memoryTime = Duration.seconds(86_400)

    private var run: Run
    /// Since the end of the last pause.
    private var runTime = Duration.zero
    private var countedAt: Duration?

    init(lastReport: Bool?) { run = lastReport == false ? .none : .mayBeOn }

    mutating func report(isOn: Bool, now: Duration) {
        if isOn {
            run = .mayBeOn
        } else if case .mayBeOn = run {
            run = .stopped(at: now)
        }
    }

    mutating func reportTrip(_ cause: String, of relay: Relay, _ step: inout Step) {
        switch exchange(&run, with: .none) {
        case .none: return
        case .stopped(let time) where step.now - time > Self.reportTime: return
        case .mayBeOn, .stopped: break
        }
        guard Self.stopCause(of: relay, step) == nil else { return }
        let earlier = step.records(.tripped, .recovered, of: relay)
        let count = earlier.filter { step.age(of: $0.entry) < Self.memoryTime }.map(\.content.count).max() ?? 0
        step.remove(earlier.map(\.entry))
        step.addRecord(.tripped, of: relay, count: min(count + 1, Self.lockoutCount), detail: cause)
    }

    /// Call it at each step while this gateway switches the relay.
    mutating func step(_ relay: Relay, level: Bool?, _ step: inout Step) {
        let since = exchange(&countedAt, with: level == true ? step.now : nil)
        guard let trip = step.records(.tripped, of: relay).last, Self.stopCause(of: relay, step) == nil else {
            runTime = .zero
            return
        }
        // A longer time was a peer's.
        runTime += min(step.now - (since ?? step.now), .seconds(2))
        guard runTime >= Self.recoveryTime else { return }
        step.remove(step.records(.tripped, of: relay).map(\.entry))
        step.addRecord(.recovered, of: relay, count: trip.content.count)
    }

    /// `nil` unless a trip keeps the relay off.
    static func stopCause(of relay: Relay, _ step: Step) -> StopCause? {
        for (entry, trip) in step.records(.tripped, of: relay) {
            let pause = pause(after: trip, of: relay)
            if pause.map({ step.age(of: entry) < $0 }) ?? true { return .trip(cause: trip.detail, pause: pause) }
        }
        return nil
    }

    /// A lockout is a further fault, as people must learn that the relay now waits for them.
    static func conditions(of relay: Relay, _ step: Step) -> [Condition] {
        guard let trip = step.records(.tripped, of: relay).map(\.content).max(by: { $0.count < $1.count }) else {
            return []
        }
        let outlook = StopCause.outlook(of: relay.device, pause: pause(after: trip, of: relay))
        let text = "relay \(relay.device) has tripped"
        let fault = Condition(.relayTripped, relay.device, "\(text) (\(trip.detail)); \(outlook)")
        guard trip.count >= lockoutCount else { return [fault] }
        return [fault, Condition(.relayLockedOut, relay.device, "\(text) \(trip.count) times; \(outlook)")]
    }

    /// `nil` waits for a person.
    private static func pause(after trip: RelayRecord, of relay: Relay) -> Duration? {
        trip.count < lockoutCount ? relay.protections.retryDelay : nil
    }
}
