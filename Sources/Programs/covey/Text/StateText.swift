import APIDocuments
import Console

/// Buckets and their entries for people.
enum StateText {
    static func buckets(_ buckets: [BucketDocument]) -> Table {
        var table = Table([
            .left("BUCKET", least: 8), .left("MODEL"), .left("STORE"), .right("KEYS"), .left("STATE"),
            .left("VOTERS", least: 8),
        ])
        for bucket in buckets {
            let health = bucket.reasons.isEmpty ? "ok" : "degraded"
            table.rows.append([
                Cell(bucket.name), Cell(bucket.model), Cell(bucket.store), Cell(count: bucket.keys),
                Cell(state: bucket.isAvailable ? health : "unavailable"), Cell(bucket.voters.joined(separator: ", ")),
            ])
            table.note(bucket.reasons.first)
        }
        return table
    }

    static func entries(_ entries: [EntryDocument]) -> Table {
        var table = Table([.left("KEY", least: 10), .left("VALUE", least: 10), .left("REVISION", isOptional: true)])
        for entry in entries {
            table.rows.append([
                Cell(entry.key), Cell(parts(of: entry).joined(separator: ", ")), Cell(entry.revision ?? ""),
            ])
            table.note(conflicts(entry))
        }
        return table
    }

    static func change(_ entry: EntryDocument) -> String {
        printable(entry.key + (entry.value == nil ? " deleted" : " = " + parts(of: entry).joined(separator: ", ")))
    }

    static func conflicts(_ entry: EntryDocument) -> String? {
        guard !entry.conflicts.isEmpty else { return nil }
        return "written at the same time: \(entry.conflicts.joined(separator: ", ")); the next write replaces all"
    }

    /// The text or the number, or the elements of a set.
    static func parts(of entry: EntryDocument) -> [String] {
        switch entry.value {
        case .text(let text): [text]
        case .counter(let count): [String(count)]
        case .set(let elements): elements
        case nil: []
        }
    }
}
