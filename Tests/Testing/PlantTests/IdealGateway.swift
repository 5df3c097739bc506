@testable import Plant

/// Does for a plant what its properties ask for, at once, whenever a board is capable. It may have one mistake.
struct IdealGateway {
    enum Mistake: CaseIterable {
        case relayNotRestored
        case relayOnWithoutSensor
        case startOnOldReading
        case noHysteresis
        case powerHeldWithoutMeter
        case energyOfAbsentBoardLost
        case frostAfterSilenceNotNotified
        case silenceOfAbsentBoardNotified
        case alwaysOK
        case powerCutCountsAsRun
        case holdPausedByDeadRelay
        case secondFailureNotNotified
    }

    private(set) var judge: Judge
    private let mistake: Mistake?
    private var readings: [String: (value: Double, at: Duration)] = [:]
    private var wanted: [PlantDevice: Bool] = [:]
    private var phone: [String: BedState] = [:]
    private var violatedSince: [String: Duration] = [:]
    private var activeAlarms: Set<String> = []
    private var failedDevices: Set<String> = []
    private let alarms: [PlantAlarm]
    private var servedSince = Duration.zero
    private var runSeconds = 0
    private var restsUntil = Duration.zero
    private var power = 0.0
    private var energy = 0.0

    private var plant: Plant { judge.plant }

    init(_ scenario: PlantScenario, mistake: Mistake? = nil) {
        judge = Judge(scenario)
        self.mistake = mistake
        alarms = PlantAlarm.all(in: scenario)
        var events = scenario.events[...]
        while plant.now < scenario.length {
            while let (time, event) = events.first, time <= plant.now {
                events.removeFirst()
                judge.apply(event)
                if case .end(.board) = event { boardReturned() }
            }
            passSecond()
        }
    }

    private mutating func boardReturned() {
        if mistake == .startOnOldReading { judge.see(.switched(.pump, isOn: true)) }
        if mistake == .silenceOfAbsentBoardNotified { notify(Plant.beds[0], .silent) }
    }

    private mutating func passSecond() {
        let sent = judge.advance(by: .seconds(1)).readings
        if plant.isOn(.pump) || mistake == .powerCutCountsAsRun && wanted[.pump] == true { runSeconds += 1 }
        guard !plant.capableBoards.isEmpty else {
            servedSince = plant.now
            return
        }
        for (sensor, value) in sent {
            judge.see(.delivered(sensor: sensor.name, value: value))
            readings[sensor.name] = (value, plant.now)
        }
        for loop in Plant.loops { control(loop) }
        for bed in Plant.beds { watch(bed) }
        for alarm in alarms { watch(alarm) }
        reportFailures()
        countEnergy()
        for board in 0..<plant.boards { judge.see(.missing(boards: [board], isTrue: !plant.hasPower(board: board))) }
        let isWell = Plant.loops.allSatisfy { !isSilent($0.sensor) && plant.hasPower($0.relay) }
        judge.see(.heartbeat(isOK: isWell || mistake == .alwaysOK))
    }

    private func isSilent(_ sensor: Sensor) -> Bool {
        plant.now - max(readings[sensor.name]?.at ?? .zero, servedSince) > PlantRules.silence
    }

    private mutating func control(_ loop: Loop) {
        guard let (value, time) = readings[loop.sensor.name], time > servedSince else {
            return judge.see(.switched(loop.relay, isOn: false))
        }
        let earlier = wanted[loop.relay] ?? false
        let limits = loop.limits
        let offAbove = mistake == .noHysteresis ? limits.lowerBound : limits.upperBound
        var isOn = value < limits.lowerBound || earlier && value <= offAbove
        if isSilent(loop.sensor), mistake != .relayOnWithoutSensor { isOn = false }
        if loop.relay == .pump {
            if .seconds(runSeconds) >= PlantRules.longestRun { restsUntil = plant.now + PlantRules.rest }
            if plant.now < restsUntil { isOn = false }
            if !isOn { runSeconds = 0 }
        }
        wanted[loop.relay] = isOn
        if isOn != earlier || mistake != .relayNotRestored { judge.see(.switched(loop.relay, isOn: isOn)) }
    }

    private mutating func watch(_ bed: Sensor) {
        if isSilent(bed) { return notify(bed, .silent) }
        guard let (value, time) = readings[bed.name], time == plant.now else { return }
        let isFrozen = value < PlantRules.frost.lowerBound
        if isFrozen, phone[bed.name] == .silent, mistake == .frostAfterSilenceNotNotified { return }
        notify(bed, isFrozen ? .frozen : .normal)
    }

    private mutating func watch(_ alarm: PlantAlarm) {
        guard let value = readings[alarm.sensor.name]?.value else { return }
        let subject = "\(alarm.name): \(alarm.sensor.series)"
        guard alarm.isViolated(by: value) else {
            violatedSince[subject] = nil
            if activeAlarms.remove(subject) != nil { judge.see(.message("cleared \(subject) is \(value)")) }
            return
        }
        let isPaused = mistake == .holdPausedByDeadRelay && !plant.hasPower(.pump)
        let since = (violatedSince[subject] ?? plant.now) + .seconds(isPaused ? 1 : 0)
        violatedSince[subject] = since
        if plant.now - since >= alarm.hold, activeAlarms.insert(subject).inserted {
            judge.see(.message("ALARM \(subject) is \(value)"))
        }
    }

    private mutating func reportFailures() {
        let failed = Set(
            Plant.loops.map(\.sensor).filter(isSilent).map(\.device)
                + Plant.loops.map(\.relay).filter { !plant.hasPower($0) }.map(\.rawValue))
        if mistake != .secondFailureNotNotified || failedDevices.isEmpty {
            for device in failed.subtracting(failedDevices) { judge.see(.message("FAULT: \(device)")) }
        }
        for device in failedDevices.subtracting(failed) { judge.see(.message("fault ended: \(device)")) }
        failedDevices = failed
    }

    private mutating func notify(_ bed: Sensor, _ state: BedState) {
        if phone.updateValue(state, forKey: bed.name) ?? .normal != state { judge.see(.notified(bed: bed.name, state)) }
    }

    private mutating func countEnergy() {
        if plant.hasPower(.meter) || mistake != .powerHeldWithoutMeter { power = plant.power }
        if plant.capableBoards.count == plant.boards || mistake != .energyOfAbsentBoardLost { energy += power / 3600 }
        judge.see(.total(energy))
    }
}
