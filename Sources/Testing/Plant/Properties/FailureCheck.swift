// Pure.

/// Checks that a message names or counts each failure of a sensor or relay that a control needs, whatever else fails.
struct FailureCheck: Sendable {
    private let fault: PlantFault
    private let device: String
    private let allowance: Duration
    private var isNotified: Bool = false

    private init(_ fault: PlantFault, of device: String, noticeTime: Duration) {
        self.fault = fault
        self.device = device
        allowance = noticeTime + PlantRules.faultDelay + Judge.reactionTime * 2
    }

    static func all(in scenario: PlantScenario) -> [FailureCheck] {
        guard scenario.alarmFile == .site else { return [] }
        let sensors = scenario.example?.supply.probes ?? Plant.loops.map(\.sensor)
        let maximumAge = scenario.example == nil ? PlantRules.silence : ExampleSite.maximumAge
        return sensors.map { FailureCheck(.deadProbe($0.name), of: $0.device, noticeTime: maximumAge) }
            + scenario.relays.map { FailureCheck(.deviceOff($0), of: $0.rawValue, noticeTime: Judge.reactionTime) }
    }

    func check(_ plant: Plant, _ verdicts: inout Verdicts) {
        verdicts.limit(
            .missedDevice, of: device, to: allowance,
            while: plant.faults.contains(fault) && plant.owesMessages && plant.edition == .original,
            isWrong: !isNotified, "the phone has not got that \(fault)")
    }

    mutating func notified(_ message: MessageParts, in plant: Plant) {
        let names = [device, "new-" + device]
        let isStillWrong = names.contains { MessageParts.names($0, in: message.lasting) }
        if !isStillWrong, names.contains(where: { MessageParts.names($0, in: message.ends) }) { isNotified = false }
        guard message.news.contains("FAULT: ") || message.news.contains(" silent") else { return }
        if names.contains(where: { MessageParts.names($0, in: message.news) }) { isNotified = true }
        if message.countsFaults, plant.faults.contains(fault) { isNotified = true }
    }
}
