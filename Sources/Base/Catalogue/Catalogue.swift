package import Model

/// What the series of a site mean, at one moment. Readings are stored without this, so a correction also applies to the
/// past.
///
/// | source | rank |
/// |---|---|
/// | a name that somebody has given on the page | first |
/// | `rules` in this gateway's configuration | second |
/// | ``Declarations`` of the gateway that reads the device | third |
/// | the same of a predecessor of the device | fourth |
/// | a guess from name and unit | last |
package struct Catalogue: Sendable {
    /// What people have called a device and its metrics on the page.
    package struct Names: Hashable, Sendable {
        package var device: String?
        package var metrics: [String: String]

        package init(device: String?, metrics: [String: String]) {
            self.device = device
            self.metrics = metrics
        }
    }

    /// The name of this gateway.
    package let gateway: String
    package var declarations = Declarations()
    package var retirements = Retirements()
    /// The oldest first.
    package var corrections: [Correction] = []
    package var names: [DeviceID: Names] = [:]
    /// Returns what this gateway's configuration says about a series.
    package var configured: @Sendable (Series) -> SeriesTraits = { _ in SeriesTraits() }

    package init(gateway: String) { self.gateway = gateway }

    /// - Parameter board: The gateway whose hardware it is; `nil` for a series that any gateway may store.
    package func traits(of series: Series, on board: String?) -> SeriesTraits {
        var traits = SeriesTraits()
        for source in [series] + retirements.predecessors(of: series) {
            let device = source.device
            traits.name = traits.name ?? names[device]?.metrics[source.metric]
            if board == nil || board == gateway {
                traits = traits.over(configured(Series(device: device, metric: source.metric, unit: series.unit)))
            }
            // A device may have become the site's since it was declared, or the reverse.
            let keys = [board, board == nil ? gateway : nil].map { Declarations.Key(device, board: $0) }
            if let declared = keys.lazy.compactMap({ declarations[$0, source.metric] }).first {
                traits = traits.over(declared)
            }
        }
        return traits
    }

    /// - Parameters:
    ///   - series: With the unit of its readings.
    ///   - isNumber: `false` for flags and texts.
    ///   - newestUnit: The unit of its newest reading. Answers use it, unless a rule names another.
    package func meaning(of series: Series, on board: String?, isNumber: Bool = true, newestUnit: String? = nil)
        -> (meaning: SeriesMeaning, conversion: UnitConversion)
    {
        let traits = traits(of: series, on: board)
        let stored = series.unit ?? (isNumber ? traits.impliedUnit : nil)
        let unit = [traits.unit, newestUnit].compactMap(\.self).first { UnitConversion(from: stored, to: $0) != nil }
        let shown = Series(device: series.device, metric: series.metric, unit: unit ?? stored)
        return (
            SeriesMeaning(of: shown, isNumber: isNumber, declared: traits),
            UnitConversion(from: stored, to: shown.unit) ?? .identity
        )
    }

    package func states(of series: Series, on board: String?) -> StateNames {
        StateNames(of: series.metric, declared: traits(of: series, on: board).states)
    }

    /// What people call a device. A successor keeps the name until it gets its own.
    package func name(of device: DeviceID) -> String? {
        ([device] + retirements.predecessors(of: device)).lazy.compactMap { names[$0]?.device }.first
    }

    /// `Tomatoes, air temperature`; `nil` if nobody has named the device or the metric.
    package func title(of series: Series, on board: String?) -> String? {
        let device = name(of: series.device)
        let metric = traits(of: series, on: board).name
        guard device != nil || metric != nil else { return nil }
        return "\(device ?? series.device.rawValue), \(metric ?? series.metric)"
    }

    /// The patterns, and for each that begins with the name of a device, the same with the id of that device.
    package func resolvingNames(in globs: [Glob]) -> [Glob] {
        guard !names.isEmpty else { return globs }
        let devices = Set(names.keys).union(retirements.all.values.compactMap(\.successor)).sorted()
        return globs
            + globs.flatMap { glob in
                devices.compactMap { device in
                    guard let name = name(of: device), glob.pattern == name || glob.pattern.hasPrefix(name + "/")
                    else { return nil }
                    return Glob(device.rawValue + glob.pattern.dropFirst(name.count))
                }
            }
    }
}
