import Catalogue
import Model

/// Puts faults into sentences that fit a lock screen, with the names that the owner has given.
struct FaultText {
    private static let listedNames = 3
    private static let listedHeadlines = 3
    /// The sentence of a fault is cut after so many Unicode scalars, as it may quote an error of any length.
    private static let longestSentence: Int = 300

    private let rules: RuleSet

    init(_ rules: RuleSet) { self.rules = rules }

    /// Returns the sentence with which a fault is recorded.
    ///
    /// - Parameters:
    ///   - text: The sentence that the status has.
    ///   - gateway: The gateway that has found the fault, if people need to know that.
    static func sentence(of kind: ConditionKind, subject: String, text: String, foundOn gateway: String?) -> String {
        let place = gateway.map { "on \($0), " } ?? ""
        let whole = kind == .peerMissing ? "gateway \(subject) does not answer" : place + text
        return String(whole.unicodeScalars.prefix(longestSentence))
    }

    /// Returns the sentence about a gateway that is cut off.
    static func cutOff(_ gateway: String, isPast: Bool) -> String {
        "gateway \(gateway) \(isPast ? "reached" : "reaches") no other gateway and no device"
    }

    /// Returns the headline of an ``Incident``.
    ///
    /// - Parameter faults: Its faults, with the cause first.
    func headline(of faults: [Fault]) -> String {
        let cause = faults[0]
        let devices = faults.absentDevices.filter { cause.failure != nil || $0 != cause.subject }
        if cause.failure?.isInOutage == true {
            return "\(devices.count) devices are out of reach (\(names(devices))): their network or power may be down"
        }
        // Each board reports the same sink.
        let receivers = faults.filter { $0.isOfKind(.sinkUnavailable, .notifierFailing) }.map(\.subject)
            .reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }
        if cause.isOfKind(.sinkUnavailable), receivers.count > 1 {
            return "nothing reaches \(Self.list(receivers)): the uplink may be down"
        }
        guard cause.failure == nil, !devices.isEmpty else { return sentence(about: cause) }
        return sentence(about: cause) + "; out of reach: " + names(devices)
    }

    private func sentence(about cause: Fault) -> String {
        if let failure = cause.failure {
            // The own sentence of a stuck relay says more: the wanted state, and its answer.
            let isStuckRelay =
                cause.kind == .relayNotFollowing && cause.subject == failure.name && !failure.isAbsence
            if !isStuckRelay { return sentence(about: failure) }
        }
        return cause.sentence.replacing("relay \(cause.subject) ", with: "relay \(name(cause.subject)) ")
    }

    /// Returns a sentence such as `sensor air/t is silent`.
    func sentence(about failure: EquipmentFailure, isPast: Bool = false) -> String {
        let place = failure.board.map { " on \($0)" } ?? ""
        let sensor = "sensor " + title(of: failure) + place
        let relay = "relay " + name(failure.name) + place + (isPast ? " did not" : " does not")
        switch failure.kind {
        case .silent: return sensor + (isPast ? " was silent" : " is silent")
        case .valueless: return sensor + (isPast ? " had" : " has") + " no usable value"
        case .erratic: return sensor + (isPast ? " kept" : " keeps") + " losing its value"
        case .unanswered: return relay + " answer"
        case .stuckOff: return relay + " switch on"
        case .stuckOn: return relay + " switch off"
        case .cutOff: return Self.cutOff(failure.name, isPast: isPast)
        }
    }

    /// Returns the sentence for a notified fault that is over. It leaves out what follows a semicolon, as that is an
    /// outlook or a remedy.
    func pastSentence(about cause: Fault) -> String {
        guard let failure = cause.failure else {
            switch cause.kind {
            case .peerMissing: return "gateway \(cause.subject) did not answer"
            case .brokerUnavailable: return "broker \(cause.subject) was out of reach"
            case .bridgeOffline: return "zigbee2mqtt (device \(cause.subject)) was offline"
            case .sinkUnavailable: return "nothing reached the upload \(cause.subject)"
            case .notifierFailing: return "nothing reached the notifier \(cause.subject)"
            case .deviceUnreadable: return "device \(name(cause.subject)) could not be read"
            default: return String(cause.sentence.prefix { $0 != ";" })
            }
        }
        return sentence(about: failure, isPast: true)
    }

    /// Returns the sentence for several devices that are back from one outage.
    func pastSentence(aboutOutageOf devices: [String]) -> String {
        "\(devices.count) devices were out of reach (\(names(devices)))"
    }

    /// Returns the sentence for a notified fault that has ended without a repair.
    func removal(of fault: Fault) -> String {
        guard let failure = fault.failure, failure.kind != .cutOff else {
            return "gateway \(fault.subject) was removed from the cluster"
        }
        return failure.isOfSensor ? "sensor \(title(of: failure)) is no longer in use" : removal(ofRelay: failure.name)
    }

    /// Returns the sentence for the faults of a relay that was removed or renamed.
    func removal(ofRelay device: String) -> String { "relay \(name(device)) is no longer in use" }

    /// Returns the text that announces faults, and what they stop.
    ///
    /// - Parameter faults: Each has the headline of its incident as its sentence.
    func beginning(of faults: [Fault]) -> String {
        let stopped = faults.flatMap { StoppedRule.all(by: $0, among: faults, rules) }.map(name).distinct
        let blinding = faults.filter { $0.isOfKind(.alarmUnable) && $0.failure != nil }
        let alarms = blinding.map { "alarm " + $0.subject }.distinct
        let estimated = blinding.filter { $0.failure?.isEstimate == true }.map { "alarm " + $0.subject }
        var sentences = ["FAULT: " + Self.headlines(of: faults)]
        if !stopped.isEmpty { sentences.append("That stops " + Self.list(stopped)) }
        if !alarms.isEmpty { sentences.append("The state of \(Self.list(alarms)) is unknown") }
        if !estimated.isEmpty {
            sentences.append("If such a pause is normal, set `silent` in " + Self.list(estimated.distinct))
        }
        return sentences.joined(separator: ". ")
    }

    /// Returns what follows the text of an end.
    ///
    /// - Parameter lasting: The sentences of the faults that last, joined; `nil` if there are none.
    static func remainder(_ lasting: String?) -> String { lasting.map { ". Still wrong: " + $0 } ?? "" }

    /// Returns the text that announces the end of faults.
    ///
    /// - Parameter faults: Each has a ``pastSentence(about:)`` as its sentence.
    func end(of faults: [Fault]) -> String {
        let cutOff = faults.filter(\.isCutOff).map(\.subject).distinct
        let isOfCutOff = { (fault: Fault) in fault.isOfKind(.peerMissing) && cutOff.contains(fault.subject) }
        guard var first = faults.first(where: \.isCutOff) else {
            return "fault ended: " + Self.headlines(of: faults)
        }
        if cutOff.count > 1 { first.sentence = "the local network was down" }
        return "fault ended: " + Self.headlines(of: [first] + faults.filter { !isOfCutOff($0) })
    }

    private func name(of rule: StoppedRule) -> String {
        switch rule {
        case .control(let control): "control " + control
        case .relay(let device): "relay " + name(device)
        }
    }

    private func name(_ device: String) -> String {
        DeviceID(validating: device).flatMap(rules.catalogue.name) ?? device
    }

    private func names(_ devices: [String]) -> String { Self.list(devices.map(name)) }

    private func title(of failure: EquipmentFailure) -> String {
        let source = SiteSeries(description: failure.name, board: failure.board)
        let title = source.flatMap { rules.catalogue.title(of: $0.series, on: $0.board) }
        return title.map { "\($0) (\(failure.name))" } ?? failure.name
    }

    private static func headlines(of faults: [Fault]) -> String { joined(faults.map(\.sentence).distinct) }

    /// Joins the first few sentences, and counts the others.
    static func joined(_ all: [String]) -> String {
        let more = all.count > listedHeadlines ? "; and \(all.count - listedHeadlines) more" : ""
        return all.prefix(listedHeadlines).joined(separator: "; ") + more
    }

    /// Returns a list such as `a, b, c and 2 more`.
    ///
    /// - Parameter unnamed: The number of further items whose names are not known.
    static func list(_ names: [String], unnamed: Int = 0) -> String {
        var shown = names
        if names.count > listedNames + 1 || unnamed > 0 {
            shown = Array(names.prefix(listedNames))
            shown.append("\(names.count + unnamed - shown.count) more")
        }
        guard let last = shown.last, shown.count > 1 else { return shown.joined() }
        return shown.dropLast().joined(separator: ", ") + " and " + last
    }
}
