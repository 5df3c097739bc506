package import Model

/// The entry of one series in the ``Catalogue``.
package struct SeriesMeaning: Hashable, Sendable {
    package let kind: SeriesKind
    /// A device class of Home Assistant; `nil` if it is unknown.
    package let quantity: String?
    /// The unit in which answers give its values.
    package let unit: String?
    /// What people call the metric; `nil` if nobody has named it.
    package let name: String?
    package let role: SeriesRole
    /// For how long a value holds without a further reading; `nil` leaves that to the rhythm of the readings.
    package let longestHold: Duration?
    /// See ``SeriesTraits/reportInterval``.
    package let reportInterval: Duration?
    /// The value at which a counter returns to zero, in ``unit``.
    package let rollover: Double?
    /// See ``SeriesTraits/isZeroReset``.
    let isZeroReset: Bool
    /// `false` if only the name and the unit suggest the kind.
    package let isKindDeclared: Bool
    /// `false` if only the kind suggests ``longestHold``.
    package let isHoldDeclared: Bool
    /// `true` for a resetting counter whose name says that it begins again each day.
    package let isDaily: Bool
    /// `false` if only the name suggests the role.
    let isRoleDeclared: Bool
    /// `nil` leaves the names of its states to its metric.
    package let declaredStates: StateNames?

    /// A door may stay closed for weeks. After more than a month, its sensor is more likely dead.
    package static let longestHoldOfChanges = Duration.seconds(35 * 86_400)

    /// - Parameters:
    ///   - series: With the unit of the answers.
    ///   - isNumber: `false` for flags and texts.
    package init(of series: Series, isNumber: Bool = true, declared: SeriesTraits = SeriesTraits()) {
        let clues = TraitGuess(series)
        let guess = clues.traits
        var kind = declared.kind ?? (isNumber ? guess.kind ?? .sample : .state)
        if declared.kind == nil, kind == .sample, declared.isSentOnChange == true { kind = .held }
        self.kind = kind
        isDaily = kind == .resettingCounter && clues.isDaily
        quantity = declared.quantity ?? (isNumber ? guess.quantity : nil)
        unit = series.unit
        name = declared.name
        role = declared.role ?? guess.role ?? .other
        let isSentOnChange = declared.isSentOnChange ?? (kind == .held || kind == .state)
        reportInterval = declared.reportInterval
        longestHold = declared.longestHold ?? (isSentOnChange ? Self.longestHoldOfChanges : nil)
        rollover = declared.rollover
        isZeroReset = kind == .netCounter && declared.isZeroReset == true
        isKindDeclared = declared.kind != nil
        isRoleDeclared = declared.role != nil
        declaredStates = declared.states
        isHoldDeclared = declared.longestHold != nil || declared.isSentOnChange == true
    }

    /// The rules by which an `increase` is computed; `nil` if the series has none. Who asks for the increase of an
    /// unknown number says that it is a counter.
    package var counterKind: SeriesKind? {
        if kind.isCounter { return kind }
        return !isKindDeclared && quantity == nil && (kind == .sample || kind == .held) ? .counter : nil
    }
}
