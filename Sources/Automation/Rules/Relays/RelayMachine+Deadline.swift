import Model

// Finds the next time at which a relay may need a message although no event has come. The engine also ticks once a
// second, so only the timers that switch a relay need a deadline here.
extension RelayMachine {
    /// Returns the earliest time at which a relay of this gateway may need a message; `nil` for never.
    func deadline(_ values: CurrentValues, _ step: Step) -> Duration? {
        guard !all.isEmpty else { return nil }
        let own = all.filter { step.switches($0.relay) }
        let ofRelays = own.compactMap { $0.deadline(now: step.now) }.min()
        return [ofRelays, Self.nextExpiry(among: values, step), Self.nextEndOfPhase(step), Self.nextScheduleEdge(step)]
            .compactMap(\.self).min()
    }

    /// Returns when the next value of a control, a protection or a derived series becomes too old.
    private static func nextExpiry(among values: CurrentValues, _ step: Step) -> Duration? {
        var earliest: Duration?
        func add(_ series: String, declaredAge: Duration?) {
            earliest = earliest.orEarlier(values.nextExpiry(of: series, declaredAge: declaredAge, now: step.now))
        }
        for control in step.rules.controls {
            if let series = control.series { add(series, declaredAge: control.declaredAge) }
        }
        for protections in step.rules.relays.map(\.protections) {
            for comparison in protections.comparisons { add(comparison.series, declaredAge: protections.declaredAge) }
        }
        for (_, rule) in step.rules.derived {
            for input in rule.inputs { add(input, declaredAge: rule.declaredAge) }
        }
        return earliest
    }

    /// Returns when the next run reaches its `max_on`, or the next rest is over.
    private static func nextEndOfPhase(_ step: Step) -> Duration? {
        step.index.phases.compactMap { entry, phase in
            step.rules.limit(of: phase).map { step.now + $0 - phase.used - step.age(of: entry) }
        }.min()
    }

    /// Returns the next whole second of the wall clock if a control has a schedule, as its periods begin and end there.
    private static func nextScheduleEdge(_ step: Step) -> Duration? {
        guard step.rules.controls.contains(where: { $0.schedule != nil }) else { return nil }
        let nextSecond = (step.wall.rawValue.flooredDivision(by: 1000) + 1) * 1000
        return step.now + .milliseconds(nextSecond - step.wall.rawValue)
    }
}

extension ManagedRelay {
    /// Returns when this relay may need a message. That is `now` while it changes its state or a protection counts.
    fileprivate func deadline(now: Duration) -> Duration? {
        if drive.isBusy || protection.isCounting || knowledge.unanswered != nil { return now }
        return protection.deadManTimer.deadline(knowledge, now: now)
    }
}
