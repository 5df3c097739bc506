import Catalogue

/// Finds the unit of a value in what its sender says. ``UnitTable`` has the units themselves.
package enum Units {
    /// The usual spelling of a unit that a device announces; `nil` for an empty or blank one.
    package static func announced(_ unit: String?) -> String? {
        unit.flatMap { UnitTable.symbol(of: $0) ?? ($0.allSatisfy(\.isWhitespace) ? nil : $0) }
    }

    /// Returns the unit if a series can have it, and otherwise `nil`.
    package static func storable(_ unit: String) -> String? {
        SeriesTable.defect(metric: "value", unit: unit) == nil ? unit : nil
    }

    // MARK: Units by the names of a format

    /// The unit of the longest ending of `name` that the table has. Endings begin after `.` or `_`.
    package static func unit(ending name: String, in table: [String: String]) -> String? {
        var rest = name[...].utf8
        while true {
            if let unit = table[String(Substring(rest))] { return unit }
            guard let mark = rest.firstIndex(where: { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "_") }) else {
                return nil
            }
            rest = rest[mark...].dropFirst()
        }
    }

    /// Reads rows of a value and its keys: `VALUE KEY KEY; VALUE KEY`.
    package static func table(_ rows: String) -> [String: String] {
        var table: [String: String] = [:]
        for row in rows.split(separator: ";") {
            let words = row.split(separator: " ").map(String.init)
            for key in words.dropFirst() { table[key] = words[0] }
        }
        return table
    }
}
