import Catalogue
import Model

/// Puts faults into sentences that fit a lock screen, with the names that the owner has given.
struct FaultText {
    private static let listedNames = 3
    private static let listedHeadlines = 3

    private let rules: RuleSet

    init(_ rules: RuleSet) { self.rules = rules }

    /// - Parameter faults: The faults of one ``Incident``, with its cause first.
    func headline(of faults: [Fault]) -> String {
        let cause: Fault = faults[0]
        let devices: [String] = faults.absentDevices.filter { cause.failure != nil || $0 != cause.subject }
        if cause.failure?.isInOutage == true {
            return "\(devices.count) devices are out of reach (\(names(devices))): their network or power may be down"
        }
        let receivers: [String] = faults.filter { $0.isOfKind(.sinkUnavailable, .notifierFailing) }.map(\.subject)
        if cause.isOfKind(.sinkUnavailable), receivers.count > 1 {
            return "nothing reaches \(Self.list(receivers)): the uplink may be down"
        }
        guard cause.failure == nil, !devices.isEmpty else { return sentence(about: cause) }
        return sentence(about: cause) + "; out of reach: " + names(devices)
    }

    private func sentence(about cause: Fault) -> String {
        // The text of a stuck relay has the wanted state, and its answer.
        if let failure = cause.failure,
            !cause.isOfKind(.relayNotFollowing) || cause.subject != failure.name || failure.isAbsence
        {
            return sentence(about: failure)
        }
        return cause.text.replacing("relay \(cause.subject) ", with: "relay \(name(cause.subject)) ")
    }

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
        case .cutOff: return "gateway \(failure.name) \(isPast ? "reached" : "reaches") no other gateway and no device"
        }
    }

    /// For a told fault that is over. What follows a semicolon is an outlook or a remedy, which no longer holds.
    func pastSentence(about cause: Fault) -> String {
        guard let failure = cause.failure else {
            switch cause.code {
            case ConditionKind.peerMissing.code: return "gateway \(cause.subject) did not answer"
            case ConditionKind.brokerUnavailable.code: return "broker \(cause.subject) was out of reach"
            case ConditionKind.bridgeOffline.code: return "zigbee2mqtt (device \(cause.subject)) was offline"
            case ConditionKind.sinkUnavailable.code: return "nothing reached the upload \(cause.subject)"
            case ConditionKind.notifierFailing.code: return "nothing reached the notifier \(cause.subject)"
            case ConditionKind.deviceUnreadable.code: return "device \(name(cause.subject)) could not be read"
            default: return String(cause.text.prefix { $0 != ";" })
            }
        }
        return sentence(about: failure, isPast: true)
    }

    /// Returns the sentence for several devices that are back from one outage.
    func pastSentence(aboutOutageOf devices: [String]) -> String {
        "\(devices.count) devices were out of reach (\(names(devices)))"
    }

    /// For a told fault that has ended without a repair.
    func removal(of fault: Fault) -> String {
        guard let failure = fault.failure, failure.kind != .cutOff else {
            return "gateway \(fault.subject) was removed from the cluster"
        }
        return (failure.isOfSensor ? "sensor " + title(of: failure) : "relay " + name(failure.name))
            + " is no longer in use"
    }

    /// - Parameter faults: Each has its headline as its text.
    func beginning(of faults: [Fault]) -> String {
        let stopped = faults.flatMap { stoppedRules(by: $0, among: faults) }.distinct
        let blinding: [Fault] = faults.filter { $0.isOfKind(.alarmUnable) && $0.failure != nil }
        let alarms: [String] = blinding.map { "alarm " + $0.subject }.distinct
        let estimated: [String] = blinding.filter { $0.failure?.isEstimate == true }.map { "alarm " + $0.subject }
        var sentences: [String] = ["FAULT: " + Self.headlines(of: faults)]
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

    /// - Parameter faults: Each has a ``pastSentence(about:)`` as its text.
    func end(of faults: [Fault]) -> String {
        let cutOff = faults.filter { $0.failure?.kind == .cutOff }.map(\.subject).distinct
        let isOfCutOff = { (fault: Fault) in fault.isOfKind(.peerMissing) && cutOff.contains(fault.subject) }
        guard var first = faults.first(where: { $0.failure?.kind == .cutOff }) else {
            return "fault ended: " + Self.headlines(of: faults)
        }
        if cutOff.count > 1 { first.text = "the local network was down" }
        return "fault ended: " + Self.headlines(of: [first] + faults.filter { !isOfCutOff($0) })
    }

    /// Returns the controls and relays that cannot work because of the fault.
    func stoppedRules(by fault: Fault, among all: [Fault]) -> [String] {
        guard fault.failure != nil else { return [] }
        switch fault.code {
        case ConditionKind.controlUnable.code: return ["control " + fault.subject]
        case ConditionKind.requirementUnknown.code, ConditionKind.relayUnproven.code:
            return ["relay " + name(fault.subject)]
        case ConditionKind.relayNotFollowing.code:
            let failed = all.filter { $0.isOfKind(.relayNotFollowing) }.map(\.subject)
            return rules.controls.filter {
                $0.devices.contains(fault.subject) && $0.devices.allSatisfy(failed.contains)
            }
            .map { "control " + $0.name }
        default: return []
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

    private static func headlines(of faults: [Fault]) -> String { joined(faults.map(\.text).distinct) }

    static func joined(_ all: [String]) -> String {
        let more = all.count > listedHeadlines ? "; and \(all.count - listedHeadlines) more" : ""
        return all.prefix(listedHeadlines).joined(separator: "; ") + more
    }

    /// `a, b, c and 2 more`
    ///
    /// - Parameter unnamed: The number of further items whose names are not known.
    static func list(_ names: [String], unnamed: Int = 0) -> String {
        var shown: [String] = names
        if names.count > listedNames + 1 || unnamed > 0 {
            shown = Array(names.prefix(listedNames))
            shown.append("\(names.count + unnamed - shown.count) more")
        }
        guard let last = shown.last, shown.count > 1 else { return shown.joined() }
        return shown.dropLast().joined(separator: ", ") + " and " + last
    }
}
