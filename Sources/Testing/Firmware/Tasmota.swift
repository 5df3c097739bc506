// Pure.
package import Model

/// Tasmota 14. It reports every five minutes, and has at most one relay.
package struct Tasmota: Firmware {
    private static let firstReportDelay: Duration = .seconds(5)

    private var equipment: Equipment
    private var power: Bool = false
    /// 0 for off, 1 for on, and 3 for the last state.
    private var powerOnState: Int = 3
    private var pulseTime: Int = 0
    private var pulseEnd: UnixTime?
    /// No `POWER` ends this timer.
    private var timedPowerEnd: UnixTime?
    private var nextReport: UnixTime?
    private var hasConnected: Bool = false

    package init(_ equipment: Equipment) { self.equipment = equipment }

    package var client: ClientSettings {
        ClientSettings(
            will: Publication(topic("tele", "LWT"), "Offline", isRetained: true, qos: 1),
            subscription: topic("cmnd", "#"), retryPause: .seconds(10))
    }

    package var isOn: Bool? { equipment.hasRelay ? power : nil }

    package mutating func boot(now: UnixTime) {
        (timedPowerEnd, nextReport, hasConnected) = (nil, nil, false)
        _ = setPower(powerOnState == 3 ? power : powerOnState == 1, now: now)
    }

    /// Only the first connection after a boot gets the state, and a report.
    package mutating func connected(now: UnixTime) -> [Publication] {
        let birth = [Publication(topic("tele", "LWT"), "Online", isRetained: true)]
        guard !exchange(&hasConnected, with: true) else { return birth }
        nextReport = now + Self.firstReportDelay
        return birth + powerState
    }

    package mutating func advance(to now: UnixTime) -> [Publication] {
        let expiries = [pulseEnd.expires(at: now), timedPowerEnd.expires(at: now)]
        let switching = expiries.contains(true) ? setPower(false, now: now) : []
        guard nextReport.expires(at: now) else { return switching }
        nextReport = now + interval
        let state = Publication(topic("tele", "STATE"), stateDocument(now))
        // It leaves the message out if no sensor has answered.
        let values = equipment.present.filter { $0.metric != "TempUnit" }
        guard !values.isEmpty else { return switching + [state] }
        let hasTemperature = values.contains { $0.metric.hasSuffix(".Temperature") }
        let unit = hasTemperature ? [#""TempUnit":"# + (equipment.values["TempUnit"] ?? .text("C")).json] : []
        let sensors = jsonObject([Self.timeMember(now)] + jsonMembers(values) + unit)
        return switching + [state, Publication(topic("tele", "SENSOR"), sensors)]
    }

    package mutating func receive(_ message: Publication, now: UnixTime) -> [Publication] {
        let number = Int(message.payload)
        switch message.topic.split(separator: "/").last?.uppercased() {
        case "POWER", "POWER1":
            return message.payload.isEmpty ? powerState : setPower(message.payload.uppercased() == "ON", now: now)
        case "STATE": return [result(stateDocument(now))]
        case "TELEPERIOD":
            nextReport = now
            return [result(#"{"TelePeriod":\#(interval.components.seconds)}"#)]
        case "PULSETIME1":
            if let number {
                pulseTime = number
                pulseEnd = power ? end(ofPulseAt: now) : nil
            }
            return [result(#"{"PulseTime1":{"Set":\#(pulseTime),"Remaining":0}}"#)]
        case "TIMEDPOWER": return [result(#"{"TimedPower":"Empty"}"#)]
        case "TIMEDPOWER1":
            timedPowerEnd = number.map { now + .milliseconds($0) }
            return number == nil ? [] : setPower(true, now: now)
        case "POWERONSTATE":
            powerOnState = number ?? powerOnState
            return [result(#"{"PowerOnState":\#(powerOnState)}"#)]
        default: return [result(#"{"Command":"Unknown"}"#)]
        }
    }

    package mutating func apply(_ handling: Handling, to device: String, now: UnixTime) -> [Publication] {
        switch handling {
        case .set(let metric, let value):
            equipment.values[metric] = value
            // With SetOption114, a contact reports each change at once.
            guard metric.hasPrefix("Switch") else { return [] }
            return [result(#"{"\#(metric)":{"Action":\#(value.json)}}"#)]
        case .press(let isOn): return setPower(isOn, now: now)
        case .overload:
            let warning = jsonObject([Self.timeMember(now), #""MaxPowerReached":2434"#])
            return [Publication(topic("stat", "WARNING"), warning)] + setPower(false, now: now)
        case .rename(let name):
            // It clears the topic of its will, and restarts.
            let withdrawal = Publication(topic("tele", "LWT"), "", isRetained: true)
            equipment.name = name
            return [withdrawal]
        case .battery: return []
        }
    }

    private var interval: Duration { equipment.interval ?? .seconds(300) }
    private var word: String { power ? "ON" : "OFF" }

    private var powerState: [Publication] {
        equipment.hasRelay ? [result(#"{"POWER":"\#(word)"}"#), Publication(topic("stat", "POWER"), word)] : []
    }

    private mutating func setPower(_ isOn: Bool, now: UnixTime) -> [Publication] {
        power = isOn
        pulseEnd = isOn ? end(ofPulseAt: now) : nil
        return powerState
    }

    /// `PulseTime` counts tenths of a second up to 111, and above that seconds plus 100.
    private func end(ofPulseAt now: UnixTime) -> UnixTime? {
        pulseTime == 0 ? nil : now + (pulseTime <= 111 ? .milliseconds(pulseTime * 100) : .seconds(pulseTime - 100))
    }

    private func stateDocument(_ now: UnixTime) -> String {
        jsonObject([Self.timeMember(now), #""Heap":25"#] + (equipment.hasRelay ? [#""POWER":"\#(word)""#] : []))
    }

    private static func timeMember(_ now: UnixTime) -> String { #""Time":"\#(now.iso8601.prefix(19))""# }
    private func result(_ payload: String) -> Publication { Publication(topic("stat", "RESULT"), payload) }
    private func topic(_ prefix: String, _ last: String) -> String { "\(prefix)/\(equipment.name)/\(last)" }
}
