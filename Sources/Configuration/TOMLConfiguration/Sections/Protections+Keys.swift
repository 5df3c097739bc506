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
            "Commands that would switch off earlier fail; alarms, controls and overrides wait.")
        minimumOff = table.value("min_off", time, default: .zero, inSite: true, "The same for switching on.")
        interlock =
            table.optional(
                "interlock",
                .list(of: .text("id", disclosure: .harmless, read: Names.deviceID), limit: commandDeviceLimit),
                inSite: true,
                "Relays that are never on together with this one.") ?? []
        interlockPause = table.value(
            "interlock_pause", time, default: .zero, inSite: true,
            "The time between the end of one interlocked relay and the beginning of the other, as a motor needs to stop."
        )
        requirements = table.comparisons(
            "requires", "The relay is off unless all of these hold, whatever rules, people and `min_on` want.")
        proof = table.comparisons("proof", "A relay that is on without these is stopped, and that is a fault.")
        table.when(table.has("proof"), "with proof") {
            proofTime = table.value(
                "proof_within", .ruleTime, default: proofTime, inSite: true,
                "How long the proof may be missing. Make it longer than the interval of its sensor.")
        }
        let canTrip = [.tasmota, .shelly].contains((source as? MQTTSource)?.commands?.dialect)
        table.when(table.has("proof") || canTrip, "with proof, or for a Tasmota or a Shelly") {
            let delay = table.value(
                "retry_after", .duration(.seconds(1) ... .seconds(31 * 86_400), zero: "never"),
                default: retryDelay ?? .zero, inSite: true,
                "The pause after a failed proof or a trip. `\"never\"` waits for `covey override DEVICE reset`.")
            retryDelay = delay == .zero ? nil : delay
        }
        table.when(table.has("requires") || table.has("proof"), "with requires or proof") {
            maximumAge = table.value(
                "max_age", .ruleTime, default: maximumAge, inSite: true, "An older value in these is unknown.")
        }
        deadManTimer = (source as? MQTTSource)?.commands?.deadManTimer
        if source?.safeRelayLevel == true {
            table.reject("requires", "proof", because: "cannot be combined with safe = \"on\", as it switches off")
        }
        let own = "\(table.peek("id") ?? "")/\(RelaySeries.metric)"
        if requirements.contains(where: { $0.series == own }) {
            table.fault("requires", "must not name the relay's own state")
        }
        table.suggest(["require": "did you mean `requires`?", "max_on": "it belongs to the [[control]]"])
    }
}
