// Pure.
package import Model

/// A node with ESPHome. It sends its numbers every minute and its booleans when they change, and retains all of them.
package struct ESPHome: Firmware {
    private var equipment: Equipment
    private var nextReport: UnixTime?
    /// The end of its present wake or sleep.
    private var phaseEnd: UnixTime?
    package private(set) var isAsleep: Bool = false

    package init(_ equipment: Equipment) { self.equipment = equipment }

    package var client: ClientSettings { ClientSettings(will: status("offline")) }
    package var farewell: [Publication] { [status("offline")] }

    package mutating func boot(now: UnixTime) {
        isAsleep = false
        phaseEnd = equipment.sleep.map { now + $0.awake }
        nextReport = now + interval
    }

    package mutating func connected(now: UnixTime) -> [Publication] {
        [status("online")] + equipment.present.map(state)
    }

    package mutating func advance(to now: UnixTime) -> [Publication] {
        if phaseEnd.expires(at: now), let sleep = equipment.sleep {
            guard !isAsleep else {
                boot(now: now)
                return []
            }
            isAsleep = true
            phaseEnd = now + sleep.asleep
            nextReport = nil
            return farewell
        }
        guard nextReport.expires(at: now) else { return [] }
        nextReport = now + interval
        return equipment.present.filter { !$0.value.isFlag }.map(state)
    }

    package mutating func apply(_ handling: Handling, to device: String, now: UnixTime) -> [Publication] {
        guard case .set(let metric, let value) = handling else { return [] }
        equipment.values[metric] = value
        return value.isFlag ? [state(metric, value)] : []
    }

    private var interval: Duration { equipment.interval ?? .seconds(60) }

    private func status(_ word: String) -> Publication {
        Publication(equipment.name + "/status", word, isRetained: true)
    }

    private func state(_ metric: String, _ value: Measured) -> Publication {
        let payload =
            switch value {
            case .number(let number): "\(number)"
            case .flag(let isOn): isOn ? "ON" : "OFF"
            case .text(let text): text
            case .broken, .absent: "nan"
            }
        let component = value.isFlag ? "binary_sensor" : "sensor"
        return Publication("\(equipment.name)/\(component)/\(metric)/state", payload, isRetained: true)
    }
}
