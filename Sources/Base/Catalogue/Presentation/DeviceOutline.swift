package import Model

/// How people see the series of one device: their plain names, their order, and which of them matter. The web UI and
/// the report both follow it. Pure.
package struct DeviceOutline: Sendable {
    package enum ValueType: Sendable {
        case number, flag, text

        package init(of value: Value) {
            switch value {
            case .number: self = .number
            case .flag: self = .flag
            case .text: self = .text
            }
        }
    }

    package struct Entry: Sendable {
        package let metric: String
        package let meaning: SeriesMeaning
        package let type: ValueType
        /// Its plain name, which no other metric of the device has. A name in ``meaning`` outranks it.
        package fileprivate(set) var label: String
        package fileprivate(set) var role: SeriesRole
        /// `true` for the few values that the device exists for.
        package fileprivate(set) var isMain = false
        /// `true` for a counter whose use no other counter of the device includes.
        package fileprivate(set) var isMeter = false
        /// The label of the sum of a meter's tariffs, and their number. They are set only if it sends no total.
        package fileprivate(set) var totalLabel: String?
        package fileprivate(set) var tariffCount: Int = 0
        /// `true` for a setting, an id, a value in a second unit, or a part of a meter.
        package fileprivate(set) var isIncidental = false

        package init(metric: String, meaning: SeriesMeaning, type: ValueType) {
            self.metric = metric
            self.meaning = meaning
            self.type = type
            label = PlainWords.label(of: metric, unit: meaning.unit)
            role = meaning.role
        }

        package var states: StateNames { StateNames(of: metric, declared: meaning.declaredStates) }

        /// No guess from the device's other metrics may demote it.
        fileprivate var isDeclaredMain: Bool { meaning.isRoleDeclared && meaning.role == .main }
        fileprivate var isCounter: Bool { type == .number && meaning.kind.isCounter && role != .diagnostic }
        /// What a site draws comes before what it feeds back.
        fileprivate var sortKey: String {
            (lowercasedWords(of: label).contains(where: ["returned", "export", "production"].contains) ? "~" : "")
                + label
        }
        /// The metric without its tariff: `energy_import` for `energy_import_t1`; `nil` if it names none.
        fileprivate var stem: String? {
            let words = metric.split(separator: "_")
            let rest = words.filter { !["t1", "t2", "t3", "t4"].contains($0.lowercased()) }
            return isCounter && rest.count == words.count - 1 && !rest.isEmpty ? rest.joined(separator: "_") : nil
        }
        fileprivate var subject: String { label.replacing(DeviceOutline.bothDirections, with: "") }
        fileprivate var measure: String? { meaning.unit.flatMap(UnitConversion.quantity) }
    }

    private enum Importance: Comparable {
        /// A water meter also reports its temperature, but exists for the water.
        case mainMeter
        case main
        /// A thermometer's headline is its temperature and not the humidity, and a plug's is its power and not its
        /// state.
        case secondary
        case meter
        case other
        case incidental
        case diagnostic
    }

    private static let mainLimit = 4
    /// A Shelly of the first generation reports these about itself.
    private static let circuitMetrics = ["overtemperature", "temperature", "temperature_f", "input.0", "input.1"]

    /// A Shelly that counts returned energy also adds it to its total.
    private static let bothDirections: String = " in both directions"

    /// The most telling first.
    package let entries: [Entry]

    package init(_ all: [Entry]) {
        var all = all
        let metricsByLabel = Dictionary(grouping: all, by: \.label).mapValues { Set($0.map(\.metric)) }
        let metrics = Set(all.map(\.metric))
        let hasBattery = all.contains { $0.metric == "battery" && $0.role == .diagnostic }
        let guardsItsCircuit = all.contains { $0.metric == "overtemperature" }
        let totals = all.filter { $0.isCounter && !Self.isPart($0) }
        for (index, entry) in all.enumerated() {
            if metricsByLabel[entry.label]?.count != 1 { all[index].label = PlainWords.spaced(entry.metric) }
            // The voltage of a Zigbee sensor is that of its battery.
            let isBatteryVoltage = hasBattery && entry.metric == "voltage"
            let isOfCircuit = guardsItsCircuit && Self.circuitMetrics.contains(entry.metric)
            if isBatteryVoltage || isOfCircuit, !entry.isDeclaredMain { all[index].role = .diagnostic }
            if all[index].label == "Total",
                let subject = (entry.meaning.quantity ?? entry.measure).map(PlainWords.spaced),
                metricsByLabel[subject] == nil
            {
                all[index].label = subject
            }
            if entry.metric.hasSuffix(".aenergy.total"),
                metrics.contains(entry.metric.replacing(".aenergy.", with: ".ret_aenergy."))
            {
                all[index].label += Self.bothDirections
            }
            all[index].isMeter =
                entry.isCounter && (entry.role == .main || !totals.contains { Self.includes($0, entry) })
        }
        Self.groupTariffs(&all)
        let hasCelsius = all.contains { $0.meaning.unit == "°C" }
        let ranked = all.map {
            (importance: Self.importance(of: $0, hasCelsius: hasCelsius), key: $0.sortKey, entry: $0)
        }.sorted {
            ($0.importance, $0.key) < ($1.importance, $1.key)
        }
        all = ranked.map(\.entry)
        for index in all.indices { all[index].isIncidental = ranked[index].importance == .incidental }
        // The first tariff stands for the sum of all.
        let places = all.indices.filter { place in
            all[place].totalLabel == nil || !all[..<place].contains { $0.totalLabel == all[place].totalLabel }
        }
        let telling = places.count { ranked[$0].importance < .other }
        let measured = places.count { ranked[$0].importance <= .other }
        let count = telling > 0 && measured > Self.mainLimit ? telling : max(measured, 1)
        var main = Array(places.prefix(min(count, Self.mainLimit)))
        if let meter = all.firstIndex(where: \.isMeter), !main.contains(meter) { main[main.count - 1] = meter }
        for index in main { all[index].isMain = true }
        entries = all
    }

    /// Tariffs are parts of the total if the meter sends one, and are otherwise added up.
    private static func groupTariffs(_ all: inout [Entry]) {
        func subject(_ metric: String) -> Set<Substring> {
            Set(metric.lowercased().split(separator: "_")).subtracting(["total"])
        }
        for case (let stem?, let places) in Dictionary(grouping: all.indices, by: { all[$0].stem }) {
            let unit = all[places[0]].meaning.unit
            let hasTotal = all.contains { $0.isCounter && subject($0.metric) == subject(stem) }
            let count = Set(places.map { all[$0].metric }).count
            let canAdd = count > 1 && count == places.count && places.allSatisfy { all[$0].meaning.unit == unit }
            for place in places where all[place].isMeter {
                if hasTotal {
                    all[place].isMeter = all[place].isDeclaredMain
                } else if canAdd {
                    all[place].totalLabel = PlainWords.label(of: stem, unit: unit)
                    all[place].tariffCount = count
                }
            }
        }
    }

    private static func isPart(_ entry: Entry) -> Bool {
        entry.meaning.kind == .resettingCounter || PlainWords.isPhase(entry.metric)
    }

    /// "Energy" includes "Energy today" and "Energy A", but "Grid import" does not include "Yield today".
    private static func includes(_ total: Entry, _ entry: Entry) -> Bool {
        guard isPart(entry), total.measure == entry.measure else { return false }
        let subject = Set(lowercasedWords(of: total.label)).subtracting(["total", "lifetime"])
        return subject.isSubset(of: lowercasedWords(of: entry.label))
    }

    private static func importance(of entry: Entry, hasCelsius: Bool) -> Importance {
        if entry.role == .diagnostic { return .diagnostic }
        if entry.isMeter { return entry.measure == "volume" || entry.role == .main ? .mainMeter : .meter }
        let isSetting = lowercasedWords(of: entry.metric).contains(where: ["id", "unit", "calibration"].contains)
        let isSecondUnit = hasCelsius && entry.meaning.unit == "°F"
        if isSetting || isSecondUnit, !entry.isDeclaredMain { return .incidental }
        if entry.type == .text { return entry.role == .main ? .other : .incidental }
        if entry.type == .flag, entry.label == "State" { return .secondary }
        // Such as yesterday's energy, or the dial on the last billing day.
        if entry.meaning.kind == .held, entry.role != .main, ["volume", "energy"].contains(entry.measure) {
            return .incidental
        }
        guard entry.role == .main else { return entry.isCounter ? .incidental : .other }
        return entry.meaning.quantity == "humidity" ? .secondary : .main
    }

    /// The metrics of this device that a successor calls otherwise, with their new names. Both must have the same
    /// plain name and kind and compatible units, or be the only meters of their devices.
    package func renamedMetrics(in successor: DeviceOutline) -> [String: String] {
        let old = entries.filter { entry in !successor.entries.contains { $0.metric == entry.metric } }
        let new = successor.entries.filter { entry in !entries.contains { $0.metric == entry.metric } }
        let haveOneMeter = [self, successor].allSatisfy { $0.entries.count(where: \.isMeter) == 1 }
        var renamed: [String: String] = [:]
        for entry in old where entry.type == .number && (entry.isMain || entry.isMeter) {
            renamed[entry.metric] =
                new.first {
                    ($0.subject == entry.subject || haveOneMeter && $0.isMeter && entry.isMeter) && $0.type == .number
                        && $0.meaning.kind == entry.meaning.kind
                        && UnitConversion(from: entry.meaning.unit, to: $0.meaning.unit) != nil
                }?.metric
        }
        return renamed
    }
}
