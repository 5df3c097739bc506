import Model

/// Keeps a relay off after the protection of its own device has stopped it, as for an overload.
///
/// | the relay | next |
/// |---|---|
/// | reports an overload while it is on, or has just been | a fault, and a pause of `retry_after` |
/// | reports the third overload, each within a day of the last | it waits for a person's reset |
/// | reports a trip during the pause, or without having run | nothing: a Tasmota tries again by itself, and a Shelly repeats its error |
/// | has run for 2 min since the pause | the fault ends |
/// | reports a voltage error while it is on, or has just been | a fault and a pause, which end with that error |
/// | reports it again within 2 min of its start | the pause lasts 5 s beyond the error, and twice as long each further time |
/// | reports its daily energy limit, and off | a fault and a stop, until the device's next day or a person's reset |
/// | is on after a time without contact | that stop ends, as the device's next day may have begun unheard |
///
/// Each gateway that hears a trip records it, as the duty may be moving.
struct TripMachine: Sendable {
    /// The number of overloads after which the relay waits for a person.
    private static let lockoutCount = 3
    /// A device may name the cause this long after it has reported off.
    private static let reportTime = Duration.seconds(5)
    /// A run of this length ends the fault of a trip.
    private static let recoveryTime = Duration.seconds(120)
    /// An older overload no longer counts towards a lockout.
    private static let memoryTime = Duration.seconds(86_400)
    /// The end of a voltage error may get lost, so Covey tries the relay after this time at the latest.
    private static let longestVoltagePause: Duration = .seconds(1200)
    /// A pump's own start may pull the voltage down. Its repeated starts get pauses that begin with this one.
    private static let firstRestartPause: Duration = .seconds(5)

    /// When the relay has last started.
    private var startedAt: Duration?
    /// The number of voltage trips with only short runs between them.
    private var voltageTrips: Int = 0
    /// When a voltage trip ends whose error is over.
    private var voltageTripEndsAt: Duration?
    /// Its device has reported an energy limit. The relay's next state says whether that of another relay was meant.
    private var mayHaveReachedLimit: Bool = false
    /// The time that the relay has run since the end of the last pause.
    private var runTime = Duration.zero
    /// The last step in which the relay was on, if that was the step before this one.
    private var countedAt: Duration?

    /// Handles the relay's report that it is on.
    ///
    /// - Parameter known: The knowledge from before that report.
    mutating func reportOn(_ known: RelayKnowledge, _ step: inout Step) {
        switch known.run {
        case .none, .stopped: startedAt = step.now
        case .mayBeOn: break
        }
        mayHaveReachedLimit = false
        Self.endTrip(.voltage, of: known.relay, &step)
        if known.level == nil { Self.endTrip(.energyLimit, of: known.relay, &step) }
    }

    /// Handles the relay's report that it is off.
    mutating func reportOff(_ relay: Relay, _ step: inout Step) {
        guard mayHaveReachedLimit else { return }
        mayHaveReachedLimit = false
        // A Tasmota reports its limit once a day, so that is never a repetition.
        if !Self.awaitsReset(relay, step) { Self.recordUncounted(TripKind.energyLimitCause, of: relay, &step) }
    }

    /// Handles the device's report of a trip, for a cause such as `overpower`.
    ///
    /// - Parameter known: The knowledge from before that report.
    mutating func reportTrip(_ cause: String, _ known: RelayKnowledge, _ step: inout Step) {
        let relay = known.relay
        let hasRun =
            switch known.run {
            case .none: false
            case .stopped(let time): step.now - time <= Self.reportTime
            case .mayBeOn: true
            }
        let isNews = hasRun && Self.stopCause(of: relay, step) == nil
        let kind = TripKind(cause: cause)
        voltageTripEndsAt = nil
        if kind == .voltage, hasRun {
            let wasShort = startedAt.map { step.now - $0 < Self.recoveryTime } == true
            voltageTrips = wasShort ? voltageTrips + 1 : 1
        }
        switch kind {
        case .overload where isNews: Self.recordOverload(cause, of: relay, &step)
        case .voltage where isNews: Self.recordUncounted(cause, of: relay, &step)
        case .energyLimit where hasRun:
            mayHaveReachedLimit = true
            // The report of off that follows may get lost.
            if known.level == false { reportOff(relay, &step) } else { step.directives.append(.askRelay(relay.device)) }
        case .overload, .voltage, .energyLimit: break
        }
    }

    private static func recordOverload(_ cause: String, of relay: Relay, _ step: inout Step) {
        let earlier = step.records(.tripped, .recovered, of: relay)
        let count = earlier.filter { step.age(of: $0.entry) < memoryTime }.map(\.content.count).max() ?? 0
        step.remove(earlier.map(\.entry))
        step.addRecord(.tripped, of: relay, count: min(count + 1, lockoutCount), detail: cause)
    }

    /// Records a trip that is no overload. The count of earlier overloads stays.
    private static func recordUncounted(_ cause: String, of relay: Relay, _ step: inout Step) {
        let recent = step.records(.tripped, of: relay).filter { step.age(of: $0.entry) < memoryTime }
        if let count = recent.map(\.content.count).max(), count > 0 {
            step.addRecord(.recovered, of: relay, count: count)
        }
        step.addRecord(.tripped, of: relay, detail: cause)
    }

    /// Handles the device's report that it has no cause for a trip of this kind any more.
    mutating func reportEnd(of kind: TripKind, _ known: RelayKnowledge, _ step: inout Step) {
        if kind == .energyLimit { mayHaveReachedLimit = false }
        guard kind == .voltage, voltageTrips > 1 else { return Self.endTrip(kind, of: known.relay, &step) }
        let pause = Self.firstRestartPause.doubled(voltageTrips - 2, upTo: Self.longestVoltagePause)
        if case .none = known.run { voltageTripEndsAt = voltageTripEndsAt ?? step.now + pause }
    }

    /// Ends the relay's trip and its fault, if the trip is of this kind.
    private static func endTrip(_ kind: TripKind, of relay: Relay, _ step: inout Step) {
        let ended = step.records(.tripped, of: relay).filter { TripKind(cause: $0.content.detail) == kind }
        guard !ended.isEmpty else { return }
        step.remove(ended.map(\.entry))
        step.facts.commit()
    }

    private static func awaitsReset(_ relay: Relay, _ step: Step) -> Bool {
        step.records(.tripped, of: relay).contains { pause(after: $0.content, of: relay) == nil }
    }

    /// Counts the running time, and ends the pauses that are over. Call it at each step while this gateway switches the
    /// relay.
    mutating func step(_ known: RelayKnowledge, _ step: inout Step) {
        let relay = known.relay
        if let end = voltageTripEndsAt, step.now >= end {
            voltageTripEndsAt = nil
            Self.endTrip(.voltage, of: relay, &step)
        }
        let since = exchange(&countedAt, with: known.level == true ? step.now : nil)
        guard let trip = step.records(.tripped, of: relay).last, Self.stopCause(of: relay, step) == nil else {
            runTime = .zero
            return
        }
        runTime += min(step.now - (since ?? step.now), RuleTiming.longestCountedStep)
        guard runTime >= Self.recoveryTime else { return }
        step.remove(step.records(.tripped, of: relay).map(\.entry))
        if trip.content.count > 0 { step.addRecord(.recovered, of: relay, count: trip.content.count) }
    }

    /// Returns the trip that keeps the relay off; `nil` if none does.
    static func stopCause(of relay: Relay, _ step: Step) -> StopCause? {
        for (entry, trip) in step.records(.tripped, of: relay) {
            let pause = pause(after: trip, of: relay)
            if pause.map({ step.age(of: entry) < $0 }) ?? true { return .trip(cause: trip.detail, pause: pause) }
        }
        return nil
    }

    /// Returns the problems of a relay that has tripped. A lockout is a second one, as people must learn that the relay
    /// now waits for them.
    static func problems(of relay: Relay, _ step: Step) -> [RuleProblem] {
        guard let trip = step.records(.tripped, of: relay).map(\.content).max(by: { $0.count < $1.count }) else {
            return []
        }
        var causes: [RuleProblem.Cause] = [.relayTripped(cause: trip.detail, pause: pause(after: trip, of: relay))]
        if TripKind(cause: trip.detail) == .overload, trip.count >= lockoutCount {
            causes.append(.relayLockedOut(trips: trip.count))
        }
        return causes.map { RuleProblem(relay.device, $0) }
    }

    /// Returns for how long a trip keeps the relay off; `nil` if it waits for a person, or for the device.
    private static func pause(after trip: RelayRecord, of relay: Relay) -> Duration? {
        switch TripKind(cause: trip.detail) {
        case .overload: trip.count < lockoutCount ? relay.protections.retryDelay : nil
        case .voltage: min(relay.protections.retryDelay ?? longestVoltagePause, longestVoltagePause)
        case .energyLimit: nil
        }
    }
}
