// Pure.

/// The equipment of a site file in `Config/`. Raw values are the names of those files.
///
/// The limits here say what the equipment needs. They are not read from the file, so that a mistake there is detected
/// too.
package enum ExampleSite: String, Hashable, Sendable, CaseIterable {
    case greenhouse
    case pumpHouse = "pump-house"
    case coldStore = "cold-store"

    /// What the equipment at one relay must be protected from.
    struct Needs: Sendable {
        var minimumOn = Duration.zero
        var minimumOff = Duration.zero
        /// It must not run while this one does.
        var partner: PlantDevice?
        /// `nil` if it may run at any time.
        var hours: Hours?
        /// The water that it draws. It runs dry below ``ExampleSite/dryLevel``.
        var source: Sensor?
        /// How long it may run without a flow.
        var proofTime: Duration?
        /// How long it may run without a gateway.
        var timer: Duration?

        var isInterlocked: Bool { partner.map { ExampleSite.needs(of: $0).partner != nil } ?? false }
        var interlock: PlantDevice? { isInterlocked ? partner : nil }
        var hasConditions: Bool { source != nil || partner != nil }
    }

    /// A quantity that relays keep within limits.
    struct Supply: Sendable {
        let relays: [PlantDevice]
        /// They all measure the same.
        let probes: [Sensor]
        let limits: ClosedRange<Double>
        let isRaised: Bool

        /// The limits after the owner has adjusted them.
        var adjustedLimits: ClosedRange<Double> {
            let shift = (limits.upperBound - limits.lowerBound) / 4
            return limits.lowerBound + shift...limits.upperBound + shift
        }
    }

    static let dryLevel = 20.0
    /// A gateway uses a value for this long.
    static let maximumAge = Duration.seconds(120)
    static let retryDelay = Duration.seconds(1200)
    static let defrosts = Hours(from: [2 * 60, 10 * 60, 18 * 60], minutes: 20)
    /// The compressor may rest from two minutes before each defrost until three after it.
    static let coolingPauses = Hours(from: defrosts.starts.map { $0 - 2 }, minutes: defrosts.minutes + 5)

    static let tank = Sensor("tank/level", interval: .seconds(20), step: 5, qos: 1)
    static let well = Sensor("well/level", interval: .seconds(20))
    static let flow = Sensor("main/flow", interval: .seconds(20), step: 5)
    static let probes = (1...2).map { Sensor("probe-\($0)/temperature", interval: .seconds(20)) }
    static let door = Sensor("door/open", interval: .seconds(20), step: 1)
    static let cistern = Sensor("cistern/level", interval: .seconds(20))
    static let moisture = Sensor("bed/moisture", interval: .seconds(20))
    static let humidity = Sensor("bed/humidity", interval: .seconds(20))

    /// The path of its file in the source tree.
    package var path: String {
        "/" + #filePath.split(separator: "/").dropLast(5).joined(separator: "/") + "/Config/\(rawValue).toml"
    }

    package var relays: [PlantDevice] {
        switch self {
        case .greenhouse: [.heater, .drip, .mist]
        case .pumpHouse: [.pump1, .pump2]
        case .coldStore: [.compressor, .defrost]
        }
    }

    var sensors: [Sensor] { initialValues.map(\.sensor) }

    /// The water that its pumps or valves draw.
    var source: Sensor? { relays.compactMap { Self.needs(of: $0).source }.first }

    var initialValues: [(sensor: Sensor, value: Double)] {
        switch self {
        case .greenhouse: Self.probes.map { ($0, 17) } + [(Self.cistern, 60), (Self.moisture, 35), (Self.humidity, 70)]
        case .pumpHouse: [(Self.tank, 50), (Self.well, 60), (Self.flow, 0)]
        case .coldStore: Self.probes.map { ($0, 3) } + [(Self.door, 0)]
        }
    }

    var supply: Supply {
        switch self {
        case .greenhouse: Supply(relays: [.heater], probes: Self.probes, limits: 16...18, isRaised: true)
        case .pumpHouse: Supply(relays: relays, probes: [Self.tank], limits: 30...70, isRaised: true)
        case .coldStore: Supply(relays: [.compressor], probes: Self.probes, limits: 2...4, isRaised: false)
        }
    }

    /// The control whose limits the owner adjusts, and those limits by their keys.
    package var adjustment: (control: String, limits: KeyValuePairs<String, Double>) {
        let limits = supply.adjustedLimits
        return switch self {
        case .greenhouse: ("heating", ["on_below": limits.lowerBound, "off_above": limits.upperBound])
        case .pumpHouse: ("filling", ["on_below": limits.lowerBound, "off_above": limits.upperBound])
        case .coldStore: ("cooling", ["on_above": limits.upperBound, "off_below": limits.lowerBound])
        }
    }

    static func needs(of relay: PlantDevice) -> Needs {
        switch relay {
        case .heater: Needs(minimumOn: .seconds(60), minimumOff: .seconds(120))
        case .drip:
            Needs(partner: .mist, hours: Hours(from: [20 * 60], minutes: 720), source: cistern, timer: .seconds(120))
        case .mist:
            Needs(partner: .drip, hours: Hours(from: [8 * 60], minutes: 720), source: cistern, timer: .seconds(120))
        case .pump1, .pump2:
            Needs(
                minimumOn: .seconds(30), minimumOff: .seconds(60), source: well, proofTime: .seconds(45),
                timer: .seconds(120))
        case .compressor: Needs(minimumOn: .seconds(60), minimumOff: .seconds(180))
        case .defrost: Needs(partner: .compressor, hours: defrosts, timer: .seconds(120))
        case .pump, .meter, .drain, .fan, .valve: Needs()
        }
    }

    /// The quantities that change by themselves, after this many seconds.
    func values(after seconds: Double, in plant: Plant) -> [(sensor: Sensor, value: Double)] {
        func changed(_ sensor: Sensor, by rate: Double, within range: ClosedRange<Double>) -> (Sensor, Double) {
            (sensor, min(max(plant.value(of: sensor) + rate * seconds, range.lowerBound), range.upperBound))
        }
        switch self {
        case .greenhouse:
            return Self.probes.map { changed($0, by: plant.isOn(.heater) ? 0.05 : -0.03, within: -10...40) } + [
                changed(Self.moisture, by: plant.isOn(.drip) ? 0.2 : -0.1, within: 0...100),
                changed(Self.humidity, by: plant.isOn(.mist) ? 0.5 : -0.2, within: 0...100),
            ]
        case .pumpHouse:
            let isPumping = relays.contains { plant.isOn($0) && !plant.faults.contains(.brokenPump($0)) }
            let tank = changed(Self.tank, by: isPumping ? 0.5 : -0.25, within: 0...100)
            return [tank, (Self.flow, isPumping ? 30 : 0)]
        case .coldStore:
            var rate = plant.isOn(.compressor) ? -0.02 : 0.015
            if plant.isOn(.defrost) { rate += 0.01 }
            return Self.probes.map { changed($0, by: rate, within: -10...30) }
        }
    }
}
