import Model

/// The last value of each series of a device from before the gateway's start. An earlier version may have guessed its
/// type or its unit differently, and databases refuse or split a series in which these change.
struct StoredSeries: Sendable {
    static let empty = StoredSeries([])

    private var values: [String: (value: Value, unit: String?)] = [:]
    /// The stored texts that look like numbers, such as `55.2` or `5 d`, by metric.
    private var numericTexts: [String: String] = [:]

    var hasNumericTexts: Bool { !numericTexts.isEmpty }

    /// - Parameter readings: The oldest first.
    init(_ readings: [Reading]) {
        for reading in readings { values[reading.series.metric] = (reading.value, reading.series.unit) }
        numericTexts = values.compactMapValues { last in
            guard case .text(let text) = last.value, case .number = TextNumber(text) else { return nil }
            return text
        }
    }

    func value(of metric: String) -> Value? { values[metric]?.value }

    /// `nil` unless the last value was a number.
    func number(of metric: String) -> (value: Double, unit: String?)? {
        guard let last = values[metric], case .number(let number) = last.value else { return nil }
        return (number, last.unit)
    }

    /// Removes the guessed unit from values whose series has none. The member with that unit goes on as a text.
    func keepUnits(in decoded: inout Decoded, rules: [ValueRule]) {
        var metrics: Set<String> = []
        var members: Set<String> = []
        for guess in decoded.guessedUnits {
            guard let last = number(of: rules.storedName(of: guess.metric)), last.unit == nil else { continue }
            metrics.insert(guess.metric)
            guard let member = guess.member, values[rules.storedName(of: member.metric)] != nil else { continue }
            if members.insert(member.metric).inserted { decoded.measurements.append(member) }
        }
        for index in decoded.measurements.indices where metrics.contains(decoded.measurements[index].metric) {
            decoded.measurements[index].unit = nil
        }
    }

    /// `true` if such numbers are stored as texts in this series. A stored `-03.0` or `+1.5` may be a text only for its
    /// spelling, and so says nothing about `12.5`.
    func hasTexts(like text: String, in metric: String) -> Bool {
        numericTexts[metric].map { Self.hasUsualSpelling($0) || !Self.hasUsualSpelling(text) } ?? false
    }

    private static func hasUsualSpelling(_ text: String) -> Bool {
        let digits = text.dropFirst(text.hasPrefix("-") ? 1 : 0).prefix { "0123456789.,eE".contains($0) }
        let isPadded = digits.first == "0" && digits.dropFirst().first?.isNumber == true
        return digits.first?.isNumber == true && !isPadded && digits.allSatisfy { $0.isNumber || $0 == "." }
    }
}
