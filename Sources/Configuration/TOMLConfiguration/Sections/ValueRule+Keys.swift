import Devices
import Settings

extension ValueRule {
    /// In the order of the file.
    static func all(in device: TableReader) -> [ValueRule] {
        device.tables(
            "rules", example: "rules.temperature = { scale = 0.1 }",
            "Converts, checks and thins out values. Each table is named by a metric or a pattern of metrics."
        ) { pattern, table in
            var rule = ValueRule(pattern)
            rule.map =
                table.optional("map", numbers, "Numbers for texts and states, such as `{ eco = 0, boost = 1 }`.") ?? [:]
            rule.scale = table.value("scale", .number, default: 1, "The factor for each value.")
            rule.offset = table.value("offset", .number, default: 0, "Added after the factor.")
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
            if rule.scale == 0 { table.fault("scale", "must not be 0") }
            if let low = rule.minimum, let high = rule.maximum, low > high { table.fault("min", "is above `max`") }
            return rule
        }
    }

    private static var numbers: ValueType<[String: Double]> {
        ValueType(ValueForm("table of numbers", .table(.number(nil)))) { item in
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
