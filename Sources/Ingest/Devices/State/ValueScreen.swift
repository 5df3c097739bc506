import Model

/// What all values of a device pass between their decoder and its `rules`, whichever driver has read them. Pure.
struct ValueScreen: Sendable {
    private var places = ListPlaces()
    private var endpoints = EndpointNames()
    private var plausibility = Plausibility()
    private var hasRecalled = false
    /// The last numbers from before the start, by metric.
    private var storedNumbers: [String: (number: Double, unit: String?)] = [:]

    /// `true` if the values of this payload may depend on what was stored before the start.
    func needsRecall(for payload: [UInt8]) -> Bool {
        guard !hasRecalled else { return false }
        return Batch.isPossible(in: payload)
            || payload.indices.contains { index in
                func begins(_ text: String) -> Bool { payload[index...].starts(with: text.utf8) }
                return switch payload[index] {
                case UInt8(ascii: "E"): begins(EndpointNames.key)
                case UInt8(ascii: "D"): begins("DS18")
                // The folder of a DS18B20, and a text of digits with a leading zero.
                case UInt8(ascii: "/"): begins("/28-")
                case UInt8(ascii: "\""): begins("\"0")
                default: false
                }
            }
    }

    /// - Parameter stored: The newest reading of each series of the device, the oldest first.
    mutating func recall(_ stored: [Reading]) {
        guard !exchange(&hasRecalled, with: true) else { return }
        places.recall(stored)
        endpoints.recall(stored)
        for reading in stored {
            storedNumbers[reading.series.metric] =
                if case .number(let number) = reading.value { (number, reading.series.unit) } else { nil }
        }
    }

    /// The configuration has changed.
    mutating func forgetPaths() { places.forgetPaths() }

    /// Returns a notice if a series or a path cannot keep its element of a list.
    mutating func apply(to decoded: inout Decoded, of input: RoutedMessage, _ series: SeriesTable) -> DeviceNotice? {
        let notice = decoded.elements.isEmpty && decoded.numberedPaths.isEmpty ? nil : places.apply(to: &decoded)
        if decoded.hasEndpoints { endpoints.apply(to: &decoded.measurements) }
        let rules = input.rules
        Codes.resolve(in: &decoded.measurements) { metric in
            let name = rules.storedName(of: metric)
            if case .numbers = series.type(of: name) { return true }
            return !series.contains(metric: name) && storedNumbers[name] != nil
                || rules.rule(for: metric)?.needsNumbers == true
        }
        plausibility.check(&decoded, rules: rules) { [storedNumbers] metric in
            func asSent(_ number: Double, _ unit: String?) -> Double {
                rules.rule(for: metric)?.reverted(number, unit: unit) ?? number
            }
            let name = rules.storedName(of: metric)
            guard let last = series.latest(metric: name), case .number(let number) = last.value else {
                return storedNumbers[name].map { (asSent($0.number, $0.unit), .zero) }
            }
            return (
                asSent(number, last.series.unit),
                .microseconds(max(input.stamp.uptime.rawValue - last.stamp.uptime.rawValue, 0))
            )
        }
        return notice
    }
}
