import Catalogue
import Model

/// What a rule can use of one series.
struct Input {
    enum Content {
        /// `time` is the last at which the value was known to hold.
        case value(Double, time: Duration)
        /// No gateway has had a value of it since this one started.
        case unseen
        case unusable(InputProblem)
    }

    /// What may keep a relay as it is, although the series has no current value.
    enum Grace {
        case wait
        case uncertain(Double)

        func permits(_ isAllowed: (Double) -> Bool) -> Bool {
            if case .uncertain(let value) = self { isAllowed(value) } else { true }
        }
    }

    private(set) var content: Content = .unseen
    private(set) var grace: Grace?

    var isWaiting: Bool { if case .wait = grace { true } else { false } }

    /// - Parameters:
    ///   - series: `DEVICE/METRIC`.
    ///   - relay: The relay that depends on the value. An output of a board prefers the sensors of that board.
    ///   - foundOnAt: See ``RelayKnowledge/foundOnAt(now:)``.
    init(
        _ series: String, scale: Scale, declaredAge: Duration?, for relay: Relay?, foundOnAt: Duration? = nil,
        _ values: CurrentValues, _ step: Step
    ) {
        let maximumAge = values.maximumAge(of: series, declared: declaredAge)
        var entries = values[series]
        if step.rules.isSite, relay?.isShared == false, let own = SiteSeries(description: series, board: step.name),
            step.rules.exists(own)
        {
            entries = entries.filter { $0.newest?.source.board == step.name }
        }
        let recent = entries.filter {
            $0.current.map { step.now - $0.time <= maximumAge } == true
        }
        guard recent.count <= 1 else {
            content = .unusable(.ambiguous(series: series))
            return
        }
        let entry =
            recent.first ?? entries.first { $0.current != nil } ?? (entries.count == 1 ? entries[0] : nil)
        let known = recent.first ?? (entry?.lastUsable?.origin == .ring ? entry : nil)
        if let relay, let source = known?.newest?.source, step.isBlind(relay, to: source) {
            content = .unusable(.noNetwork)
            return
        }
        func number(of value: Value) -> Double? {
            let source = entry?.newest?.source ?? SiteSeries(description: series, board: nil)
            return scale.number(of: value, states: source.map(values.states) ?? .plain)
        }
        if entry?.current != nil { content = .unusable(.noUsableValue(series: series)) }
        switch values.state(of: entry, maximumAge: maximumAge, relayFoundAt: foundOnAt, now: step.now) {
        case .current(let value):
            if let number = value.comparedValue.flatMap(number(of:)) {
                content = .value(number, time: value.time)
            } else if case .state(let name) = scale {
                content = .unusable(.unknownState(series: series, name: name))
            }
        case .old: content = .unusable(.silent(series: series, maximumAge: maximumAge))
        case .checking: grace = .wait
        case .uncertain(let value):
            grace = number(of: value).map(Grace.uncertain)
            if grace != nil { content = .unusable(.mayHaveChanged(series: series)) }
        case .none, .failed: break
        }
        if foundOnAt != nil, let value = values.inheritedValue(of: series, since: step.now - maximumAge) {
            grace = number(of: value).map(Grace.uncertain)
        }
    }
}

extension SiteSeries {
    /// Parses `DEVICE/METRIC`; `nil` for any other text.
    init?(description text: String, board: String?) {
        guard let slash = text.lastIndex(of: "/"), let device = DeviceID(validating: String(text[..<slash])) else {
            return nil
        }
        self.init(Series(device: device, metric: String(text[slash...].dropFirst())), board: board)
    }
}
