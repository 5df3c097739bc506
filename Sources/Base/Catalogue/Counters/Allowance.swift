/// How far a meter can move between two readings, by its history and by the time between them.
///
/// Steady use grows with the time. A burst grows only with its square root, as few last for a whole gap.
struct Allowance {
    /// A step up to so many times the usual one is ordinary.
    static let tolerance = 4.0

    /// `false` if the meter has too little history, so that its last step stands in for it.
    let hasHistory: Bool
    /// The use in a busy hour; 0 if nothing is known.
    let usualRate: Double
    let hours: Double
    /// The time since the last change. A bridge that repeats an old value catches up in one step.
    let unchangedHours: Double
    /// See ``burstRate(in:)``.
    let burstRate: Double?

    /// What a small site may use in one hour, whatever its history: a burst main, or all heaters at once. It is `nil`
    /// for other units.
    static func burstRate(in unit: String?) -> Double? {
        [("kWh", 200.0), ("m³", 100), ("mm", 200)].lazy.compactMap { UnitConversion(from: $0, to: unit)?($1) }.first
    }

    var isKnown: Bool { usualRate > 0 || burstRate != nil }

    var ordinary: Double { Self.tolerance * usualRate * hours }

    /// What any meter may count in an hour.
    var smallUse: Double { (burstRate ?? 0) / 100 }

    /// The highest first reading after a reset. A meter with a higher one is another meter.
    var afterReset: Double { max(ordinary, smallUse) }

    /// A single step beyond it is counted, and named.
    var unusual: Double {
        guard isKnown else { return .infinity }
        let burst = max(20 * usualRate, (burstRate ?? 0) / (hasHistory ? 100 : 10))
        return burst * hours.squareRoot() + 3 * usualRate * hours
    }

    /// A single step beyond it is not consumption.
    var impossible: Double {
        guard isKnown else { return .infinity }
        let burst = burstRate.map { max($0, 50 * usualRate) } ?? 1000 * usualRate
        return burst * hours.squareRoot() + 5 * usualRate * unchangedHours
    }
}
