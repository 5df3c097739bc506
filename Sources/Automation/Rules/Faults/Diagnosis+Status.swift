package import Model

extension Diagnosis {
    /// The conditions of the status that have one cause.
    private struct Group {
        /// Usually there is one. The sensors that one alarm lacks may have failed in several incidents.
        var incidents: [Incident]
        /// The places of the conditions in the status, with that of the cause first.
        var places: [Int]

        var cause: Fault { incidents[0].cause.fault }

        /// The sentence about the cause. A stuck relay keeps its own, which has the wanted state and its answer.
        var sentence: String {
            let isStuckRelay = cause.kind == .relayNotFollowing && cause.failure?.isAbsence != true
            return isStuckRelay && incidents.count == 1 ? cause.sentence : FaultText.joined(incidents.map(\.headline))
        }
    }

    /// Gives the conditions of a status their causes, as notifications would. Within each severity, causes come first.
    package func explained(_ conditions: [Condition], wall: UnixTime) -> [Condition] {
        guard !conditions.isEmpty else { return [] }
        let groups = groups(among: conditions, wall: wall)
        var explained = conditions
        for group in groups.reversed() {
            let sentence = group.sentence
            for place in group.places { explained[place].cause = sentence }
            if let remedy = group.cause.failure?.remedy { explained[group.places[0]].remedy = remedy }
        }
        let order = (groups.flatMap(\.places) + conditions.indices).distinct
        return order.map { explained[$0] }.sorted { $0.severity > $1.severity }
    }

    /// Returns the groups that say more than a condition alone: those with several conditions, or with equipment.
    private func groups(among conditions: [Condition], wall: UnixTime) -> [Group] {
        let faults = conditions.map {
            Fault(kind: ConditionKind(code: $0.code), subject: $0.subject, gateway: $0.peer, sentence: $0.text)
        }
        let symptoms = zip(conditions, faults).flatMap { condition, fault in
            let age: Duration = .milliseconds(wall.rawValue &- (condition.since ?? wall).rawValue)
            return traced(fault).map { Symptom(fault: $0, lasted: $0.failure?.initialDuration ?? age) }
        }
        var groups: [Group] = []
        for incident in Incident.all(among: symptoms, rules) {
            let places = incident.symptoms.flatMap { symptom in
                var untraced = symptom.fault
                untraced.failure = nil
                return faults.indices.filter { faults[$0] == untraced }
            }
            if let index = groups.firstIndex(where: { $0.places.contains(where: places.contains) }) {
                groups[index].incidents.append(incident)
                groups[index].places += places
            } else if places.count > 1 || incident.cause.fault.failure != nil {
                groups.append(Group(incidents: [incident], places: places))
            }
        }
        return groups
    }
}

extension EquipmentFailure {
    /// What the owner should do; `nil` if the remedy of the condition fits.
    fileprivate var remedy: String? {
        switch kind {
        case _ where isInOutage: "check the access point, the cables and the power of these devices"
        case _ where isEstimate: "check the sensor; if such a pause is normal, set `silent` in the [[alarm]]"
        case .silent:
            "check the sensor's power and connection; set `sleeps = true` if it is offline by design, "
                + "or run covey devices retire if it is gone permanently"
        case .valueless, .erratic: "check the sensor and its wires: covey devices shows its last error"
        case .unanswered, .stuckOff, .stuckOn, .cutOff: nil
        }
    }
}
