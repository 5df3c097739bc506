import Catalogue
import Model

/// What all values of a device pass between their decoder and its `rules`, whichever driver has read them. Pure.
struct ValueScreen: Sendable {
    private static let meteredQuantities: [String] = ["energy", "gas", "water"]

    /// See ``StoredDevice/usedPositions``.
    var usedPositions: Set<String> = []
    private var places = ListPlaces()
    private var endpoints = EndpointNames()
    private var types = TypeResolver()
    /// `nil` until the first message.
    private var stored: StoredSeries?
    /// Places are recalled as late as possible, as another gateway may assign them until this one takes over.
    private var hasRecalledPlaces = false
    /// The results of ``isCounterOnlyByUnit(_:of:_:)`` by metric, each with the unit for which it holds.
    private var countersByUnit: [String: (unit: String, isCounter: Bool)] = [:]

    /// `true` if the values of these messages may depend on stored ones that were not recalled yet.
    func needsRecall(for messages: [RoutedMessage]) -> Bool { stored == nil || needsPlaces(for: messages) }

    private func needsPlaces(for messages: [RoutedMessage]) -> Bool {
        guard !hasRecalledPlaces else { return false }
        return messages.indices.contains { index in
            let payload = messages[index].message.payload
            return Batch.isPossible(in: payload)
                || payload.indices.contains {
                    payload[$0] == UInt8(ascii: "E") && payload[$0...].starts(with: EndpointNames.key.utf8)
                }
        }
    }

    /// - Parameter readings: The newest of each series of the device, the oldest first.
    mutating func recall(_ readings: [Reading], for messages: [RoutedMessage]) {
        if stored == nil { stored = StoredSeries(readings) }
        guard needsPlaces(for: messages) else { return }
        hasRecalledPlaces = true
        places.recall(readings)
        endpoints.recall(readings)
    }

    /// Names the values as those of a batch. Stored series that were named by the positions of its records end, unless
    /// a rule or an upload names them.
    func useBatch(of decoded: inout Decoded, rules: [ValueRule]) {
        let byPosition = exchange(&decoded.measurements, with: decoded.asBatch)
        let positional = byPosition.map(\.metric).filter { stored?.value(of: rules.storedName(of: $0)) != nil }
        if !usedPositions.isEmpty {
            let names = Set(decoded.asBatch.map(\.metric))
            decoded.measurements += byPosition.filter {
                usedPositions.contains(rules.storedName(of: $0.metric)) && !names.contains($0.metric)
            }
        }
        decoded.elements = []
        for metric in Set(positional).subtracting(decoded.measurements.lazy.map(\.metric)).sorted() {
            decoded.addAbsent(metric)
        }
    }

    /// The configuration has changed.
    mutating func forgetPaths() { places.forgetPaths() }

    /// Returns a notice if a series or a path cannot keep its element of a list.
    mutating func apply(to decoded: inout Decoded, of input: RoutedMessage, _ series: SeriesTable) -> DeviceNotice? {
        let notice = decoded.elements.isEmpty && decoded.numberedPaths.isEmpty ? nil : places.apply(to: &decoded)
        if decoded.hasEndpoints { endpoints.apply(to: &decoded.measurements) }
        let rules = input.rules
        let stored = stored ?? .empty
        if !decoded.guessedUnits.isEmpty { stored.keepUnits(in: &decoded, rules: rules) }
        types.resolve(&decoded.measurements, rules: rules, series, stored)
        if !decoded.descriptions.isEmpty { addAnnouncedUnits(to: &decoded, rules: rules, series, stored) }
        StatedQuality.apply(to: &decoded.measurements)
        Plausibility.check(&decoded, rules: rules) { metric in
            func asSent(_ number: Double, _ unit: String?) -> Double {
                rules.rule(for: metric)?.reverted(number, unit: unit) ?? number
            }
            let name = rules.storedName(of: metric)
            guard let last = series.latest(metric: name), case .number(let number) = last.value else {
                return stored.number(of: name).map { (asSent($0.value, $0.unit), .zero) }
            }
            return (
                asSent(number, last.series.unit),
                .microseconds(max(input.timestamp.uptime.rawValue - last.timestamp.uptime.rawValue, 0))
            )
        }
        return notice
    }

    /// Gives announced units to the numbers that have none. A series that is stored without a unit stays so, as
    /// receivers would take it for another. Its answers get the unit from the catalogue.
    private mutating func addAnnouncedUnits(
        to decoded: inout Decoded, rules: [ValueRule], _ series: SeriesTable, _ stored: StoredSeries
    ) {
        for (index, found) in decoded.measurements.enumerated() where found.unit == nil {
            guard case .number = found.value else { continue }
            let name = rules.storedName(of: found.metric)
            if rules.rule(for: found.metric)?.unit == nil,
                let announced = decoded.descriptions[found.metric],
                isCounterOnlyByUnit(name, of: series.device, announced)
            {
                decoded.descriptions[found.metric]?.kind = .sample
            }
            let isStoredWithoutUnit =
                if let last = series.latest(metric: name), case .number = last.value {
                    last.series.unit == nil
                } else {
                    stored.number(of: name).map { $0.unit == nil } ?? false
                }
            if !isStoredWithoutUnit {
                decoded.measurements[index].unit = decoded.descriptions[found.metric]?.impliedUnit
            }
        }
    }

    /// Returns `true` if its announced unit would make a counter of a value that is not announced as a total. In
    /// litres, `rainwater_volume` would be taken for a meter, and its refills for consumption.
    private mutating func isCounterOnlyByUnit(_ metric: String, of device: DeviceID, _ announced: SeriesTraits) -> Bool
    {
        guard announced.kind == nil, let unit = announced.impliedUnit else { return false }
        if let quantity = announced.quantity, Self.meteredQuantities.contains(quantity) { return false }
        if let known = countersByUnit[metric], known.unit == unit { return known.isCounter }
        func isCounter(in unit: String?) -> Bool {
            SeriesMeaning(of: Series(device: device, metric: metric, unit: unit)).kind.isCounter
        }
        let result = isCounter(in: unit) && !isCounter(in: nil)
        if countersByUnit.count >= SeriesTable.limit { countersByUnit = [:] }
        countersByUnit[metric] = (unit, result)
        return result
    }
}
