import ConnectorKit
import Drivers
import Model
import Outputs
import Rules
import Settings

extension Protections {
    init(_ table: TableReader, source: (any DriverConnector)?) {
        self.init()
        let time = ValueType.duration(.zero ... .seconds(86_400))
        minimumOn = table.value(
            "min_on", time, default: .zero, inSite: true,
            "The minimum time that the relay stays on. An earlier command fails, while alarms, controls and overrides wait."
        )
        minimumOff = table.value(
            "min_off", time, default: .zero, inSite: true,
            "The minimum time that the relay stays off. It works like `min_on`.")
        interlock =
            table.optional(
                "interlock",
                .list(of: .text("id", disclosure: .harmless, read: Names.deviceID), limit: commandDeviceLimit),
                inSite: true,
                "The relays that must never be on at the same time as this one.") ?? []
        interlockPause = table.value(
            "interlock_pause", time, default: .zero, inSite: true,
            "The pause between one interlocked relay switching off and the other switching on, for example to let a motor stop."
        )
        requirements = table.comparisons(
            "requires",
            "The relay stays off unless all of these comparisons are true. This takes priority over rules, manual switching and `min_on`."
        )
        proof = table.comparisons(
            "proof",
            "Comparisons that prove that the equipment is running. If they are not true while the relay is on, it is switched off and a fault is reported."
        )
        table.when(table.has("proof"), "with `proof`") {
            proofTime = table.value(
                "proof_within", .ruleTime, default: proofTime, inSite: true,
                "How long the proof may be missing. Make this longer than the sensor's reporting interval.")
        }
        let canTrip = [.tasmota, .shelly].contains((source as? MQTTSource)?.commands?.dialect)
        table.when(table.has("proof") || canTrip, "with `proof`, or for a Tasmota or Shelly relay") {
            let delay = table.value(
                "retry_after", .duration(.seconds(1) ... .seconds(31 * 86_400), zero: "never"),
                default: retryDelay ?? .zero, inSite: true,
                "How long to wait before retrying after a failed proof or a trip. `\"never\"` waits for `covey override DEVICE reset`."
            )
            retryDelay = delay == .zero ? nil : delay
        }
        table.when(table.has("requires") || table.has("proof"), "with `requires` or `proof`") {
            declaredAge = table.maximumAge("Comparisons treat a value older than this as unknown.")
        }
        deadManTimer = (source as? MQTTSource)?.commands?.deadManTimer
        if source?.safeRelayLevel == true {
            table.reject("requires", "proof", because: "cannot be combined with safe = \"on\", as it switches off")
        }
        let own = "\(table.peek("id") ?? "")/\(RelaySeries.metric)"
        if requirements.contains(where: { $0.series == own }) {
            table.addError("requires", "must not name the relay's own state")
        }
        table.suggest(["require": "did you mean `requires`?", "max_on": "it belongs to the [[control]]"])
    }
}
