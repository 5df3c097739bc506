import Catalogue
import Model

/// What the `rules`, the decoders and the announcements of one device say about the meaning of its metrics. They rank
/// in this order.
struct DeclaredTraits: Sendable {
    /// Each topic of an announced device has a table.
    private static let limit = 256

    /// The newest is last.
    private var tables: [TraitTable] = []
    private var rules: [ValueRule]
    /// See ``Decoded/descriptions``.
    private var descriptions: [String: SeriesTraits] = [:]

    init(rules: [ValueRule]) { self.rules = rules }

    mutating func replace(rules new: [ValueRule]) { rules = new }

    /// It is called for each message, and nearly always finds nothing new.
    mutating func add(_ table: TraitTable?, rules new: [ValueRule]) {
        if !new.isEmpty { rules = new }
        guard let table, !tables.contains(where: { $0 === table }) else { return }
        tables.removeAll { $0 == table }
        tables = tables.suffix(Self.limit - 1) + [table]
    }

    /// Call it before the `rules` rename the values. A value that has lost its announcement loses its description.
    mutating func describe(_ decoded: Decoded) {
        guard !decoded.descriptions.isEmpty || !descriptions.isEmpty else { return }
        for found in decoded.measurements where descriptions[found.metric] != decoded.descriptions[found.metric] {
            guard descriptions.count < SeriesTable.limit || descriptions[found.metric] != nil else { continue }
            descriptions[found.metric] = decoded.descriptions[found.metric]
        }
    }

    func traits(of reading: Reading, changes: ChangeDeclarations) -> SeriesTraits {
        let metric = reading.series.metric
        let decodedName = changes.decodedName(of: metric)
        var declared = tables.reversed().lazy.compactMap { $0[decodedName] }.first ?? SeriesTraits()
        // Flags are held anyway.
        if case .number = reading.value, changes.includes(metric, reading.value) { declared.isSentOnChange = true }
        let own = rules.traits(ofStored: metric).over(declared)
        guard let announced = descriptions[decodedName] else { return own }
        return own.over(fitted(announced, to: reading, under: own))
    }

    /// Returns the parts of an announcement that hold for the series as it is stored.
    private func fitted(_ announced: SeriesTraits, to reading: Reading, under own: SeriesTraits) -> SeriesTraits {
        var traits = announced
        let series = reading.series
        guard case .number = reading.value else {
            traits.kind = nil
            traits.impliedUnit = nil
            return traits
        }
        let rule = rules.rule(forStored: series.metric)
        let isConverted = rule.map { $0.scale != 1 || $0.loop != nil } ?? false
        let hasOtherUnit = series.unit != nil && UnitConversion(from: series.unit, to: traits.impliedUnit) == nil
        if isConverted || hasOtherUnit {
            traits.impliedUnit = nil
            traits.quantity = nil
        }
        if traits.kind == .sample, own.isSentOnChange == true { traits.kind = .held }
        let names = [series.metric, traits.name].compactMap(\.self)
        if names.contains(where: { Self.resets(named: $0, announced: traits) }) { traits.kind = .resettingCounter }
        return traits
    }

    /// Announcements have one class for daily and lifetime totals, and many call a daily total a measurement. So its
    /// name still decides that it resets.
    private static func resets(named name: String, announced: SeriesTraits) -> Bool {
        func guess(unit: String?) -> SeriesMeaning {
            SeriesMeaning(of: Series(device: .derived, metric: name, unit: unit))
        }
        switch announced.kind {
        case .counter, .netCounter: return guess(unit: "kWh").kind == .resettingCounter
        case .sample: return guess(unit: announced.impliedUnit).isDaily
        default: return false
        }
    }
}
