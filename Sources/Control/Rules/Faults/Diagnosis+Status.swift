package import Model

extension Diagnosis {
    /// Gives the conditions their causes, as notifications would. Within each severity, causes come first.
    package func explained(_ conditions: [Condition], wall: UnixTime) -> [Condition] {
        guard !conditions.isEmpty else { return [] }
        let faults = conditions.map { Fault(code: $0.code, subject: $0.subject, gateway: $0.peer, text: $0.text) }
        let symptoms = zip(conditions, faults).flatMap { condition, fault in
            let age = Duration.milliseconds(wall.rawValue &- (condition.since ?? wall).rawValue)
            return traced(fault).map { Symptom(fault: $0, lasted: $0.failure?.initialDuration ?? age) }
        }
        var groups: [(incidents: [Incident], places: [Int])] = []
        for incident in Incident.all(among: symptoms, rules) {
            let places = incident.symptoms.map(\.fault).flatMap { fault in
                faults.indices.filter { faults[$0].hasSameCondition(as: fault) && faults[$0].text == fault.text }
            }
            // One alarm may lack several sensors.
            if let index = groups.firstIndex(where: { $0.places.contains(where: places.contains) }) {
                groups[index].incidents.append(incident)
                groups[index].places += places
            } else if places.count > 1 || incident.cause.fault.failure != nil {
                groups.append(([incident], places))
            }
        }
        var explained = conditions
        for (incidents, places) in groups.reversed() {
            let lead = incidents[0]
            let isOwnText =
                incidents.count == 1 && lead.cause.fault.isOfKind(.relayNotFollowing)
                && lead.cause.fault.failure?.isAbsence != true
            let cause = isOwnText ? lead.cause.fault.text : FaultText.joined(incidents.map(\.headline))
            for place in places { explained[place].cause = cause }
            if let remedy = lead.cause.fault.failure?.remedy { explained[places[0]].remedy = remedy }
        }
        let order = (groups.flatMap(\.places) + conditions.indices).distinct(by: \.self)
        return order.map { explained[$0] }.sorted { $0.severity > $1.severity }
    }

    /// A fault for each failure behind the condition, or else the condition itself.
    func traced(_ condition: Fault) -> [Fault] {
        let faults = failures(behind: condition).map { failure in
            var fault = condition
            fault.failure = failure
            return fault
        }
        return faults.isEmpty ? [condition] : faults
    }
}

extension EquipmentFailure {
    /// `nil` if that of its condition fits.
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
