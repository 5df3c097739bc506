/// One cause with its consequences. People get one headline for it.
struct Incident: Sendable {
    /// The sentence for people. It names or counts every device of the symptoms.
    let headline: String
    /// The cause, followed by its consequences.
    let symptoms: [Symptom]

    var cause: Symptom { symptoms[0] }

    /// Groups the symptoms. Each joins the first incident that has a symptom which explains it.
    static func all(among symptoms: [Symptom], _ rules: RuleSet) -> [Incident] {
        var groups: [[Symptom]] = []
        for var symptom in symptoms.sorted(by: { $0.rank < $1.rank }) {
            symptom.fault.failure?.isInOutage = false
            if let place = groups.firstIndex(where: { $0.contains { $0.explains(symptom, rules) } }) {
                groups[place].append(symptom)
                continue
            }
            // An absent device is taken for the beginning of an outage, so that further ones can join it.
            let mayBeOutage = symptom.fault.failure?.isAbsence == true
            symptom.fault.failure?.isInOutage = mayBeOutage
            groups.append([symptom])
        }
        assert(groups.joined().count == symptoms.count, "a symptom is in no incident, or in several")
        return groups.map { group in
            var group = group
            if group.map(\.fault).absentDevices.count < 2 { group[0].fault.failure?.isInOutage = false }
            return Incident(headline: FaultText(rules).headline(of: group.map(\.fault)), symptoms: group)
        }
    }
}
