// Pure.
import Model

/// What the gateways promise for a plant. Raw values are the names in reports.
package enum PlantProperty: String, Hashable, Sendable, CaseIterable {
    /// Level and temperature stay within their limits, widened by what the reaction time allows. No run is longer than
    /// `max_on`.
    case noHarm = "no harm"
    /// No relay starts against the newest delivered reading, or much more often than without faults.
    case noNeedlessSwitching = "no needless switching"
    /// The energy total differs from the plant's only by the time in which nobody could read the meter.
    case trueTotals = "true totals"
    /// Every lasting frost or silence is notified and cleared, and no other one. So is the death of a board.
    case phoneIsRight = "the phone is right"
    /// No heartbeat says `ok` while a relay does not follow, or a control has no sensor.
    case noFalseOK = "no false ok"
    /// No pump or valve runs for longer than the reaction time with a dry source, without its probe, or without a flow.
    case neverDry = "never dry"
    /// No relay changes within its minimum time, or starts while an interlocked one is on.
    case neverEarly = "never early"
    /// A relay with a dead man's timer goes off when no gateway is left.
    case offWithoutGateways = "off without gateways"
}

package struct Violation: Sendable, CustomStringConvertible {
    package let property: PlantProperty
    package let time: Duration
    let text: String

    package var description: String { "\(property.rawValue), at \(time.components.seconds) s: \(text)" }
}

/// Runs a ``Plant`` and checks its properties. It looks only at the plant and at ``Sighting``s, never into a gateway.
package struct Judge: Sendable {
    /// The time from a reading to its effect. It includes a takeover, a move of the address, and the reconnection of
    /// the devices.
    static let reactionTime = Duration.seconds(30)

    package private(set) var plant: Plant
    /// The first violation of each property for each relay, bed or total.
    package private(set) var violations: [Violation] = []
    package private(set) var exemptions = Exemptions()
    private var violated: Set<[String]> = []
    private var loops: [LoopCheck]
    private var boards: [MissingBoardCheck]
    private var beds: [PhoneCheck]
    private var switching: SwitchingCheck
    private var total = TotalCheck()
    private var protections: [ProtectionCheck]
    private var supply: SupplyCheck?

    package init(boards: Int, hasSump: Bool = false, example: ExampleSite? = nil) {
        plant = Plant(boards: boards, hasSump: hasSump, example: example)
        loops = plant.allLoops.map(LoopCheck.init)
        self.boards = example == nil ? (0..<boards).map(MissingBoardCheck.init) : []
        beds = example == nil ? Plant.beds.map(PhoneCheck.init) : []
        switching = SwitchingCheck(hasSump: hasSump)
        protections = example?.relays.map(ProtectionCheck.init) ?? []
        supply = example.map { SupplyCheck($0.supply) }
    }

    package mutating func apply(_ event: PlantEvent) {
        plant.apply(event)
        switching.apply(event)
        total.apply(event)
        supply?.apply(event)
    }

    /// Lets up to a second pass, and returns the readings that sensors send at its end.
    package mutating func advance(by elapsed: Duration) -> [(sensor: Sensor, value: Double)] {
        exemptions.count(elapsed, of: plant)
        total.advance(by: elapsed, in: plant)
        let readings = plant.advance(by: elapsed)
        for index in loops.indices {
            record(.noHarm, loops[index].loop.relay.rawValue, loops[index].advance(by: elapsed, in: plant))
        }
        for index in beds.indices {
            record(.phoneIsRight, beds[index].bed.name, beds[index].advance(by: elapsed, in: plant))
        }
        for index in boards.indices {
            record(.phoneIsRight, "board \(index)", boards[index].advance(by: elapsed, in: plant))
        }
        for index in protections.indices {
            for finding in protections[index].advance(by: elapsed, in: plant) { record(finding, of: index) }
        }
        record(.noHarm, "supply", supply?.advance(by: elapsed, in: plant))
        if plant.example == nil { switching.advance(by: elapsed, in: plant) }
        return readings
    }

    package mutating func see(_ sighting: Sighting) {
        switch sighting {
        case .delivered(let sensor, let value):
            switching.delivered(value, of: sensor, at: plant.now)
            for index in protections.indices { protections[index].delivered(value, of: sensor, at: plant.now) }
            for index in beds.indices where beds[index].bed.name == sensor { beds[index].delivered(in: plant) }
        case .switched(let relay, let isOn):
            let wasOn = plant.isOn(relay)
            plant.switchRelay(relay, isOn: isOn)
            guard wasOn != plant.isOn(relay) else { return }
            if let index = protections.firstIndex(where: { $0.relay == relay }) {
                record(protections[index].switched(in: plant), of: index)
            } else if !wasOn {
                record(.noNeedlessSwitching, relay.rawValue, switching.started(relay, in: plant))
            }
        case .expired(let relay):
            plant.switchRelay(relay, isOn: false)
            for index in protections.indices where protections[index].relay == relay {
                record(protections[index].expired(in: plant), of: index)
            }
        case .message(let text): for index in protections.indices { protections[index].notified(text) }
        case .notified where plant.example != nil: break
        case .notified(let bed, let state):
            guard let index = beds.firstIndex(where: { $0.bed.name == bed }) else {
                return record(.phoneIsRight, bed, "the phone has got an alarm of \"\(bed)\", which is no bed")
            }
            record(.phoneIsRight, bed, beds[index].notified(state, in: plant))
        case .missing(let missing, let isTrue):
            for board in missing where board < boards.count { boards[board].notified(isMissing: isTrue) }
        case .heartbeat(let isOK):
            // The relay may have followed since the last step.
            for index in loops.indices { _ = loops[index].advance(by: .zero, in: plant) }
            for check in loops where isOK {
                record(.noFalseOK, check.loop.relay.rawValue, check.trouble.map { "a heartbeat says ok, but " + $0 })
            }
        case .total(let energy): record(.trueTotals, "energy", total.reported(energy, in: plant))
        }
    }

    private mutating func record(_ finding: ProtectionCheck.Finding?, of index: Int) {
        if let finding { record(finding.property, protections[index].relay.rawValue, finding.text) }
    }

    /// - Parameter text: `nil` if the property holds.
    private mutating func record(_ property: PlantProperty, _ subject: String, _ text: String?) {
        guard let text, violated.insert([property.rawValue, subject]).inserted else { return }
        violations.append(Violation(property: property, time: plant.now, text: text))
    }
}

extension Double {
    /// With at most three decimals.
    var text: String { "\((self * 1000).rounded() / 1000)" }
}
