import Model

/// What all values of a device pass between their decoder and its `rules`, whichever driver has read them. Pure.
struct ValueScreen: Sendable {
    private var places = ListPlaces()
    private var endpoints = EndpointNames()
    private var plausibility = Plausibility()
    private var hasRecalled = false

    /// `true` if the names in this payload may depend on what was stored before the start.
    func needsRecall(for payload: [UInt8]) -> Bool {
        !hasRecalled && (Batch.isPossible(in: payload) || EndpointNames.isPossible(in: payload))
    }

    /// - Parameter stored: The newest reading of each series of the device, the oldest first.
    mutating func recall(_ stored: [Reading]) {
        guard !exchange(&hasRecalled, with: true) else { return }
        places.recall(stored)
        endpoints.recall(stored)
    }

    /// The configuration has changed.
    mutating func forgetPaths() { places.forgetPaths() }

    /// Returns a notice if a series or a path cannot keep its element of a list.
    mutating func apply(to decoded: inout Decoded, of input: RoutedMessage, _ series: SeriesTable) -> DeviceNotice? {
        let notice = decoded.elements.isEmpty && decoded.numberedPaths.isEmpty ? nil : places.apply(to: &decoded)
        if decoded.hasEndpoints { endpoints.apply(to: &decoded.measurements) }
        let rules = input.rules
        Codes.resolve(in: &decoded.measurements) { metric in
            if case .numbers = series.type(of: rules.storedName(of: metric)) { return true }
            return rules.rule(for: metric)?.needsNumbers == true
        }
        plausibility.check(&decoded, rules: rules) { metric in
            guard let last = series.latest(metric: rules.storedName(of: metric)), case .number(let number) = last.value
            else { return nil }
            return (
                rules.rule(for: metric)?.reverted(number, unit: last.series.unit) ?? number,
                .microseconds(max(input.stamp.uptime.rawValue - last.stamp.uptime.rawValue, 0))
            )
        }
        return notice
    }
}
