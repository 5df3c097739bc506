import Model
import Outputs
import Rules
import Settings

extension AlarmRule {
    init(_ table: TableReader, notifiers: [NotifierConfiguration]) {
        self.init(
            name: table.required(
                "name", .name, example: #""frost""#, inSite: true, field: FormField(.name, "Name"),
                "The alarm's name in notifications.") ?? "",
            series: table.required(
                "series", .identifier, example: #""soil-*/temperature""#, inSite: true,
                field: FormField(.series, "Sensor"),
                "The series to watch, as a case-sensitive `DEVICE/METRIC` pattern. `covey latest` shows the names.")
                ?? "")
        table.noteForeignSyntax(in: [series.pattern], key: "series")
        let patterns =
            table.optional("except", .list(of: .identifier), inSite: true, "Patterns of series to exclude.")
            ?? []
        table.noteForeignSyntax(in: patterns, key: "except")
        for pattern in patterns where !pattern.contains(where: "/*".contains) {
            table.note(
                "except", "has \(quoted(pattern)), which matches no series", suggestion: "write \"\(pattern)/*\"")
        }
        except = patterns.map(Glob.init)
        readLimits(table)
        readConditions(table)
        hysteresis = table.value(
            "hysteresis", .nonNegative, default: 0, inSite: true, field: FormField(.number, "Margin before it ends"),
            "How far the value must move back within its limit before the alarm ends."
        )
        hold = table.value(
            "hold", .duration(.zero ... .seconds(31 * 86_400)), default: .zero, inSite: true,
            field: FormField(
                .duration, "For at least", suggestions: ["1 min", "2 min", "5 min", "15 min", "30 min", "1 h"]),
            "How long the value must stay beyond its limit before the alarm begins.")
        let silent = table.optional(
            "silent", .duration(.seconds(1) ... .seconds(31 * 86_400), zero: "off"),
            unset: "a sensor that stops is a fault, at the latest after 25 h", inSite: true,
            field: FormField(.duration, "Silent for", suggestions: ["15 min", "1 h", "3 h", "1 d"]),
            "The alarm begins after this time without a reading. With `\"off\"`, silence is never reported.")
        silence = silent == .zero ? nil : silent
        allowsSilence = silent == .zero
        window = table.optional(
            "window", .ruleTime, unset: "each value is compared", inSite: true,
            "Compares an aggregate over this period with the limits, instead of each value.")
        aggregate =
            table.when(table.has("window") || table.has("aggregate"), "with `window`") {
                table.value(
                    "aggregate", Self.aggregateType, default: Aggregate.mean, inSite: true,
                    "`mean`, `min` and `max` use the readings in the window, while `average` is weighted by time. `change` is the rate of change per window. The others work as in `covey query`, with durations in seconds."
                )
            } ?? .mean
        threshold =
            table.when([.timeAbove, .timeBelow].contains(aggregate), "with `time_above` or `time_below`") {
                table.required(
                    "threshold", .number, example: "8", inSite: true, "The value above or below which time is counted.")
            } ?? 0
        declaredAge = table.maximumAge(
            "Readings older than this are reported as history, and do not switch anything. `when` and `unless` treat them as unknown."
        )
        severity = table.value(
            "severity", .choice, default: severity, inSite: true, field: FormField(.choice, "Severity"),
            "Sets the notification's priority in services that support priorities.")
        repeatInterval = table.optional(
            "repeat", .ruleTime, unset: "one notification", inSite: true,
            field: FormField(.duration, "Remind every", suggestions: ["15 min", "1 h", "4 h", "1 d"]),
            "Notifies again at this interval until the alarm is acknowledged.")
        escalation =
            table.optional(
                "escalate", Self.notifierNames, inSite: true,
                "Additional notifiers to use if nobody acknowledges the alarm.")
            ?? []
        escalationDelay =
            table.when(table.has("escalate") || table.has("escalate_after"), "with `escalate`") {
                table.value(
                    "escalate_after", .ruleTime, default: escalationDelay, inSite: true,
                    "How long after its beginning the alarm is escalated.")
            } ?? escalationDelay
        table.require("escalate", with: "escalate_after")
        notify = table.value(
            "notify", Self.notifierNames,
            default: notifiers.defaultNames.filter { [escalation] in !escalation.contains($0) },
            shown: "all notifiers without a heartbeat, except fallbacks and those in `escalate`", inSite: true,
            field: FormField(.notifier, "Notify"),
            "The notifiers to use. The default takes those of the other file only if its own file has none.")
        command =
            table.optional(
                "command", Self.commandWords, inSite: true,
                "The command to send when the alarm begins. `on` and `off` are repeated until the device confirms them."
            ) ?? []
        clearCommand =
            table.optional("clear_command", Self.commandWords, inSite: true, "The command to send when the alarm ends.")
            ?? []
        maintains = table.value(
            "maintain", .flag, default: false, inSite: true,
            "Restores the `on` or `off` state of `command` if the relay changes while the alarm is active.")
        leeway.isLocked = table.value(
            "locked", .flag, default: false, inSite: true,
            "Prevents changes to the limits and the schedule in the web UI.")
        leeway.range = table.adjustRange(of: self, unset: "unrestricted, but not adjustable if the alarm has a command")
        if leeway.isLocked { table.reject("adjust_range", because: "cannot be used with `locked`") }
        if let relay = command.first, when.contains(where: { $0.series == "\(relay)/\(RelaySeries.metric)" }) {
            table.note(
                "when", "names the relay that `command` switches, so the alarm ends itself and the relay may cycle",
                suggestion: "give the relay a `proof`, which also keeps it off")
        }
        if maintains, command.count != 2 || SwitchState(rawValue: command[1]) == nil {
            table.addError("maintain", "needs a `command` with the verb on or off")
        }
        lacksNotifier = notify.isEmpty && !table.has("notify")
        if lacksNotifier, !notifiers.isEmpty, table.document.otherNames == nil {
            table.findings.note(
                at: table.position,
                "\(table.title) notifies nobody when it begins, because each [[notify]] has a heartbeat or is in `escalate`",
                suggestion: "name one in `notify`, or write notify = []")
        }
        table.suggest(["for": "did you mean `hold`?"])
        for (key, names) in [("notify", notify), ("escalate", escalation)] {
            for name in names where !table.document.names(of: "notify").names.contains(name) {
                table.requireInOtherFile(name, of: "notify", key: key)
            }
        }
        if !["above", "below", "is", "silent"].contains(where: table.has) {
            table.findings.addError(at: table.position, "\(table.title) needs `above`, `below`, `is` or `silent`")
        }
        table.require("window", with: "aggregate")
        for (key, limit) in [("above", above), ("below", below)] where aggregate == .known && (limit ?? 0) > 1 {
            table.addError(key, "is compared with a share from 0 to 1", suggestion: "write 0.9 for 90 %")
        }
        if let above, let below, above < below {
            table.addError(
                "above", "must exceed `below`: the alarm is active above the one, and below the other",
                suggestion: "to keep the value between them, swap the two")
        } else if let above, let below, above - below < 2 * hysteresis {
            table.addError("above", "must exceed `below` by twice the hysteresis, or the alarm would never end")
        }
    }

    private mutating func readLimits(_ table: TableReader) {
        let upper = table.optional(
            "above", .threshold, inSite: true, field: FormField(.number, "Alarm above"),
            "The alarm begins above this value.")
        let lower = table.optional(
            "below", .threshold, inSite: true, field: FormField(.number, "Alarm below"),
            "The alarm begins below this value.")
        table.checkBucket(of: upper, key: "above")
        table.checkBucket(of: lower, key: "below")
        if case .number(let number) = upper { above = number }
        if case .number(let number) = lower { below = number }
        aboveKey = upper?.key
        belowKey = lower?.key
        let state = table.optional(
            "is", .stateName, inSite: true, field: FormField(.state, "Alarm when it is"),
            "The alarm begins in this state, such as `\"open\"` or `\"wet\"`.")
        guard let state else { return }
        let conflicts = ["above", "below", "hysteresis", "window"].filter(table.has)
        for key in conflicts { table.addError(key, "cannot be used with `is`") }
        if conflicts.isEmpty { watch(state: state) }
    }

    private mutating func readConditions(_ table: TableReader) {
        when = table.comparisons(
            "when",
            "The alarm is armed only while all of these comparisons are true. `hold` counts from when it is armed.")
        schedule = table.schedule("The alarm is armed only at these times.")
        unless = table.comparisons(
            "unless",
            "Suppresses new alarms while all of these comparisons are true, for example during a defrost cycle.")
        table.when(table.has("unless"), "with `unless`") {
            suppressionAfter = table.value(
                "unless_after", .duration(.zero ... .seconds(86_400)), default: suppressionAfter, inSite: true,
                "How long the suppression continues after `unless` stops being true.")
            longestSuppression = table.value(
                "unless_for", .ruleTime, default: longestSuppression, inSite: true,
                "The maximum time for which `unless` and `unless_after` together can suppress an alarm.")
        }
        if suppressionAfter >= longestSuppression {
            table.addError("unless_after", "must be shorter than `unless_for`, which is \(longestSuppression.text)")
        }
    }

    /// In a query, `highest` and `lowest` include the value that holds when the window begins. So they are not aliases.
    private static var aggregateType: ValueType<Aggregate> {
        ValueType<Aggregate>.choice.correcting([
            "highest": #"write "max" for the highest reading in the window"#,
            "lowest": #"write "min" for the lowest reading in the window"#,
        ])
    }

    private static var notifierNames: ValueType<[String]> {
        ValueType(
            ValueForm("name, or an array of names", .anyOf([.text, .array(.text)]), disclosure: .harmless),
            write: { TOMLText.array($0.map(TOMLText.quoted)) }
        ) { item in
            if case .array(let names) = item.value, names.isEmpty { return [] }
            return try Names.list(item, limit: Bounds.listed, Read.text)
        }
    }

    private static var commandWords: ValueType<[String]> {
        ValueType(ValueForm("array of device, verb and optional argument", .array(.text), disclosure: .firstWord)) {
            item in
            guard case .array(let items) = item.value, (2...3).contains(items.count) else {
                throw InvalidValue(
                    "must be an array of device, verb and optional argument",
                    suggestion: #"for example ["heater", "on"]"#)
            }
            return try items.map(Read.text)
        }
    }
}

extension DerivedSeries {
    init(_ table: TableReader) {
        self.init(
            name: table.required(
                "name", .name, example: #""total""#, inSite: true, "The result is stored as the series `derived/NAME`.")
                ?? "",
            function: table.required(
                "function", .choice, example: #""sum""#, inSite: true,
                "`difference` is the first input minus the others. `energy` integrates powers in W or kW to kWh. `mean`, `min` and `max` use the inputs that are current."
            )
                ?? .sum,
            inputs: table.required(
                "series", .list(of: .identifier), example: #"["meter-1/power", "meter-2/power"]"#, inSite: true,
                "The inputs, each as `DEVICE/METRIC`.") ?? [])
        interval = table.value("interval", .ruleTime, default: interval, inSite: true, "The time between two results.")
        declaredAge = table.maximumAge("An input older than this is treated as unknown.")
        if inputs.contains(where: { !$0.contains("/") || $0.contains("*") }) {
            table.addError("series", "must name each input as DEVICE/METRIC, without patterns")
        }
        if function.toleratesGaps, inputs.contains("\(DeviceID.derived)/\(name)") {
            table.addError("series", "must not name its own result, which would stay current for ever")
        }
    }
}
