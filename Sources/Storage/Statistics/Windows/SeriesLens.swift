package import Catalogue
package import History
package import Model

/// Decides under which name, and in which unit, the readings of a stored series appear in an answer.
package struct SeriesLens: Sendable {
    /// The readings of some times belong to one series of the answer.
    struct Route: Sendable {
        let times: Range<Int64>
        let target: SeriesDescription
        let conversion: UnitConversion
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
    /// `true` if series of one name are one series, on whichever board they are.
    package var mergesBoards = false
    /// The unit of the newest reading, by series without a unit.
    package var newestUnits: [Series: String] = [:]

    package init(_ selection: SeriesSelection, catalogue: Catalogue) {
        self.selection = selection
        self.catalogue = catalogue
    }

    /// Also the predecessors of the selected devices.
    package var storedSelection: SeriesSelection { selection.adding(devices: predecessors) }

    /// The retired devices whose successors may be selected.
    package var predecessors: [DeviceID] {
        let retirements = catalogue.retirements
        return retirements.all.keys.filter { retirements.successors(of: $0).contains(where: selection.mayMatch) }
            .sorted()
    }

    func isWanted(_ series: Series) -> Bool { selection.matches(series) || heir(of: series) != nil }

    /// The last selected device that continues the series.
    private func heir(of series: Series) -> DeviceID? {
        catalogue.retirements.successors(of: series.device).last {
            selection.matches(Series(device: $0, metric: series.metric))
        }
    }

    /// A successor has the readings of its predecessor until the replacement, and its own from then on.
    ///
    /// - Parameters:
    ///   - node: The gateway that has stored it; `nil` if it is the same on all.
    ///   - isNumber: `false` for flags and texts.
    func routes(of series: Series, storedBy node: NodeID?, isNumber: Bool) -> [Route] {
        let retirements = catalogue.retirements
        let board = node.flatMap { self.board(series, $0) }
        let start = retirements.predecessors(of: series.device).first.flatMap { retirements[$0]?.time.rawValue } ?? .min
        var parts: [(device: DeviceID, times: Range<Int64>)] = []
        var rest = start
        if let heir = heir(of: series), let end = retirements[series.device]?.time.rawValue {
            rest = max(start, end)
            parts.append((heir, start..<rest))
        }
        if selection.matches(series) { parts.append((series.device, rest..<Int64.max)) }
        return parts.map { device, times in
            let name = Series(device: device, metric: series.metric)
            let (meaning, conversion) = catalogue.meaning(
                of: Series(device: device, metric: series.metric, unit: series.unit), on: board, isNumber: isNumber,
                newestUnit: newestUnits[name])
            let shown = Series(device: device, metric: series.metric, unit: meaning.unit)
            var target = SeriesDescription(SeriesIdentity(shown, board: mergesBoards ? nil : board), meaning: meaning)
            target.handovers = retirements.predecessors(of: device).compactMap { retirements[$0]?.time.rawValue }
                .sorted()
            target.retiredAt = retirements[device]?.time.rawValue
            return Route(times: times, target: target, conversion: conversion)
        }
    }
}
