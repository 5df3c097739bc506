import Catalogue
import Model

/// What the decoders and the `rules` of one device say about the meaning of its metrics. A rule outranks a decoder.
struct DeclaredTraits: Sendable {
    /// Each topic of an announced device has a table.
    private static let limit = 256

    /// The newest is last.
    private var tables: [TraitTable] = []
    private var rules: [ValueRule]

    init(rules: [ValueRule]) { self.rules = rules }

    mutating func replace(rules new: [ValueRule]) { rules = new }

    /// It is called for each message, and nearly always finds nothing new.
    mutating func add(_ table: TraitTable?, rules new: [ValueRule]) {
        if !new.isEmpty { rules = new }
        guard let table, !tables.contains(where: { $0 === table }) else { return }
        tables.removeAll { $0 == table }
        tables = tables.suffix(Self.limit - 1) + [table]
    }

    func traits(of reading: Reading, changes: ChangeDeclarations) -> SeriesTraits {
        let metric = reading.series.metric
        let decodedName = changes.decodedName(of: metric)
        var declared = tables.reversed().lazy.compactMap { $0[decodedName] }.first ?? SeriesTraits()
        // Flags are held anyway.
        if case .number = reading.value, changes.includes(metric, reading.value) { declared.isSentOnChange = true }
        return rules.traits(ofStored: metric).over(declared)
    }
}
