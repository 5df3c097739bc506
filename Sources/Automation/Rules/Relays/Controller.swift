import Model

/// Compares the current value of one control with its limits and its schedule.
struct Controller: Sendable {
    enum Verdict: Equatable {
        case withinSchedule
        case outsideSchedule
        /// The value of this time is beyond the limit that begins a run.
        case start(Duration)
        case betweenLimits(Duration)
        /// The value is beyond the limit that ends a run.
        case stop(Duration)
        /// An ``Input/Grace`` lets the relay keep its state.
        case keptValue
        /// The safe state applies, and that is a fault.
        case noInput(InputProblem)
        /// The safe state applies, and the first reading may still be on its way.
        case awaitingInput(InputProblem)
        /// The safe state applies, as a schedule needs the time.
        case noTime
    }

    /// The state of the relay, where the safe state would change it.
    enum Past {
        /// See ``RelayKnowledge/foundOnAt(now:)``.
        case running(foundOnAt: Duration?)
        /// The relay has no run, and its safe state would start it. Only the last value may speak for one that has not
        /// reported off.
        case idle(isKnownOff: Bool)
    }

    let rule: ControlRule
    private let since: Duration

    init(_ rule: ControlRule, after old: Controller?, now: Duration) {
        self.rule = rule
        since = old?.since ?? now
    }

    func verdict(for relay: Relay, past: Past?, _ values: CurrentValues, _ step: Step) -> Verdict {
        guard let schedule = rule.schedule else { return compare(for: relay, past, values, step) }
        if step.siteTime.isTrusted {
            return schedule.contains(step.wall) ? compare(for: relay, past, values, step) : .outsideSchedule
        }
        switch compare(for: relay, past, values, step) {
        case .noInput(let problem): return .noInput(problem)
        case .awaitingInput: return .noInput(.clockNotSet)
        default: return .noTime
        }
    }

    private func compare(for relay: Relay, _ past: Past?, _ values: CurrentValues, _ step: Step) -> Verdict {
        guard let limits = rule.limits, let series = rule.series else { return .withinSchedule }
        guard let on = limits.on.value(in: step.setpoints), let off = limits.off.value(in: step.setpoints) else {
            let problems = [limits.on, limits.off].compactMap { $0.problem(in: step.setpoints) }
            return .noInput(problems[0])
        }
        let sign: Double = limits.raisesValue ? 1 : -1
        guard sign * on <= sign * off else { return .noInput(.limitsReversed) }
        let foundOnAt: Duration? = if case .running(let time) = past { time } else { nil }
        let input = Input(
            series, scale: limits.state.map(Scale.state) ?? .limits([on, off]), declaredAge: rule.declaredAge,
            for: relay, foundOnAt: foundOnAt, values, step)
        switch (past, input.grace) {
        case (.running, let grace?) where grace.permits({ sign * $0 <= sign * off }): return .keptValue
        case (.idle, .uncertain(let value)) where sign * value >= sign * on: return .keptValue
        case (.idle(isKnownOff: true), .wait): return .keptValue
        default: break
        }
        let maximumAge = values.maximumAge(of: series, declared: rule.declaredAge)
        switch input.content {
        case .unusable(let problem) where input.isWaiting: return .awaitingInput(problem)
        case .unusable(.mayHaveChanged):
            // It is a fault only if the value would have taken the relay out of its safe state.
            let isSafeOn = rule.safeLevel ?? relay.safeLevel
            let asksForOther =
                input.grace?.permits { isSafeOn ? sign * $0 > sign * off : sign * $0 < sign * on } == true
            let problem: InputProblem = .mayHaveChanged(series: series)
            return asksForOther && step.now >= values.firstValuesDueAt ? .noInput(problem) : .awaitingInput(problem)
        case .unseen where step.awaitsFirstReading(since: since, for: maximumAge, unless: .controlUnable, rule.name):
            return .awaitingInput(.notSeenYet(series: series))
        case .unseen where step.now - since <= maximumAge: return .noInput(.noUsableValue(series: series))
        case .unseen: return .noInput(.silent(series: series, maximumAge: maximumAge))
        case .unusable(let problem): return .noInput(problem)
        case .value(let value, let time):
            if sign * value < sign * on { return .start(time) }
            return sign * value > sign * off ? .stop(time) : .betweenLimits(time)
        }
    }
}
