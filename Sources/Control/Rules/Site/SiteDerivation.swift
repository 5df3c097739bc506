import Duties
import Model

/// An energy total of a site, in kWh. Both parts only grow, so the larger of two values is the later one, and a merge never
/// takes anything back.
struct EnergyTotal: Hashable, Sendable {
    var imported = 0.0
    var exported = 0.0

    var value: Double { ((imported - exported) * 1e6).rounded() / 1e6 }

    mutating func add(_ energy: Double) {
        guard (imported + exported + abs(energy)).isFinite else { return }
        if energy < 0 { exported -= energy } else { imported += energy }
    }

    func merged(with other: EnergyTotal) -> EnergyTotal {
        EnergyTotal(imported: max(imported, other.imported), exported: max(exported, other.exported))
    }
}

/// One derived series of a site. Every gateway follows its inputs, so that it can go on where the holder has stopped.
struct SiteDerivation: Sendable {
    let duty: DutyID
    private(set) var rule: DerivedSeries
    /// It has the energy since the last total that this gateway has published or received.
    private var machine: DerivationMachine
    /// The origins of each input that are not older than `max_age`.
    private var origins: [(source: SiteSeries, heardAt: Duration)] = []

    init(_ rule: DerivedSeries, duty: DutyID, now: Duration) {
        self.duty = duty
        self.rule = rule
        machine = DerivationMachine([rule], now: now)
    }

    var sources: [SiteSeries] { origins.map(\.source) }

    /// An input that several boards have.
    var ambiguousInput: String? {
        origins.first { one in
            origins.contains {
                $0.source.board != one.source.board && $0.source.series.description == one.source.series.description
            }
        }?.source.series.description
    }

    mutating func setRule(_ new: DerivedSeries, now: Duration) {
        guard new != rule else { return }
        rule = new
        origins = []
        machine.setRules([new], now: now)
    }

    mutating func keepOrigins(where exists: (SiteSeries) -> Bool) { origins.removeAll { !exists($0.source) } }

    func has(_ source: SiteSeries) -> Bool { origins.contains { $0.source.description == source.description } }

    mutating func observe(_ reading: SiteReading) {
        if let place = origins.firstIndex(where: { $0.source.description == reading.source.description }) {
            origins[place].heardAt = max(origins[place].heardAt, reading.time)
        } else {
            origins.append((reading.source, reading.time))
        }
        machine.observe(Observation(reading.source.series, reading.value, at: reading.time))
    }

    /// Returns the energy since the last call.
    mutating func drainEnergy(now: Duration) -> Double { machine.drainEnergy(now: now) }

    /// The result, if one is due. The value of an energy is not its total.
    mutating func tick(now: Duration) -> (series: Series, value: Double)? {
        origins.removeAll { [rule] in now - $0.heardAt > rule.maximumAge }
        let result = machine.tick(now: now).first
        guard ambiguousInput == nil else {
            _ = machine.drainEnergy(now: now)
            return nil
        }
        return result
    }
}
