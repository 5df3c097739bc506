import Model
import Outputs
import Rules
import Settings

extension ControlRule {
    private static let relayLimit = 4

    init(_ table: TableReader) {
        self.init(
            name: table.required(
                "name", .name, example: #""heating""#, inSite: true, field: FormField(.name, "Name"),
                "The control's name in `covey status` and in notifications.")
                ?? "",
            devices: table.required(
                "device", .list(of: .identifier, limit: Self.relayLimit), example: #""heater""#, inSite: true,
                field: FormField(.relay, "Relay"),
                "The relay to switch. If you list several, they take turns and act as standbys for each other.")
                ?? [])
        series = table.optional(
            "series", .identifier, unset: "only the schedule is used", inSite: true,
            field: FormField(.series, "Sensor"), "The sensor, as `DEVICE/METRIC`.")
        let onBelow = table.optional(
            "on_below", .threshold, inSite: true, field: FormField(.number, "On below"),
            "Switches on below this value, for heating or filling.")
        let offAbove = table.optional(
            "off_above", .threshold, inSite: true, field: FormField(.number, "Off above"),
            "Switches off again above this value.")
        let onAbove = table.optional(
            "on_above", .threshold, inSite: true, field: FormField(.number, "On above"),
            "Switches on above this value, for cooling or draining.")
        let offBelow = table.optional(
            "off_below", .threshold, inSite: true, field: FormField(.number, "Off below"),
            "Switches off again below this value.")
        let state = table.optional(
            "on_when", .stateName, inSite: true, field: FormField(.state, "On when it is"),
            "Switches on in this state of a float or a contact, such as `\"open\"`, and off in the other.")
        schedule = table.schedule(
            "The times when the control is active, such as `Mon-Fri 06:00-08:30`. Without a `series`, the relay is on throughout. At other times, other rules decide, and the relay is off if none applies."
        )
        declaredAge = table.maximumAge("If no reading arrives for this long, the relay goes to its safe state.")
        safeLevel = table.optional(
            "safe", ValueType<SwitchState>.choice, unset: "the device's `safe`", inSite: true,
            "The relay's state when the sensor, a limit or the time of day is unavailable."
        ).map { $0 == .on }
        longestRun = table.optional(
            "max_on", .ruleTime, unset: "no limit", inSite: true,
            field: FormField(.duration, "Longest run", suggestions: ["15 min", "30 min", "1 h", "2 h", "6 h", "12 h"]),
            "The maximum continuous run time. Then the relay is switched off for a rest, and a fault is reported.")
        rest =
            table.when(table.has("max_on"), "with `max_on`") {
                table.optional(
                    "rest", .ruleTime, unset: "as long as `max_on`", inSite: true,
                    "How long the relay stays off after reaching `max_on`.")
                    ?? longestRun
            } ?? .zero
        if let onBelow, let offAbove { limits = Limits(on: onBelow, off: offAbove, raisesValue: true) }
        if let onAbove, let offBelow { limits = Limits(on: onAbove, off: offBelow, raisesValue: false) }
        if let state { limits = Limits(onWhen: state) }
        leeway.range = table.adjustRange(of: self, unset: "not adjustable")
        leeway.daily = table.adjustDaily(of: schedule)
        check(table)
    }

    private func check(_ table: TableReader) {
        for (one, other) in [("on_below", "off_above"), ("on_above", "off_below")] {
            table.require(other, with: one)
            table.require(one, with: other)
            table.require("series", with: one)
        }
        table.require("series", with: "on_when")
        if table.has("on_when") {
            table.reject("on_below", "off_above", "on_above", "off_below", because: "cannot be used with `on_when`")
        } else if table.has("on_below") {
            table.reject("on_above", because: "cannot be used with `on_below`", suggestion: "write two controls")
        }
        if !["on_below", "off_above", "on_above", "off_below", "on_when"].contains(where: table.has),
            table.has("series") || !table.has("schedule")
        {
            table.findings.addError(
                at: table.position,
                "\(table.title) needs `series` with `on_below` and `off_above`, with `on_above` and `off_below` or with `on_when`, or only a `schedule`"
            )
        }
        if let series, !series.contains("/") || series.contains("*") {
            table.addError("series", "must be DEVICE/METRIC, without patterns")
        }
        if case .number(let on) = limits?.on, case .number(let off) = limits?.off, on != off,
            (on < off) != limits?.raisesValue
        {
            table.addError(
                on < off ? "on_above" : "on_below",
                "must not be \(on < off ? "less than `off_below`" : "more than `off_above`")")
        }
        for key in ["min_on", "min_off", "interlock", "requires", "proof"] {
            table.suggest([key: "it belongs to the relay's [[device]]"])
        }
        table.suggest([
            "hysteresis": "the gap between the two limits is the hysteresis", "below": "did you mean `on_below`?",
            "above": "did you mean `on_above`?", "is": "did you mean `on_when`?",
        ])
    }
}
