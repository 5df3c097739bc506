import Devices
import Model

extension DeviceReader {
    /// `rules.METRIC = { scale = 0.1 }`, in the order of the file.
    func rules() -> [ValueRule] {
        reader.tables("rules", example: "rules.temperature = { scale = 0.1 }") { pattern, reader in
            var rule = ValueRule(pattern)
            rule.map = reader.value("map", Self.map)?.value ?? [:]
            rule.scale = reader.number("scale", in: Bounds.amount, default: 1)
            rule.offset = reader.number("offset", in: Bounds.amount, default: 0)
            rule.minimum = reader.number("min", in: Bounds.amount)
            rule.maximum = reader.number("max", in: Bounds.amount)
            rule.rename = reader.metric("rename")
            rule.unit = reader.unit()
            rule.deadband = reader.number("deadband", in: 0...Bounds.amount.upperBound)
            rule.minimumInterval = reader.duration("min_interval", in: Bounds.interval)
            if rule.scale == 0 { reader.fault("scale", "must not be 0") }
            if let low = rule.minimum, let high = rule.maximum, low > high { reader.fault("min", "is above `max`") }
            return rule
        }
    }

    private static func map(_ item: TOMLItem) throws(InvalidValue) -> [String: Double] {
        guard case .table(let table) = item.value, table.entries.count <= Bounds.paths else {
            throw InvalidValue(
                "must be a table of up to \(Bounds.paths) texts", suggestion: "map = { low = 0, high = 1 }")
        }
        var map: [String: Double] = [:]
        for entry in table.entries { map[entry.key] = try Read.number(entry.item, in: Bounds.amount) }
        return map
    }
}
