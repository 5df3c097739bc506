// Pure.
import Model

/// Checks ``PlantProperty/trueTotals``. It compares the growth of the total with that of the plant's energy, in a
/// sliding window, so that the tolerances of a long run do not add up.
struct TotalCheck: Sendable {
    private struct Report: Sendable {
        let time: Duration
        /// The total minus the plant's energy, in kWh.
        let error: Double
        let tolerance: Double
    }

    /// Longer than a fault.
    private static let window = Duration.seconds(200)
    /// From a change of the load to a subscriber: a poll, the interval of the total, and two commits.
    private static let delay = Duration.seconds(4)
    /// When a fault begins or ends, the meter may be unread for this long.
    private static let takeoverTime = Duration.seconds(10)

    /// In kWh, since the beginning.
    private var tolerance = 0.0
    /// In kWh, since a capable board has had a card. The next fault may cost that energy.
    private var unsavedEnergy = 0.0
    private var reports: [Report] = []
    /// The time since the last event. A tolerance is granted with its event and used up afterwards, so the reports of
    /// that time are no basis for a comparison.
    private var calmTime = Duration.zero

    mutating func apply(_ event: PlantEvent) {
        if case .begin = event { tolerance += unsavedEnergy }
        switch event {
        case .begin, .end: tolerance += Self.energy(of: Self.takeoverTime)
        case .load: tolerance += Self.energy(of: Self.delay)
        case .set, .order, .stateLost: return
        }
        calmTime = .zero
    }

    mutating func advance(by elapsed: Duration, in plant: Plant) {
        calmTime = plant.isSplit ? .zero : calmTime + elapsed
        let energy = Self.energy(of: elapsed, at: plant.power)
        if plant.capableBoards.isEmpty {
            tolerance += energy
        } else {
            unsavedEnergy += energy
        }
        if plant.hasCard { unsavedEnergy = 0 }
    }

    mutating func reported(_ total: Double, in plant: Plant, _ verdicts: inout Verdicts) {
        if !reports.isEmpty { verdicts.countChance(of: .wrongTotal) }
        let error = total - plant.energy
        let basis = reports.first { abs(error - $0.error) > tolerance - $0.tolerance + Self.energy(of: Self.delay) }
        if basis == nil, reports.contains(where: { abs(error - $0.error) > Self.energy(of: Self.delay) }) {
            verdicts.excuse(.wrongTotal, "the meter may have been unread, or its energy unsaved")
        }
        reports.removeAll { plant.now - $0.time > Self.window }
        if calmTime > Self.takeoverTime { reports.append(Report(time: plant.now, error: error, tolerance: tolerance)) }
        guard let basis else { return }
        let verb = error > basis.error ? "gained" : "lost"
        let text = "the total has \(verb) \(abs(error - basis.error).text) kWh since \(basis.time.components.seconds) s"
        verdicts.fail(.wrongTotal, of: "energy", text)
    }

    private static func energy(of time: Duration, at power: Double = Plant.fullLoad) -> Double {
        power * time.inSeconds / 3600
    }
}
