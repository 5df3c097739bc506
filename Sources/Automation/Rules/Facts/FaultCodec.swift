import Model

// The released record of a fault has four strings: a code, a subject, a place and a sentence. Gateways of all versions
// share these records, so the record cannot grow. This file translates it, and reads from the sentence what the record
// has no field for: the incident, and the equipment of a fault that was not traced.

// The place begins with the fault's gateway. A failure adds lines to
// it: its kind, name and board, its two times in milliseconds, and the sum of its flags.
extension Fault {
    private static let outageFlag: Int = 1
    private static let estimateFlag: Int = 2

    var storedPlace: String? {
        guard let failure else { return gateway }
        let times = [failure.initialDuration, failure.reportTime].map { String(max(0, $0.nanoseconds / 1_000_000)) }
        let names: [String] = [gateway ?? "", failure.kind.rawValue, failure.name, failure.board ?? ""]
        var flags = 0
        if failure.isInOutage { flags |= Self.outageFlag }
        if failure.isEstimate { flags |= Self.estimateFlag }
        return (names + times + [String(flags)]).joined(separator: "\n")
    }

    init(code: String, subject: String, storedPlace: String?, sentence: String) {
        let kind = ConditionKind(code: code)
        let lines = (storedPlace ?? "").split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        let times: [Duration] = lines.dropFirst(4).prefix(2).compactMap { UInt64($0) }.map {
            .milliseconds(min($0, 1 << 40))
        }
        guard lines.count == 7, times.count == 2, let failureKind = EquipmentFailure.Kind(rawValue: lines[1]) else {
            self.init(kind: kind, subject: subject, gateway: storedPlace, sentence: sentence)
            return
        }
        let flags = Int(lines[6]) ?? 0
        let failure = EquipmentFailure(
            kind: failureKind, name: lines[2], board: lines[3].isEmpty ? nil : lines[3], initialDuration: times[0],
            reportTime: times[1], isInOutage: flags & Self.outageFlag != 0, isEstimate: flags & Self.estimateFlag != 0)
        self.init(
            kind: kind, subject: subject, gateway: lines[0].isEmpty ? nil : lines[0], sentence: sentence,
            failure: failure)
    }
}

/// Identifies an ``Incident`` that was announced. The records of its faults have no field for that, so they all have
/// its headline as their sentence.
struct IncidentID: Hashable, Sendable {
    fileprivate let headline: String

    init(of incident: Incident) { headline = incident.headline }

    fileprivate init(headline: String) { self.headline = headline }
}

extension Fault {
    /// The incident with which the fault was announced. It has no meaning before that.
    var incident: IncidentID {
        get { IncidentID(headline: sentence) }
        set { sentence = newValue.headline }
    }

    /// Returns `true` if a fault without a ``failure`` is about this sensor or relay. Only the sentence of its record
    /// has that name.
    func isAbout(equipment name: String) -> Bool { sentence.contains(name) }
}

extension AlarmEvent {
    /// Returns `true` if this line of the history is the beginning of that incident. One line may have several.
    func announces(_ incident: IncidentID) -> Bool {
        alarm == NotificationMessage.faultsName && isBeginning && text.contains(incident.headline)
    }
}
