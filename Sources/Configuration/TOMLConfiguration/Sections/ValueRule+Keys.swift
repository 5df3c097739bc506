import Catalogue
import Devices
import Model
import Settings

extension ValueRule {
    /// In the order of the file.
    static func all(in device: TableReader) -> [ValueRule] {
        device.tables(
            "rules", example: "rules.temperature = { scale = 0.1 }", inSite: true,
            "Converts, checks and thins out values, and says what they mean. Each table is named by a metric or a pattern of metrics."
        ) { pattern, table in
            var rule = ValueRule(pattern)
            rule.map =
                table.optional("map", numbers, "Numbers for texts and states, such as `{ eco = 0, boost = 1 }`.") ?? [:]
            rule.scale = table.value("scale", .number, default: 1, "The factor for each value.")
            rule.offset = table.value("offset", .number, default: 0, "Added after the factor.")
            rule.loop = table.optional(
                "current_loop", loopEnds,
                "For a 4–20 mA sensor: its values at 4 and at 20 mA. A current of at most 3.6 or at least 21 mA is stored as `bad`."
            )
            let shunt = table.when(table.has("current_loop"), "with `current_loop`") {
                table.optional(
                    "shunt", .nonNegative, "The ohms of the resistor, if the input measures its voltage in V.")
            }
            if shunt == 0 { table.fault("shunt", "must be above 0") }
            if let shunt, shunt > 0 { rule.scale *= 1000 / shunt }
            rule.minimum = table.optional("min", .number, "Lower values are rejected.")
            rule.maximum = table.optional("max", .number, "Higher values are rejected.")
            rule.rename = table.optional("rename", .metric, "The name under which the metric is stored.")
            rule.unit = table.optional("unit", .unit, "The unit of the result.")
            rule.deadband = table.optional(
                "deadband", .nonNegative, "A value is stored only if it differs from the last one by more.")
            rule.minimumInterval = table.optional(
                "min_interval", .duration(Bounds.interval), "The shortest time between two stored values.")
            rule.isSentOnChange = table.optional(
                "on_change", .flag,
                "The device sends the value only when it changes, so it stays current while the device sends anything.")
            rule.traits = SeriesTraits(table).over(rule.traits)
            if let unit = rule.unit, let target = rule.traits.unit, UnitConversion(from: unit, to: target) == nil {
                table.fault("convert_to", "is no unit to which \(quoted(unit)) can be converted")
            }
            if rule.scale == 0 { table.fault("scale", "must not be 0") }
            if let low = rule.minimum, let high = rule.maximum, low > high { table.fault("min", "is above `max`") }
            return rule
        }
    }

    private static var loopEnds: ValueType<CurrentLoop> {
        ValueType(ValueForm("array of two numbers", .array(.number(nil)))) { item in
            guard case .array(let items) = item.value, items.count == 2 else {
                throw InvalidValue("must have the values at 4 and at 20 mA", suggestion: "for example [0, 250]")
            }
            let ends = try items.map { try Read.number($0, in: Bounds.amount) }
            guard ends[0] != ends[1] else { throw InvalidValue("must have two different values") }
            return CurrentLoop(low: ends[0], high: ends[1])
        }
    }

    private static var numbers: ValueType<[String: Double]> {
        ValueType(ValueForm("table of numbers", .table(.number(nil)), disclosure: .harmless)) { item in
            guard case .table(let table) = item.value, table.entries.count <= Bounds.metrics else {
                throw InvalidValue(
                    "must be a table of up to \(Bounds.metrics) texts", suggestion: "map = { low = 0, high = 1 }")
            }
            var map: [String: Double] = [:]
            for entry in table.entries { map[entry.key] = try Read.number(entry.item, in: Bounds.amount) }
            return map
        }
    }
}

extension SeriesTraits {
    /// The keys that say what a series means.
    init(_ table: TableReader) {
        self.init()
        kind = table.optional(
            "kind", .choice, unset: "as the device announces, or by name and unit",
            "What the values mean, for averages, consumption and charts. It also applies to earlier readings.")
        quantity = table.optional(
            "quantity", .name, unset: "by name and unit",
            "What is measured, as a device class of Home Assistant: `water`.")
        name = table.optional(
            "name", .metric, "What people call the metric. A name that is given on the page outranks it.")
        role = table.optional("role", .choice, unset: "by name", "The page shows `main` values first.")
        unit = table.optional(
            "convert_to", .unit,
            "Values in compatible units are converted to this one, before they are stored or compared.")
        longestHold = table.optional(
            "max_hold", .duration(.seconds(1) ... .seconds(366 * 86_400)),
            unset: "derived from the interval of the readings",
            "For how long a value counts in averages and charts without a further reading.")
        rollover = table.optional(
            "rollover", .nonNegative, "The value at which a counter returns to zero, such as 65536.")
        if rollover == 0 { table.fault("rollover", "must be above 0") }
        if let unit, UnitConversion.quantity(of: unit) == nil {
            table.fault(
                "convert_to", "names no unit that can be converted", suggestion: "write one such as W, kWh, °C or m³")
        }
    }
}
