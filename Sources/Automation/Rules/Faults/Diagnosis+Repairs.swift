import Catalogue
import Model

// A failure of equipment ends only by evidence of its repair, or when no rule needs the equipment any more.
extension Diagnosis {
    /// Returns `true` if the equipment has since done what it had failed to do.
    ///
    /// - Parameter age: The age of the failure's entry. It must not be too large, whatever the wall clocks say.
    func isRepaired(_ failure: EquipmentFailure, age: Duration) -> Bool {
        // Gateways differ a little in the beginning of a failure, so evidence must be from after its middle.
        let middle = now - age - failure.initialDuration / 2
        let answers = relay(named: failure.name)?.knowledge.answers
        let lastSuccess: Duration? =
            switch failure.kind {
            case .silent: [lastUsableValue(after: failure), lastSign(after: failure)].compactMap(\.self).max()
            case .valueless, .erratic: lastUsableValue(after: failure)
            case .unanswered: answers?.last
            case .stuckOff: answers?.lastOn
            case .stuckOn: answers?.lastOff
            case .cutOff: nil
            }
        guard let lastSuccess else { return false }
        return lastSuccess > middle
    }

    /// Returns the time of the sensor's last usable value. A single value does not count for an erratic sensor.
    private func lastUsableValue(after failure: EquipmentFailure) -> Duration? {
        let entries = values[failure.name].filter { failure.board == nil || $0.newest?.source.board == failure.board }
        return entries.map(\.health).filter { health in
            let isCalm = health.loss == nil && !health.isErratic(now: now)
            return failure.kind != .erratic || isCalm
        }.compactMap(\.usableAt).max()
    }

    /// Returns when the device has last sent anything, if only its long silence was the failure.
    private func lastSign(after failure: EquipmentFailure) -> Duration? {
        guard failure.isEstimate, failure.initialDuration >= RuleTiming.longestSilence,
            !values[failure.name].contains(where: { $0.health.hasStopped(now: now) })
        else { return nil }
        return SiteSeries(description: failure.name, board: failure.board).flatMap(values.silences.heardAt)
    }

    /// Returns `true` if the sensor has connected again after its last will, and may not have sent a value yet.
    func isBackOnline(_ failure: EquipmentFailure) -> Bool {
        failure.kind == .silent && values[failure.name].contains { $0.health.loss?.isOnline == true }
    }

    /// Returns the time within which the sensor sends a value if it works again; zero if it is still offline.
    func timeForNextValue(after failure: EquipmentFailure) -> Duration {
        values[failure.name].contains { $0.health.loss?.isOnline == false } ? .zero : failure.reportTime
    }

    /// Returns `true` if a rule of this gateway still depends on the fault's equipment, so that its repair would be
    /// noticed here.
    func isWatched(_ fault: Fault) -> Bool {
        guard let failure = fault.failure, !fault.isCutOff, [nil, gateway].contains(fault.gateway)
        else { return false }
        return failure.isOfSensor ? isSensorWatched(failure, for: fault) : isRelayWatched(failure)
    }

    private func isRelayWatched(_ failure: EquipmentFailure) -> Bool {
        guard let managed = relay(named: failure.name), [nil, gateway].contains(failure.board) else {
            return false
        }
        return managed.obstacle != nil || !rules.dependents(on: DeviceID(failure.name), series: []).isEmpty
    }

    private func isSensorWatched(_ failure: EquipmentFailure, for fault: Fault) -> Bool {
        guard let source = SiteSeries(description: failure.name, board: failure.board) else { return false }
        var inputs = needs(of: fault).map(\.series)
        if let rule = alarm(of: fault) {
            if watches(rule, source) { return true }
            let results = rules.derived.map { Series(device: .derived, metric: $0.rule.name) }
            inputs += results.filter(rule.matches).map(\.description)
        }
        for _ in 0...Self.depthLimit {
            if inputs.contains(failure.name) { return true }
            inputs = inputs.compactMap(derivedRule).flatMap(\.inputs)
        }
        return false
    }
}
