import Console
import Model

/// Buckets and their entries for people.
enum StateText {
    static func buckets(_ buckets: [JSONValue]) -> Table {
        var table = Table([
            .left("BUCKET", least: 8), .left("MODEL"), .left("STORE"), .right("KEYS"), .left("STATE"),
            .left("VOTERS", least: 8),
        ])
        for bucket in buckets {
            let reasons = parts(bucket["reasons"])
            let state = bucket["available"] != .flag(true) ? "unavailable" : reasons.isEmpty ? "ok" : "degraded"
            table.rows.append([
                Cell(bucket.text("name")), Cell(bucket.text("model")), Cell(bucket.text("store")),
                Cell(count: bucket["keys"]?.integer), Cell(state: state), Cell(joined(bucket["voters"])),
            ])
            table.note(reasons.first)
        }
        return table
    }

    static func entries(_ entries: [JSONValue]) -> Table {
        var table = Table([.left("KEY", least: 10), .left("VALUE", least: 10), .left("REVISION", isOptional: true)])
        for entry in entries {
            table.rows.append([Cell(entry.text("key")), Cell(joined(entry["value"])), Cell(entry.text("revision"))])
            table.note(conflicts(entry))
        }
        return table
    }

    static func change(_ entry: JSONValue) -> String {
        printable(entry.text("key") + (entry["value"] == .null ? " deleted" : " = " + joined(entry["value"])))
    }

    static func conflicts(_ entry: JSONValue) -> String? {
        parts(entry["conflicts"]).isEmpty
            ? nil : "written at the same time: \(joined(entry["conflicts"])); the next write replaces all"
    }

    /// A text or a number, or the elements of an array.
    static func parts(_ value: JSONValue?) -> [String] {
        switch value {
        case .text(let text), .number(let text): [text]
        default: value?.elements.compactMap(\.string) ?? []
        }
    }

    static func joined(_ value: JSONValue?) -> String { parts(value).joined(separator: ", ") }
}
