import Model

/// The last value of a series before and after some news.
struct ValueChange: Sendable {
    let previous: Observation?
    let last: Observation?
}

// The limits of alarms also take a value that is too old for a relay.
extension CurrentValues {
    /// Returns the newest usable value, whatever its age and even if it has ended. It has the time of its measurement.
    ///
    /// - Parameter name: `DEVICE/METRIC`, if the caller has it.
    func lastValue(of source: SiteSeries, named name: String? = nil) -> Observation? {
        let source = key(of: source)
        let entry = self[name ?? source.series.description].first { $0.board == source.board }
        let known = entry?.lastValue
        guard !lateReadings.isEmpty, let late = lateReadings[source] else { return known }
        guard let known, known.origin != .ring || known.hasKnownAge else { return late }
        return late.time > known.time ? late : known
    }
}

extension CurrentValues.Entry {
    fileprivate var lastValue: Observation? {
        var heard = current?.isUsable == true ? current : lastUsable
        // A confirmation of the same value is no measurement.
        if let dated, heard?.kind.isConfirmation == true, dated.comparedValue == heard?.comparedValue { heard = dated }
        guard let undated, undated.isUsable else { return heard }
        guard let heard else { return undated }
        return undated.origin != .ring && (undated.time > heard.time || heard.origin == .ring) ? undated : heard
    }
}
