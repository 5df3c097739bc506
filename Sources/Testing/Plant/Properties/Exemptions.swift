// Pure.

/// The main states of the plant in which a property asks for less. None depends on what a gateway does. ``Allowances``
/// has what each check has granted.
package struct Exemptions: Sendable, CustomStringConvertible {
    /// Raw values are the words of reports. A moment counts for the first that applies.
    private enum Kind: String, CaseIterable {
        /// Nothing is checked until they hear each other again.
        case split = "gateways are separated"
        /// No limit, total or notification is checked.
        case noGateway = "no gateway is capable"
        /// The limits of its tank or room are not checked.
        case relayOff = "a relay has no power"
        /// Its relay must be off instead.
        case deadProbe = "the probe of a control is dead"
        /// Its limits are not checked.
        case overridden = "a person holds a relay"
        /// It need not run until its owner resets it.
        case tripped = "a relay has tripped"
        /// Only the stop of its relays is checked.
        case noRules = "the rules are removed"
        /// The tank may become too empty.
        case resting = "the tank is low while the pump rests"
        /// Notifications are due later.
        case noUplink = "the phone is out of reach"
        /// The room needs only the temperature of its alarm.
        case noTime = "no gateway has the time"
        /// A power cut may cost the energy of that time, and the end of an alarm that has begun in it.
        case noCard = "no gateway has a card"
        /// No hold is counted, and no alarm, failure or death is due.
        case noSteadyGateway = "gateways have just returned"

        func applies(to plant: Plant) -> Bool {
            switch self {
            case .split: plant.isSplit
            case .overridden: plant.networkDevices.contains(where: plant.isOverridden)
            case .tripped: plant.networkDevices.contains(where: plant.mayBePaused)
            case .noRules: !plant.edition.hasRules
            case .resting:
                plant.example == nil && plant.pumpRun.mayRest
                    && plant.value(of: Plant.tank.sensor) < Plant.tank.limits.lowerBound
            case .noUplink: !plant.reachesPhone
            case .noGateway: plant.capableBoards.isEmpty
            case .relayOff: plant.networkDevices.contains { $0 != .meter && !plant.hasPower($0) }
            case .deadProbe: (plant.example?.sensors ?? Plant.loops.map(\.sensor)).contains(where: plant.isDead)
            case .noTime: !plant.hasTime
            case .noCard: !plant.hasCard
            case .noSteadyGateway: !plant.owesMessages
            }
        }
    }

    /// The reason with which checks excuse an event.
    static let separation: String = Kind.split.rawValue

    private var times: [Kind: Duration] = [:]
    private var total = Duration.zero

    package init() {}

    /// Adds the times of another run.
    package mutating func add(_ other: Exemptions) {
        total += other.total
        times.merge(other.times, uniquingKeysWith: +)
    }

    mutating func count(_ elapsed: Duration, of plant: Plant) {
        total += elapsed
        if let kind = Kind.allCases.first(where: { $0.applies(to: plant) }) { times[kind, default: .zero] += elapsed }
    }

    /// `no gateway is capable: 4.5 %; …`
    package var description: String {
        Kind.allCases.map { kind in
            let share = times[kind].map { $0 / total } ?? 0
            return "\(kind.rawValue): \((share * 1000).rounded() / 10) %"
        }.joined(separator: "; ")
    }
}
