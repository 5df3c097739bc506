// Pure.
package import Model

/// A Shelly of Gen 2 with mains power. It reports only changes, and has at most one relay.
package struct Shelly: Firmware {
    private var equipment: Equipment
    private var output: Bool = false
    private var hasTripped: Bool = false
    private var timerEnd: UnixTime?

    package init(_ equipment: Equipment) { self.equipment = equipment }

    /// A Shelly's keep-alive is fixed.
    package var client: ClientSettings {
        ClientSettings(
            will: Publication(equipment.name + "/online", "false", isRetained: true, qos: 1),
            subscription: equipment.name + "/rpc", keepAlive: .seconds(60), retryPause: .seconds(2))
    }

    package var isOn: Bool? { equipment.hasRelay ? output : nil }

    package mutating func boot(now: UnixTime) { (output, hasTripped, timerEnd) = (false, false, nil) }

    package mutating func connected(now: UnixTime) -> [Publication] {
        [
            Publication(equipment.name + "/online", "true", isRetained: true, qos: 1),
            notification("NotifyFullStatus", status, now),
        ]
    }

    package mutating func advance(to now: UnixTime) -> [Publication] {
        timerEnd.expires(at: now) ? setOutput(false, now: now) : []
    }

    package mutating func receive(_ message: Publication, now: UnixTime) -> [Publication] {
        guard let request = JSONValue(message.payload.utf8) else { return [] }
        var changes: [Publication] = []
        var result = switchStatus
        switch request.text("method") {
        case "Switch.Set":
            result = #"{"was_on":\#(output)}"#
            changes = setOutput(request["params"]?["on"]?.plain == "true", now: now)
            timerEnd = request["params"]?["toggle_after"]?.integer.map { now + .seconds($0) }
        case "Switch.GetConfig": result = #"{"id":0,"auto_off":false}"#
        case "Shelly.GetStatus": result = jsonObject(status)
        default: break
        }
        let answer = #"{"id":\#(request["id"]?.plain ?? "0"),"src":"\#(equipment.name)","result":\#(result)}"#
        return [Publication(request.text("src") + "/rpc", answer, qos: 1)] + changes
    }

    package mutating func apply(_ handling: Handling, to device: String, now: UnixTime) -> [Publication] {
        switch handling {
        case .set(let metric, let value):
            equipment.values[metric] = value
            return value == .absent ? [] : [notification("NotifyStatus", jsonMembers([(metric, value)]), now)]
        case .press(let isOn): return setOutput(isOn, now: now)
        case .overload:
            hasTripped = true
            return setOutput(false, now: now)
        case .rename, .battery: return []
        }
    }

    private var switchStatus: String {
        jsonObject([#""id":0"#, #""output":\#(output)"#] + (hasTripped ? [#""errors":["overpower"]"#] : []))
    }

    private var status: [String] {
        jsonMembers(equipment.present) + (equipment.hasRelay ? [#""switch:0":"# + switchStatus] : [])
    }

    private mutating func setOutput(_ isOn: Bool, now: UnixTime) -> [Publication] {
        timerEnd = nil
        if isOn { hasTripped = false }
        guard exchange(&output, with: isOn) != isOn else { return [] }
        return [notification("NotifyStatus", [#""switch:0":"# + switchStatus], now)]
    }

    private func notification(_ method: String, _ members: [String], _ now: UnixTime) -> Publication {
        let name = equipment.name
        let parameters = jsonObject([#""ts":\#(now.rawValue / 1000)"#] + members)
        let payload = #"{"src":"\#(name)","dst":"\#(name)/events","method":"\#(method)","params":\#(parameters)}"#
        return Publication(name + "/events/rpc", payload, qos: 1)
    }
}
