// Pure.
package import Devices
import Model

// The messages of the dead man's timer. A declared one is part of each `on`. The default one has messages of its own,
// which change no setting of the device.
extension MQTTOutput {
    package typealias Request = (topic: String, payload: String)

    /// It outlasts an upgrade, a failover and the restart of a router.
    private static let defaultLength: Duration = .seconds(600)

    // MARK: A declared timer

    /// The message that must precede each `on`; `nil` if there is none. Tasmota keeps the length of its timer as a
    /// setting.
    package var timerSetting: Request? {
        guard let seconds = deadManTimer?.components.seconds, let relay = tasmotaRelay else { return nil }
        // PulseTime counts tenths of a second up to 111, and above that seconds plus 100.
        return ("\(base)/PulseTime\(relay)", "\(seconds <= 11 ? seconds * 10 : seconds + 100)")
    }

    /// The message that takes ``timerSetting`` back; `nil` if the device keeps no timer, or must keep it.
    package var timerRemoval: Request? {
        deadManTimer == nil ? tasmotaRelay.map { ("\(base)/PulseTime\($0)", "0") } : nil
    }

    /// The timer whose renewals a Shelly reports; `nil` for other relays.
    package var reportedTimer: DeadManTimer? {
        guard dialect == .shelly, let length = deadManTimer ?? defaultTimer else { return nil }
        return DeadManTimer(topicPrefix: base + "/", channel: channel, seconds: length.components.seconds)
    }

    // MARK: The default timer

    /// The timer that runs while a rule keeps the relay on; `nil` if it gets none. The owner's own verb `on` may do
    /// more than the timer's message would.
    package var defaultTimer: Duration? {
        let isPossible = hasTimedPower || dialect == .shelly && deadManTimer == nil && customVerbs["on"] == nil
        return isPossible && !declinesTimer && !safeLevel ? Self.defaultLength : nil
    }

    /// `true` for a Tasmota whose timer Covey starts or cancels.
    package var hasTimedPower: Bool { tasmotaRelay ?? 0 >= 1 && deadManTimer == nil && customVerbs["on"] == nil }

    /// The questions that ``hasOwnTimer(by:)`` and ``supportsTimer(by:)`` need.
    package var timerProbes: [Request] {
        guard let relay = tasmotaRelay else {
            return [(topic, shellyRequest("Switch.GetConfig", id: 0, parameters: #"{"id":\#(channel)}"#))]
        }
        // Without a number, TimedPower only lists the timers.
        return [("\(base)/PulseTime\(relay)", ""), ("\(base)/TimedPower", "")]
    }

    /// Switches the relay on, and starts the timer anew.
    package var timerStart: Request {
        let seconds = Self.defaultLength.components.seconds
        if let relay = tasmotaRelay { return ("\(base)/TimedPower\(relay)", "\(seconds * 1000)") }
        let parameters = #"{"id":\#(channel),"on":true,"toggle_after":\#(seconds)}"#
        return (topic, shellyRequest("Switch.Set", id: 0, parameters: parameters))
    }

    /// Returns the message that ends the timer; `nil` if none is needed. Any `Switch.Set` ends that of a Shelly.
    package func timerCancellation(isOn: Bool) -> Request? {
        if let relay = tasmotaRelay { return ("\(base)/TimedPower\(relay)", "") }
        return isOn ? (try? message(verb: "on", argument: nil, request: 0)).map { (topic, $0.payload) } : nil
    }

    /// A Tasmota answers at the first topic, or with SetOption4 at that of the answer's first word.
    var timerTopics: [String] {
        guard defaultTimer != nil, let stat = tasmotaPrefix("stat") else { return [] }
        return ["RESULT", "PULSETIME", "TIMEDPOWER", "COMMAND"].map { "\(stat)/\($0)" }
    }

    /// Returns whether the device switches the relay off by a setting; `nil` for a message that does not say it.
    package func hasOwnTimer(by message: Message) -> Bool? {
        guard let answer = timerAnswer(in: message) else { return nil }
        guard let relay = tasmotaRelay else { return answer["result"]?["auto_off"].map { $0.plain == "true" } }
        return answer["PulseTime\(relay)"]?["Set"]?.integer.map { $0 > 0 }
    }

    /// Returns whether the firmware has `TimedPower`, which came with Tasmota 13.4; `nil` for other messages.
    package func supportsTimer(by message: Message) -> Bool? {
        guard dialect == .tasmota, let answer = timerAnswer(in: message) else { return nil }
        if answer["TimedPower"] != nil { return true }
        // Older firmware does not repeat the command that it does not know.
        let isOurs = answer["Input"].map { $0.plain.uppercased().hasPrefix("TIMEDPOWER") } ?? true
        return answer["Command"]?.string == "Unknown" && isOurs ? false : nil
    }

    private func timerAnswer(in message: Message) -> JSONValue? {
        message.topic == answerTopic || timerTopics.contains(message.topic) ? JSONValue(message.payload) : nil
    }
}
