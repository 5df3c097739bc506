import Model

/// What the numbers of a series mean. Raw values are the words of the configuration and of the API.
package enum SeriesKind: String, Hashable, Sendable, CaseIterable {
    /// A measurement that is repeated, such as a temperature.
    case sample
    /// A number that is sent when it changes, such as a setpoint.
    case held
    /// On or off, or one of several modes.
    case state
    /// A total that only grows, such as the energy of a meter's life.
    case counter
    /// A total that returns to zero by design, such as today's rain.
    case resettingCounter = "resetting-counter"
    /// A total that may fall, such as imported minus exported energy.
    case netCounter = "net-counter"
    /// A direction in degrees.
    case angle

    package var isCounter: Bool { [.counter, .resettingCounter, .netCounter].contains(self) }
}

/// How much a series says about what its device exists for. Raw values are the words of the configuration and of the
/// API.
package enum SeriesRole: String, Hashable, Sendable, CaseIterable {
    case main
    case other
    /// About the sensor itself, such as its battery.
    case diagnostic
}

/// Why a sound sensor may be quiet for any time. Raw values are saved, and sent to peers.
package enum SeriesHabit: String, Hashable, Sendable {
    /// The device has `sleeps`, and so is offline at times by design.
    case sleeps
    /// The value rule of the series has `on_change`.
    case onChange = "on-change"
}

/// What one source says about a series: a rule, a decoder, a template, an announcement or a guess. Each member may be
/// unknown.
package struct SeriesTraits: Hashable, Sendable {
    package var kind: SeriesKind?
    /// A device class of Home Assistant, such as `water`.
    package var quantity: String?
    /// The unit to which readings in compatible units are converted.
    package var unit: String?
    /// The unit of readings that were stored without one.
    package var impliedUnit: String?
    package var name: String?
    package var role: SeriesRole?
    /// For how long a value holds without a further reading.
    package var longestHold: Duration?
    /// The value at which a counter returns to zero.
    package var rollover: Double?
    /// `true` for a net counter that has reset when it jumps to exactly zero. It belongs to ``kind``.
    package var isZeroReset: Bool?
    package var isSentOnChange: Bool?
    /// What the owner has written about its pauses. Decoders and `deadband` do not set it.
    package var habit: SeriesHabit?
    /// The longest time between two reports with factory settings, for devices that save their battery.
    package var reportInterval: Duration?
    /// `true` if zigbee2mqtt forwards its values.
    package var isBehindBridge: Bool?
    package var states: StateNames?

    package static let nameBytes = 128

    package init(kind: SeriesKind? = nil, quantity: String? = nil, role: SeriesRole? = nil) {
        self.kind = kind
        self.quantity = quantity
        self.role = role
    }

    /// `true` for a display name that fits on one line, and within ``nameBytes``.
    package static func isValid(name: String) -> Bool {
        (1...nameBytes).contains(name.utf8.count) && name.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
    }

    package var isEmpty: Bool { self == SeriesTraits() }

    /// These traits, with those of `weaker` where they say nothing.
    package func over(_ weaker: SeriesTraits) -> SeriesTraits {
        var traits = SeriesTraits(
            kind: kind ?? weaker.kind, quantity: quantity ?? weaker.quantity, role: role ?? weaker.role)
        traits.unit = unit ?? weaker.unit
        traits.impliedUnit = impliedUnit ?? weaker.impliedUnit
        traits.name = name ?? weaker.name
        traits.longestHold = longestHold ?? weaker.longestHold
        traits.rollover = rollover ?? weaker.rollover
        traits.isZeroReset = kind == nil ? weaker.isZeroReset : isZeroReset
        traits.isSentOnChange = isSentOnChange ?? weaker.isSentOnChange
        traits.habit = habit ?? weaker.habit
        traits.reportInterval = reportInterval ?? weaker.reportInterval
        traits.isBehindBridge = isBehindBridge ?? weaker.isBehindBridge
        traits.states = states ?? weaker.states
        return traits
    }

    // MARK: Encoding

    /// `KEY=VALUE` for each known member. This form is saved, and sent to peers.
    package var words: [String] {
        let members: KeyValuePairs<String, String?> = [
            "kind": kind?.rawValue, "quantity": quantity, "unit": unit, "implied_unit": impliedUnit, "name": name,
            "role": role?.rawValue, "max_hold": longestHold.map { "\($0.nanoseconds / 1_000_000)" },
            "rollover": rollover.map { "\($0)" }, "on_change": isSentOnChange.map { "\($0)" },
            "habit": habit?.rawValue, "zero_is_reset": isZeroReset.map { "\($0)" },
            "reports": reportInterval.map { "\($0.components.seconds)" }, "bridged": isBehindBridge.map { "\($0)" },
            "states": states?.words.joined(separator: "/"),
        ]
        return members.compactMap { key, value in value.map { "\(key)=\($0)" } }
    }

    /// Ignores the words that this version does not know.
    package init(words: [String]) {
        let pairs = words.map { $0.split(separator: "=", maxSplits: 1) }.filter { $0.count == 2 }
        let members = Dictionary(pairs.map { (String($0[0]), String($0[1])) }) { $1 }
        kind = members["kind"].flatMap(SeriesKind.init)
        quantity = members["quantity"]
        unit = members["unit"]
        impliedUnit = members["implied_unit"]
        name = members["name"]
        role = members["role"].flatMap(SeriesRole.init)
        longestHold = members["max_hold"].flatMap { UInt64($0) }.map { .milliseconds(min($0, 1 << 40)) }
        rollover = members["rollover"].flatMap { Double($0) }.flatMap { $0.isFinite && $0 > 0 ? $0 : nil }
        isSentOnChange = members["on_change"].flatMap { Bool($0) }
        isZeroReset = members["zero_is_reset"].flatMap { Bool($0) }
        habit = members["habit"].flatMap(SeriesHabit.init)
        isBehindBridge = members["bridged"].flatMap { Bool($0) }
        states = members["states"].flatMap { StateNames($0.split(separator: "/").map(String.init)) }
        reportInterval = members["reports"].flatMap { UInt32($0) }.map { .seconds($0) }
    }
}

/// The traits that a format gives to its metrics. Decoders make one and attach it to each message, so it compares by
/// identity first.
package final class TraitTable: Hashable, Sendable {
    private let exact: [String: SeriesTraits]
    private let patterns: [(pattern: Glob, traits: SeriesTraits)]

    /// The first pattern that fits a metric counts.
    package init(patterns: KeyValuePairs<String, SeriesTraits>) {
        exact = [:]
        self.patterns = patterns.map { (Glob($0.key), $0.value) }
    }

    package init(metrics: [String: SeriesTraits]) {
        exact = metrics
        patterns = []
    }

    package subscript(metric: String) -> SeriesTraits? {
        exact[metric] ?? patterns.first { $0.pattern.matches(metric) }?.traits
    }

    package static func == (left: TraitTable, right: TraitTable) -> Bool {
        left === right || left.exact == right.exact && left.patterns.elementsEqual(right.patterns, by: ==)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(exact.count + patterns.count) }
}
