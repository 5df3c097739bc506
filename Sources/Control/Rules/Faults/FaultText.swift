import Catalogue
import Model

/// Puts faults into sentences that fit a lock screen, with the names that the owner has given.
struct FaultText {
    private static let listedNames = 3
    private static let listedHeadlines = 3

    private let rules: RuleSet

    init(_ rules: RuleSet) { self.rules = rules }

    /// - Parameters:
    ///   - devices: Those that have vanished with the cause, including its own.
    ///   - receivers: The faults of uploads and notifiers that have begun with it, likewise.
    func headline(of cause: Fault, devices: [String], receivers: [Fault]) -> String {
        if devices.count > 1 {
            return
                "\(devices.count) devices are out of reach (\(Self.list(devices.map(name)))): their network or power may be down"
        }
        if cause.isOfKind(.sinkUnavailable), receivers.count > 1 {
            return "nothing reaches \(Self.list(receivers.map(\.subject))): the uplink may be down"
        }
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
            case ConditionKind.sinkUnavailable.code: return "nothing reached the upload \(cause.subject)"
            case ConditionKind.notifierFailing.code: return "nothing reached the notifier \(cause.subject)"
            case ConditionKind.deviceUnreadable.code: return "device \(name(cause.subject)) could not be read"
            default: return String(cause.text.prefix { $0 != ";" })
            }
        }
        return failure.isInOutage ? "several devices were out of reach" : sentence(about: failure, isPast: true)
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
        let effect = stopped.isEmpty ? "" : ". That stops " + Self.list(stopped)
        return "FAULT: " + Self.headlines(of: faults) + effect
    }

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

    private func stoppedRules(by fault: Fault, among all: [Fault]) -> [String] {
        guard fault.failure != nil else { return [] }
        switch fault.code {
        case ConditionKind.controlUnable.code: return ["control " + fault.subject]
        case ConditionKind.alarmUnable.code: return ["alarm " + fault.subject]
        case ConditionKind.requirementUnknown.code, ConditionKind.relayUnproven.code:
            return ["relay " + name(fault.subject)]
        case ConditionKind.relayNotFollowing.code:
            let failed = all.filter { $0.isOfKind(.relayNotFollowing) }.map(\.subject)
            return rules.controls.filter { $0.devices.allSatisfy(failed.contains) }.map { "control " + $0.name }
        default: return []
        }
    }

    private func name(_ device: String) -> String {
        DeviceID(validating: device).flatMap(rules.catalogue.name) ?? device
    }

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
    static func list(_ names: [String]) -> String {
        let shown =
            names.count > listedNames + 1
            ? Array(names.prefix(listedNames)) + ["\(names.count - listedNames) more"] : names
        guard let last = shown.last, shown.count > 1 else { return shown.joined() }
        return shown.dropLast().joined(separator: ", ") + " and " + last
    }
}
