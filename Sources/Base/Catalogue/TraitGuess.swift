import Model

/// What the name and the unit of a series suggest. Every declaration outranks it.
///
/// The guesses are frozen, because they also apply to stored readings: a change would alter past reports.
/// `RealNamesTests` pins them.
struct TraitGuess {
    /// Words before a medium that comes through a pipe.
    private static let supplies: [String] = [
        "cold", "hot", "warm", "tap", "main", "mains", "city", "town", "domestic", "house", "home",
        "smart", "natural", "erd", "stadt",
    ]
    /// Endings that make a name that of a meter.
    private static let meters: [String] = [
        "meter", "meters", "counter", "zaehler", "zähler", "zahler", "uhr", "teller", "usage", "consumption",
        "verbrauch", "main", "mains", "supply", "flow", "pulse",
    ]

    private let series: Series
    private let metric: String
    private let words: Set<String>

    init(_ series: Series) {
        self.series = series
        metric = series.metric.lowercased()
        // In lower case, `kWh` and `setPoint` are one word.
        let spellings = metric == series.metric ? [metric] : [series.metric, metric]
        words = Set(spellings.flatMap { lowercasedWords(of: $0, keepingDigits: true) })
    }

    var traits: SeriesTraits {
        let quantity = quantity
        return SeriesTraits(kind: kind(of: quantity), quantity: quantity, role: role)
    }

    private func has(_ parts: String...) -> Bool { parts.contains(where: metric.containsBytes) }
    private func hasWord(_ list: String...) -> Bool { !words.isDisjoint(with: list) }

    /// The word `day` alone may also name a tariff. `drain_piezo` is the daily rain of an Ecowitt station.
    var isDaily: Bool { has("today", "daily", "drain_piezo") }
    private var isStock: Bool { has("remaining", "capacity", "stored", "level", "tank") }
    private var isRain: Bool { hasWord("rain", "rainfall", "precipitation") || has("rainin", "rainmm", "drain_piezo") }

    private var quantity: String? {
        guard let unit = series.unit else { return nil }
        switch UnitConversion.quantity(of: unit) {
        case "energy": return isStock ? "energy_storage" : "energy"
        case "volume": return isStock ? "volume_storage" : meteredMedium
        case "distance": return isRain ? "precipitation" : nil
        // Kelvin is also the colour of a lamp.
        case "temperature": return unit == "K" ? nil : "temperature"
        case "duration", "conductivity": return nil
        case let quantity?: return quantity
        case nil where unit == "%":
            return ["humidity", "moisture", "battery"].first { has($0) } ?? (hasWord("soc") ? "battery" : nil)
        case nil: return unit == "ppm" && has("co2") ? "carbon_dioxide" : nil
        }
    }

    private var meteredMedium: String? {
        let device = lowercasedWords(of: series.device.rawValue)
        // A tank has the name of its medium, too.
        if device.contains(where: { $0.hasSuffix("tank") || $0 == "cistern" }) { return nil }
        return ["gas", "water"].first { medium in has(medium) || device.contains { Self.isMeter($0, of: medium) } }
    }

    /// `true` for a word such as `water`, `coldwater` or `gaszaehler`. Other compounds, such as `rainwater` or
    /// `gasbottle`, may name a store, whose refills must not count as consumption.
    private static func isMeter(_ word: String, of medium: String) -> Bool {
        guard word.containsBytes(of: medium) else { return false }
        return word == medium || supplies.contains { word == $0 + medium } || meters.contains(where: word.hasSuffix)
    }

    private func kind(of quantity: String?) -> SeriesKind {
        if isAngle { return .angle }
        if hasWord("setpoint", "target") { return .held }
        guard accumulates(quantity) else { return .sample }
        // Amounts of one period, and settings.
        if has("yesterday", "period", "previous", "forecast") || hasWord("last", "max", "min", "limit") { return .held }
        if hasWord("net") { return .netCounter }
        let hasPeriod = isDaily || has("weekly", "monthly", "yearly", "session", "event") || hasWord("day", "month")
        return hasPeriod || isRain && !has("total") ? .resettingCounter : .counter
    }

    private var isAngle: Bool {
        let isDirection = hasWord("direction", "dir", "bearing", "heading", "azimuth") || has("winddir")
        return isDirection && (series.unit.map(["°", "deg"].contains) ?? has("wind"))
    }

    private func accumulates(_ quantity: String?) -> Bool {
        // The rain of the last hour, or of the last 24, rises and falls.
        if isRain, has("rate", "hour", "24", "1h", "intensity", "probability") { return false }
        if let quantity { return ["energy", "reactive_energy", "gas", "water", "precipitation"].contains(quantity) }
        guard !isStock else { return false }
        if hasWord("hours") && hasWord("operating", "run", "running") || hasWord("runtime") && hasWord("total") {
            return true
        }
        guard let unit = series.unit else {
            if hasWord("total"), ["_m3", "_kwh"].contains(where: metric.hasSuffix) { return true }
            guard !has("power", "current", "volt", "factor", "rate", "flow") else { return false }
            return hasWord("energy", "kwh", "pulses", "counter", "xtotal", "consumed") || isRain
                || hasWord("total") && hasWord("in", "out")
        }
        return UnitConversion.quantity(of: unit) == "volume"
            && hasWord("total", "counter", "meter", "consumption", "consumed")
    }

    private var role: SeriesRole {
        let last = metric.split { !$0.isLetter }.last ?? ""
        let isAboutSensor =
            hasWord("linkquality", "rssi", "snr", "uptime", "tamper", "heap", "wifi", "update")
            || has("last_seen", "device_temperature", "power_outage_count", "trigger_count")
            || ["online", "availability", "lwt"].contains(metric)
            || last.hasPrefix("batt") || has("battery.", "battery_low", "battery_ok", "battery_state")
        if isAboutSensor { return .diagnostic }
        if has("apparent", "reactive", "factor", "external", "setpoint", "calibration") { return .other }
        let isMain =
            has("moisture", "temperature", "humidity", "level", "leak", "contact", "smoke", "occupancy")
            || has("temp") && quantity == "temperature"
            || last.hasSuffix("power") || last == "output" || ["power_import", "power_export"].contains(metric)
        return isMain ? .main : .other
    }
}

extension String {
    /// `contains` builds a table for each search, which costs much more than the search in such short texts.
    fileprivate func containsBytes(of part: String) -> Bool {
        guard utf8.count >= part.utf8.count else { return false }
        var (text, part) = (self, part)
        return text.withUTF8 { text in
            part.withUTF8 { part in text.indices.contains { text[$0...].starts(with: part) } }
        }
    }
}
