package import Catalogue
package import Model

/// The sentences in which an answer names what it has left out, doubted or corrected. Queries, charts, files and
/// reports all use these. Pure.
package struct RowRemarks: Sendable {
    private struct DoubtKey: Hashable {
        let identity: SeriesIdentity
        let kind: Doubt.Kind
    }

    /// Of one kind and series. The last one says that there may be more.
    private static let doubtLimit = 3

    private let zone: TimeZoneRules
    private let range: Range<Int64>
    private let catalogue: Catalogue
    private var named: [DoubtKey: [Doubt]] = [:]
    private var approximate: Set<SeriesIdentity> = []
    /// The first unit of each series, and the series that have had another one too.
    private var units: [SeriesIdentity: String?] = [:]
    private var divided: Set<SeriesIdentity> = []
    private var seen: Set<SeriesIdentity> = []

    package init(for query: WindowQuery, zone: TimeZoneRules, catalogue: Catalogue) {
        range = query.range
        self.zone = zone
        self.catalogue = catalogue
    }

    /// Those that earlier rows have not given. They do not name the series.
    package mutating func remarks(on row: WindowRow) -> [String] {
        guard seen.insert(row.identity).inserted || row.isApproximate || !row.doubts.isEmpty else { return [] }
        var remarks: [String] = []
        let series = row.identity.series
        let name = SeriesIdentity(Series(device: series.device, metric: series.metric), board: row.identity.board)
        if let first = units[name] {
            if first != series.unit, divided.insert(name).inserted {
                let names = [first, series.unit].map { $0 ?? "no unit" }
                remarks.append(
                    "it has readings in \(names[0]) and in \(names[1]), which cannot be converted and are kept apart")
            }
        } else {
            units[name] = .some(series.unit)
            remarks += corrections(of: name).map { "\($0.text(in: zone)); this is correction \($0.id)" }
        }
        if row.isApproximate, approximate.insert(name).inserted {
            remarks.append(
                "some values are approximate, as only hourly statistics remain of their readings; the first is that of "
                    + zone.minuteText(of: row.window.lowerBound))
        }
        for doubt in row.doubts {
            let key = DoubtKey(identity: name, kind: doubt.kind)
            let earlier = named[key] ?? []
            let count = earlier.count + 1
            // One doubt may concern several windows.
            guard count <= Self.doubtLimit, !earlier.contains(doubt) else { continue }
            named[key] = earlier + [doubt]
            let ending = count == Self.doubtLimit ? "; for any later cases, choose a shorter range" : ""
            remarks.append(text(of: doubt, in: row) + ending)
        }
        return remarks
    }

    /// The corrections within the range that concern a series of the answer.
    private func corrections(of identity: SeriesIdentity) -> [Correction] {
        guard !catalogue.corrections.isEmpty else { return [] }
        let name = Series(device: identity.series.device, metric: identity.series.metric)
        let names = [name] + catalogue.retirements.predecessors(of: name) + catalogue.retirements.successors(of: name)
        return catalogue.corrections.filter {
            $0.isInForce(on: identity.board) && names.contains($0.series) && $0.times.overlaps(range)
        }
    }

    private func text(of doubt: Doubt, in row: WindowRow) -> String {
        let amount = DisplayUnit(for: row.identity.series.unit).text(of: doubt.amount.magnitude)
        let time = zone.minuteText(of: doubt.time)
        let step = "it \(doubt.amount < 0 ? "falls" : "leaps") by \(amount) in the hour after \(time)"
        return switch doubt.kind {
        case .leap: "\(step), which is taken for a fault or another meter, and is not counted"
        case .unusual: "\(step), which is far more than usual, and is counted"
        case .reset: "\(step), which is taken for a reset, so it counts from zero"
        case .misreading: "a misreading in the hour after \(time) is left out; it is off by \(amount)"
        case .gap: "it has a gap from \(time); the \(amount) used during the gap count at its end"
        case .missing: "it began again at zero between two readings before \(time), so some of its use may be missing"
        }
    }
}
