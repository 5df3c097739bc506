import Duties
import Model

/// An ``Incident`` whose beginning a notifier has got, as the fact set has it.
struct NotifiedIncident {
    /// One fault of the incident.
    struct Member {
        let entry: FactSet.Entry
        let symptom: Symptom

        var fault: Fault { symptom.fault }
    }

    /// The cause, followed by its consequences.
    let members: [Member]

    var cause: Member { members[0] }

    /// Returns the incidents that the notifier takes to be active, the oldest first.
    static func all(of notifier: RuleSet.Notifier, _ step: Step) -> [NotifiedIncident] {
        let members = step.index.faults(notifiedTo: notifier.duty).map { entry, fault in
            let timeBeforeEntry = fault.failure?.initialDuration ?? notifier.delay(of: fault)
            return Member(entry: entry, symptom: Symptom(fault: fault, lasted: timeBeforeEntry + step.age(of: entry)))
        }
        let byIncident: [IncidentID: [Member]] = Dictionary(grouping: members, by: \.fault.incident)
        return members.map(\.fault.incident).distinct.compactMap { byIncident[$0].map(NotifiedIncident.init) }
    }

    /// Enters all faults of an incident in the fact set as notified, and returns them.
    @discardableResult
    static func add(_ incident: Incident, for notifier: DutyID, _ step: inout Step) -> [Fault] {
        incident.symptoms.map { add($0, to: IncidentID(of: incident), for: notifier, &step) }
    }

    /// Enters one fault in the fact set as a notified part of an incident, and returns it.
    @discardableResult
    static func add(_ symptom: Symptom, to incident: IncidentID, for notifier: DutyID, _ step: inout Step) -> Fault {
        var fault = symptom.fault
        fault.incident = incident
        fault.failure?.initialDuration = symptom.lasted
        step.add(.notifiedFault(fault, notifier: notifier))
        return fault
    }
}
