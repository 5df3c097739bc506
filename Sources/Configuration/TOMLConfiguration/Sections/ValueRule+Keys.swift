import Catalogue
import Devices
import Model
import Settings

extension ValueRule {
    /// In the order of the file.
    static func all(in device: TableReader) -> [ValueRule] {
        device.tables(
            "rules", example: "rules.temperature = { scale = 0.1 }", inSite: true,
            "Value rules, which convert, validate, filter and describe values. The name of each table is a metric or a pattern of metrics."
        ) { pattern, table in
            var rule = ValueRule(pattern)
            rule.map =
                table.optional("map", numbers, "Maps strings and states to numbers, such as `{ eco = 0, boost = 1 }`.")
                ?? [:]
            rule.scale = table.value("scale", .number, default: 1, "Each value is multiplied by this factor.")
            rule.offset = table.value("offset", .number, default: 0, "This number is added after scaling.")
            rule.loop = table.optional(
                "current_loop", loopEnds,
                "The values of a 4–20 mA sensor at 4 mA and at 20 mA. A current of at most 3.6 mA or at least 21 mA is stored as `bad`."
            )
            let shunt = table.when(table.has("current_loop"), "with `current_loop`") {
                table.optional(
                    "shunt", .nonNegative,
                    "The shunt's resistance in ohms, if the input measures the voltage across it in volts.")
            }
            if shunt == 0 { table.addError("shunt", "must be above 0") }
            if let shunt, shunt > 0 { rule.scale *= 1000 / shunt }
            rule.minimum = table.optional("min", .number, "Lower values are rejected.")
            rule.maximum = table.optional("max", .number, "Higher values are rejected.")
            rule.rename = table.optional("rename", .metric, "The name under which the metric is stored.")
            rule.unit = table.optional("unit", .unit, "The unit of the result.")
            rule.deadband = table.optional(
                "deadband", .nonNegative, "A value is stored only if it differs from the last one by more than this.")
            rule.minimumInterval = table.optional(
                "min_interval", .duration(Bounds.interval), "The shortest time between two stored values.")
            rule.isSentOnChange = table.optional(
                "on_change", .flag,
                "Set this if the device sends the value only when it changes. The value then stays current as long as the device sends any messages."
            )
            rule.traits = SeriesTraits(table).over(rule.traits)
            if let unit = rule.unit, let target = rule.traits.unit, UnitConversion(from: unit, to: target) == nil {
                table.addError("convert_to", "is not a unit to which \(quoted(unit)) can be converted")
            }
            if rule.scale == 0 { table.addError("scale", "must not be 0") }
            if let low = rule.minimum, let high = rule.maximum, low > high { table.addError("min", "is above `max`") }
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
                    "must be a table of up to \(Bounds.metrics) numbers", suggestion: "map = { low = 0, high = 1 }")
            }
            var map: [String: Double] = [:]
            for entry in table.entries { map[entry.key] = try Read.number(entry.item, in: Bounds.amount) }
            return map
        }
    }
}

extension ValueType<String> {
    fileprivate static var displayName: ValueType {
        text("string of up to \(SeriesTraits.nameBytes) bytes", disclosure: .harmless) { item in
            let name = try Read.text(item)
            guard SeriesTraits.isValid(name: name) else {
                throw InvalidValue("must be one line of 1 to \(SeriesTraits.nameBytes) bytes, not \(quoted(name))")
            }
            return name
        }
    }
}

extension ValueType<StateNames> {
    fileprivate static var stateNames: ValueType {
        ValueType(ValueForm("array of two words", .array(.text), disclosure: .harmless)) { item in
            guard case .array(let items) = item.value, let names = StateNames(try items.map(Read.text)) else {
                throw InvalidValue(
                    "must be two different words, the one for false or off first",
                    suggestion: #"for example ["closed", "open"]"#)
            }
            return names
        }
    }
}

extension SeriesTraits {
    /// The keys that say what a series means.
    init(_ table: TableReader) {
        self.init()
        kind = table.optional(
            "kind", .choice, unset: "as announced, or inferred from name and unit",
            "How averages, consumption and charts interpret the values. It also applies to readings that are already stored."
        )
        quantity = table.optional(
            "quantity", .name, unset: "inferred from name and unit",
            "The measured quantity, as a Home Assistant device class such as `water`.")
        name = table.optional(
            "name", .displayName, "The metric's display name. A name set in the web UI takes priority.")
        role = table.optional("role", .choice, unset: "inferred from the name", "The web UI shows `main` values first.")
        states = table.optional(
            "states", .stateNames, unset: "by the metric, such as open and closed for `contact`",
            "The names of `false` and `true`, by which rules, messages and charts call them.")
        unit = table.optional(
            "convert_to", .unit,
            "Values in compatible units are converted to this one, before they are stored or compared.")
        longestHold = table.optional(
            "max_hold", .duration(.seconds(1) ... .seconds(366 * 86_400)),
            unset: "derived from the interval of the readings",
            "How long a value remains valid in averages and charts if no new reading arrives.")
        rollover = table.optional(
            "rollover", .nonNegative, "The value at which a counter returns to zero, such as 65536.")
        if rollover == 0 { table.addError("rollover", "must be above 0") }
        if let unit, UnitConversion.quantity(of: unit) == nil {
            table.addError(
                "convert_to", "is not a unit that can be converted", suggestion: "write one such as W, kWh, °C or m³")
        }
    }
}
