package import Catalogue
package import History
package import Model

/// Decides under which name, and in which unit, the readings of a stored series appear in an answer.
package struct SeriesLens: Sendable {
    /// The readings of some times belong to one series of the answer.
    final class Route: Sendable {
        let times: Range<Int64>
        let target: SeriesDescription
        let conversion: UnitConversion
        /// The ends of ``times`` that a correction has set. An hour across one has right and wrong readings.
        let correctedEnds: [Int64]
        /// A successor's reading at this time moves to the next millisecond, which is its first. Somebody has read both
        /// meters at the same moment, so the new one counts from this reading.
        let sharedMoment: Int64?

        init(
            times: Range<Int64>, target: SeriesDescription, conversion: UnitConversion, correctedEnds: [Int64],
            sharedMoment: Int64?
        ) {
            self.times = times
            self.target = target
            self.conversion = conversion
            self.correctedEnds = correctedEnds
            self.sharedMoment = sharedMoment
        }
    }

    let selection: SeriesSelection
    private let catalogue: Catalogue
    package var storer: @Sendable (LogID) -> NodeID = { _ in NodeID(high: 0, low: 0) }
    /// Returns the gateway whose hardware a series is, given the one that has stored it; `nil` if it is the same on
    /// all.
    package var board: @Sendable (Series, NodeID) -> String? = { _, _ in nil }
    /// The gateways whose readings are wanted; `nil` for all.
    package var nodes: Set<NodeID>?
    /// The time of the oldest reading in the ring.
    package var oldestReading: UnixTime?
    /// Each of these names, which have no units, is one series on whichever boards it is.
    package var mergedNames: Set<Series> = []
    /// That of the gateway, at whose midnight daily totals probably begin.
    package var zone = TimeZoneRules.utc
    /// The unit of the newest reading, by series without a unit.
    package var newestUnits: [Series: String] = [:]

    package init(_ selection: SeriesSelection, catalogue: Catalogue) {
        self.selection = selection
        self.catalogue = catalogue
    }

    /// Adds to ``newestUnits`` the names that it lacks.
    ///
    /// - Parameter series: Each with the time of its last reading.
    package mutating func addNewestUnits(of series: [(time: UnixTime, series: Series)]) {
        var newest: [Series: (time: UnixTime, series: Series)] = [:]
        for last in series where last.series.unit != nil {
            let name = Series(device: last.series.device, metric: last.series.metric)
            if newest[name].map({ $0 < last }) ?? true { newest[name] = last }
        }
        newestUnits.merge(newest.compactMapValues(\.series.unit)) { known, _ in known }
    }

    /// Also the predecessors of the selected devices.
    package var storedSelection: SeriesSelection {
        selection.adding(devices: predecessors, formerNames: catalogue.retirements.predecessors)
    }

    /// The retired devices whose successors may be selected.
    package var predecessors: [DeviceID] {
        let retirements = catalogue.retirements
        return retirements.all.keys.filter { retirements.successors(of: $0).contains(where: selection.mayMatch) }
            .sorted()
    }

    func isWanted(_ series: Series) -> Bool { selection.matches(series) || heir(of: series) != nil }

    /// The last selected series that continues this one.
    private func heir(of series: Series) -> Series? {
        catalogue.retirements.successors(of: series).last(where: selection.matches)
    }

    /// A successor has the readings of its predecessor until the replacement, and its own from then on.
    ///
    /// - Parameters:
    ///   - node: The gateway that has stored it; `nil` if it is the same on all.
    ///   - isNumber: `false` for flags and texts.
    func routes(of series: Series, storedBy node: NodeID?, isNumber: Bool) -> [Route] {
        let retirements = catalogue.retirements
        let board = node.flatMap { self.board(series, $0) }
        let start = retirements.predecessors(of: series.device).first.flatMap { retirements[$0]?.handover.rawValue }
        var parts: [(name: Series, times: Range<Int64>)] = []
        var rest = start ?? .min
        if let heir = heir(of: series), let end = retirements[series.device]?.handover.rawValue {
            parts.append((heir, rest..<max(rest, end)))
            rest = max(rest, end)
        }
        if selection.matches(series) {
            parts.append((Series(device: series.device, metric: series.metric), rest..<Int64.max))
        }
        let corrections = catalogue.corrections(of: series, on: board)
        // If the successor has kept its own past, this device has gone on counting beside it.
        let firstTimes = [start, retirements[series.device]?.successorSince == nil || rest == .min ? nil : rest]
        return parts.flatMap { name, whole in
            Self.periods(of: whole, storedIn: series.unit, corrections).map { times, unit in
                let (meaning, conversion) = catalogue.meaning(
                    of: Series(device: name.device, metric: name.metric, unit: unit), on: board, isNumber: isNumber,
                    newestUnit: newestUnits[name] ?? series.unit)
                let ends = [times.lowerBound, times.upperBound]
                return Route(
                    times: times, target: description(of: name, on: board, meaning), conversion: conversion,
                    correctedEnds: ends.filter { $0 != whole.lowerBound && $0 != whole.upperBound },
                    sharedMoment: firstTimes.contains(times.lowerBound) ? times.lowerBound - 1 : nil)
            }
        }
    }

    /// The parts of a time that are not left out, each with the true unit of its readings.
    private static func periods(of whole: Range<Int64>, storedIn unit: String?, _ corrections: [Correction])
        -> [(times: Range<Int64>, unit: String?)]
    {
        let cuts = corrections.flatMap { [$0.times.lowerBound, $0.times.upperBound] }.filter(whole.contains)
        let ends = Set(cuts + [whole.lowerBound, whole.upperBound]).sorted()
        var periods: [(times: Range<Int64>, unit: String?)] = []
        for (start, end) in zip(ends, ends.dropFirst()) {
            let actions = corrections.filter { $0.times.contains(start) }.map(\.action)
            guard !actions.contains(.leaveOut) else { continue }
            let trueUnit = actions.compactMap(\.unit).last ?? unit
            if let last = periods.last, last.times.upperBound == start, last.unit == trueUnit {
                periods[periods.count - 1].times = last.times.lowerBound..<end
            } else {
                periods.append((start..<end, trueUnit))
            }
        }
        return periods
    }

    private func description(of name: Series, on board: String?, _ meaning: SeriesMeaning) -> SeriesDescription {
        let retirements = catalogue.retirements
        let shown = Series(device: name.device, metric: name.metric, unit: meaning.unit)
        let former = retirements.predecessors(of: name)
        var target = SeriesDescription(
            SeriesIdentity(shown, board: mergedNames.contains(name) ? nil : board), meaning: meaning)
        target.handovers = former.compactMap { retirements[$0.device]?.handover.rawValue }.sorted()
        target.retiredAt = retirements[name.device]?.time.rawValue
        target.corrections = ([name] + former).flatMap { catalogue.corrections(of: $0, on: board) }
        target.zone = zone
        return target
    }
}
