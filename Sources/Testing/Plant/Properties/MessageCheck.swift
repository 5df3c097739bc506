// Pure.

/// Checks ``PlantProperty/noFalseMessage`` and ``PlantProperty/noEarlyEnd`` for one piece of equipment. It reads the
/// texts as a person would.
struct MessageCheck: Sendable {
    enum Subject: Sendable {
        case board(Int, name: String)
        case sensor(Sensor)
        case relay(PlantDevice)
        /// A sound relay that is wanted while its partner runs.
        case interlock(PlantDevice, partner: PlantDevice)
        case meter
        case network
        /// The pump house has none, so only a dead flow sensor excuses its alarm.
        case leak
        /// A sensor of the ``Yard`` that is only quiet, or has `sleeps`.
        case quietSensor(Sensor)
    }

    /// Devices reconnect and report within this time, so a message may cross the repair.
    private static let crossingTime = Judge.reactionTime * 2

    let subject: Subject
    /// Since gateways have last had a reason to accuse it; `nil` if they never had.
    private var soundTime: Duration?
    /// For how long it has been broken, while gateways could have said so.
    private var brokenTime = Duration.zero
    private var isTold = false

    init(_ subject: Subject) { self.subject = subject }

    private var phrases: (beginnings: [String], end: String?) {
        switch subject {
        case .board(_, let name):
            return (
                ["gateway \(name) does not answer", "gateway \(name) reaches no"], "gateway \(name) did not answer"
            )
        case .sensor(let sensor):
            let name = "sensor " + sensor.name + (sensor.name.contains("/") ? "" : "/value")
            return (["\(name) is silent"], "\(name) was silent")
        case .relay(let relay):
            let name = "relay " + relay.rawValue
            return (["\(name) should be", "\(name) does not", "\(name) did not follow"], "\(name) did not answer")
        case .interlock(let relay, let partner): return ([Self.blockage(of: relay, by: partner)], nil)
        case .meter: return (["device meter can be read", "meter/power is silent"], "meter/power was silent")
        case .network: return (["devices are out of reach"], "devices were out of reach")
        case .leak: return (["ALARM stray-flow"], nil)
        case .quietSensor(let sensor):
            let name = sensor.device
            return (["sensor \(name)", "(\(name)", ", \(name)", "and \(name))"], nil)
        }
    }

    private static func blockage(of relay: PlantDevice, by partner: PlantDevice) -> String {
        "relay \(relay.rawValue) should be on, but \(partner.rawValue) is on"
    }

    /// The part of a message that tells of new faults, without what another check judges.
    private func accusations(in text: String) -> Substring {
        let present = MessageParts(text).news
        guard case .relay(let relay) = subject, let partner = ExampleSite.needs(of: relay).interlock else {
            return present
        }
        return present.replacing(Self.blockage(of: relay, by: partner), with: "")
    }

    private func isBroken(in plant: Plant) -> Bool {
        switch subject {
        case .board(let board, _): !plant.works(board: board)
        case .sensor(let sensor): plant.isDead(sensor)
        case .relay(let relay): !plant.hasPower(relay)
        case .interlock(let relay, let partner): plant.isOn(partner) && !plant.isOn(relay)
        case .meter: !plant.hasPower(.meter)
        case .network: plant.faults.contains(.noWiFi)
        case .leak: plant.isDead(ExampleSite.flow)
        case .quietSensor: false
        }
    }

    /// `true` if no gateway could tell it from a broken one.
    private func seemsBroken(in plant: Plant) -> Bool {
        switch subject {
        case .board: plant.isSplit
        case .sensor, .meter, .interlock: plant.capableBoards.isEmpty
        case .relay(let relay): plant.capableBoards.isEmpty || plant.mayBePaused(relay)
        case .network:
            plant.capableBoards.isEmpty
                || plant.faults.count(where: \.isOfDevice) > (plant.yard == .withoutSleeps ? 0 : 1)
        case .leak, .quietSensor: false
        }
    }

    mutating func advance(by elapsed: Duration, in plant: Plant) {
        let isBroken = isBroken(in: plant)
        if plant.canNotify { soundTime? += elapsed }
        if isBroken || seemsBroken(in: plant) { soundTime = .zero }
        // Equipment that no rule needs has no fault.
        brokenTime = isBroken && plant.canNotify && plant.edition == .original ? brokenTime + elapsed : .zero
        if brokenTime == .zero { isTold = false }
    }

    mutating func notified(_ text: String, _ verdicts: inout Verdicts) {
        let (beginnings, end) = phrases
        if beginnings.contains(where: accusations(in: text).contains) {
            let isFalse = soundTime.map { $0 > Self.crossingTime } ?? true
            verdicts.forbid(.falseMessage, of: beginnings[0], isWrong: isFalse, "\"\(text)\" is not true")
            if !isFalse, brokenTime == .zero {
                verdicts.excuse(.falseMessage, "the equipment has seemed broken within the last minute")
            }
            isTold = brokenTime > Judge.reactionTime
            if isTold, end != nil { verdicts.countChance(of: .earlyEnd) }
        } else if isTold, let end, MessageParts(text).ends.contains(end) {
            verdicts.fail(.earlyEnd, of: end, "\"\(text)\" has come before the repair")
        }
    }
}
