import Model

extension RuleEngine {
    /// Returns the part of a saved state that a backup may bring back; `nil` if the state cannot be read.
    ///
    /// That is the history, and whatever holds a relay off. A run or a silence must not begin again months later. The
    /// entries get new ids, so that a peer which returns with its own state loses none of that.
    ///
    /// - Parameter run: Random.
    package static func restorablePart(of saved: [UInt8], run: UInt64) -> [UInt8]? {
        var reader = ByteReader(saved)
        guard let entries = try? SavedRules(from: &reader).facts.entries else { return nil }
        let ages = (try? EntryAge.list(from: &reader)) ?? []
        var kept = SavedRules()
        var keptAges: [EntryAge] = []
        for entry in entries where entry.content.isRestorable {
            let id = kept.facts.nextID(origin: run)
            kept.facts.add(
                FactSet.Entry(
                    id: id, author: entry.author, time: entry.time, isTimeTrusted: entry.isTimeTrusted,
                    content: entry.content))
            keptAges += ages.filter { $0.id == entry.id }.map { EntryAge(id: id, age: $0.age) }
        }
        var bytes = kept.encoded
        bytes.append(ages: keptAges)
        return bytes
    }
}

extension FactSet.Content {
    fileprivate var isRestorable: Bool {
        switch self {
        case .event: true
        case .override(let demand, _): !demand.isOn
        case .record(let record): record.kind == .tripped || record.kind == .unproven
        default: false
        }
    }
}
