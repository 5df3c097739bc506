package import Model

/// Writes values as TOML, each on one line.
package enum TOMLText {
    /// Uses the largest unit that gives a whole number.
    package static func exact(_ duration: Duration) -> String {
        let units: [(name: String, nanoseconds: Int64)] = [
            ("d", 86_400_000_000_000), ("h", 3_600_000_000_000), ("min", 60_000_000_000), ("s", 1_000_000_000),
            ("ms", 1_000_000),
        ]
        let value = duration.nanoseconds
        if value == 0 { return "0 s" }
        let unit = units.first { value % $0.nanoseconds == 0 } ?? (name: "us", nanoseconds: 1000)
        let whole = value / unit.nanoseconds
        let rest = value % unit.nanoseconds
        return rest == 0 ? "\(whole) \(unit.name)" : "\(Double(value) / 1000) us"
    }

    /// Uses the largest unit that gives a whole number.
    package static func exact(_ size: ByteCount) -> String {
        let units: [(name: String, bytes: Int64)] = [
            ("TiB", 1 << 40), ("TB", 1_000_000_000_000), ("GiB", 1 << 30), ("GB", 1_000_000_000), ("MiB", 1 << 20),
            ("KiB", 1 << 10),
        ]
        let unit = units.first { size.rawValue != 0 && size.rawValue % $0.bytes == 0 } ?? (name: "B", bytes: 1)
        return "\(size.rawValue / unit.bytes) \(unit.name)"
    }

    package static func quoted(_ text: String) -> String {
        var output = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": output += "\\" + String(scalar)
            case _ where scalar.value < 0x20 || scalar.value == 0x7F:
                let digits = String(scalar.value, radix: 16)
                output += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: output.unicodeScalars.append(scalar)
            }
        }
        return output + "\""
    }

    package static func array(_ values: [String]) -> String { "[" + values.joined(separator: ", ") + "]" }

    package static func table(_ members: [(key: String, value: String)]) -> String {
        "{ " + members.map { "\(quoted($0.key)) = \($0.value)" }.joined(separator: ", ") + " }"
    }

    package static func text(of item: TOMLItem) -> String {
        switch item.value {
        case .table(let found): table(found.entries.map { ($0.key, text(of: $0.item)) })
        case .array(let items): array(items.map(text(of:)))
        case .string(let text): quoted(text)
        case .integer(let integer): "\(integer)"
        case .float(let number): "\(number)"
        case .boolean(let flag): "\(flag)"
        // No key accepts a date.
        case .dateTime: quoted("")
        }
    }
}
