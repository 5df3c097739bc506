import Environment
import GatewayCore
import Model
import Outputs
import Plant
import Settings
import TOMLConfiguration

/// The plant, and all that connects it with simulated gateways besides their own network.
final class PlantSite {
    /// What a power cut leaves of a board, besides its ring.
    struct Board {
        var savedRules: [UInt8]?
        /// The newest readings of quiet series, which the key-value store keeps when the ring has lost them.
        var quietSeries: [LatestTable.Entry] = []
        /// The site file that it starts with.
        var edition = Edition.original
        /// The faults that the world has applied to it.
        var faults: Set<BoardFault> = []
        /// Messages that wait at its broker while no gateway reads them.
        var queue: [(sensor: Sensor, value: Double)] = []
        /// When its gateway has last been able to read the broker of the address.
        var readAt: Int64 = 0
    }

    /// The gateways find each other and the address before the plant begins.
    static let setUpTime = 20 * SimulatedTime.second

    let scenario: PlantScenario
    let bug: PlantBug?
    var judge: Judge
    var events: ArraySlice<(at: Duration, event: PlantEvent)>
    var boards: [Board]
    var address: SimulatedAddress
    /// The connections of the devices that know only the site's address.
    var sensors = BrokerClient()
    var relays: [PlantDevice: BrokerClient] = [:]
    var display = BrokerClient()
    /// Readings with QoS 1 that wait for the connection.
    var unsent: [(sensor: Sensor, value: Double)] = []
    /// When the dead man's timer of each relay runs out.
    var timerEnds: [PlantDevice: Int64] = [:]
    /// The relays that have a trip to report.
    var errors: Set<PlantDevice> = []
    var isFloatUp = false
    /// The output service of the first board.
    var outputs = OutputMachine()
    /// When the default timer of each relay runs out. A Tasmota's outlasts any `POWER`.
    var defaultTimerEnds: [PlantDevice: Int64] = [:]
    /// The lengths of the timers, which a Tasmota keeps as a setting.
    var timers: [PlantDevice: Duration] = [:]
    /// `nil` unless the inputs and outputs of the rules are wanted.
    var recording: RuleRecording?
    private let tracer: ((String) -> Void)?
    private var configurations: [Edition: [Int: GatewayConfiguration]] = [:]

    var plant: Plant { judge.plant }

    init(_ scenario: PlantScenario, bug: PlantBug?, tracer: ((String) -> Void)?) {
        self.scenario = scenario
        self.bug = bug
        self.tracer = tracer
        judge = Judge(scenario, gateways: (0..<scenario.boards).map { "g\($0)" }, hasSump: true)
        events = scenario.events[...]
        boards = Array(repeating: Board(), count: scenario.boards)
        address = SimulatedAddress(boards: scenario.boards)
    }

    /// The time at which the boards first start, in microseconds since 1970.
    var firstWall: Int64 {
        guard let zone = ZoneFiles.named(scenario.timeZone) else {
            preconditionFailure("tzdata lacks \(scenario.timeZone)")
        }
        return zone.unixTime(local: Int64(scenario.startDay * 86_400 + scenario.startTime)) * 1_000_000 - Self.setUpTime
            / 1000
    }

    /// The time until a gateway has the relay's answer. A Modbus server answers before the next poll.
    func delay(of relay: PlantDevice) -> Int64 {
        Int64(relay.usesMQTT ? scenario.relayDelay : 10) * SimulatedTime.millisecond
    }

    func note(_ text: @autoclosure () -> String) { tracer?("\(plant.now.inSeconds) s: \(text())") }

    func see(_ sighting: Sighting) {
        switch sighting {
        case .total, .message: break
        default: note("\(sighting)")
        }
        judge.see(sighting)
    }

    /// `true` if the board and the devices can exchange packets.
    func isOnNetwork(_ board: Int) -> Bool {
        plant.hasPower(board: board) && plant.canSend(board: board) && plant.canReceive(board: board)
    }

    func reaches(_ device: PlantDevice, from board: Int) -> Bool {
        isOnNetwork(board) && plant.hasWiFi && plant.hasPower(device)
    }

    var sharedBrokers: Set<String> { scenario.hasExternalBroker ? ["local"] : [] }

    /// The board whose broker sensors and relays reach.
    var brokerOfDevices: Int? { plant.hasWiFi ? broker() : nil }

    func hasUplink(_ board: Int) -> Bool { isOnNetwork(board) && !plant.faults.contains(.noUplink) }

    /// The board whose broker answers a client of the address, which is a device or the gateway of `board`.
    /// An external broker counts as that of the first.
    func broker(for board: Int? = nil) -> Int? {
        if scenario.hasExternalBroker { return board.map(isOnNetwork) != false ? 0 : nil }
        guard scenario.hasSite else { return board ?? (isOnNetwork(0) ? 0 : nil) }
        if let board, address.isMaster(board) { return board }
        guard let target = address.target, address.isMaster(target), isOnNetwork(target),
            board.map(isOnNetwork) != false
        else { return nil }
        return target
    }

    private func rules(of board: Int) -> String {
        if let example = scenario.example {
            guard let file = try? SettingsFile(path: example.path) else {
                preconditionFailure("\(example.path) is missing")
            }
            return boards[board].edition.text(from: String(decoding: file.bytes, as: UTF8.self), relays: example.relays)
        }
        var text = PlantRules.equipment(
            address: "10.0.0.50", heater: "10.0.0.21:502", meter: "10.0.0.22:502", monitor: "http://monitor/",
            receiver: "http://cloud/")
        if board == 0 { text += PlantRules.sump }
        if scenario.alarmFile == .site || board == 0 { text += PlantRules.frostAlarm(phone: "http://phone/") }
        return text
    }

    /// As the daemon parses it.
    func configuration(of board: Int) -> GatewayConfiguration {
        let edition = boards[board].edition
        if let known = configurations[edition]?[board] { return known }
        var tables = (rules(of: board) + (scenario.yard?.rules ?? "") + (scenario.hasNursery ? Nursery.rules : ""))
            .replacing(
                "\nschedule ", with: "\ntime_zone = \"\(scenario.timeZone)\"\nschedule "
            )
            .split(separator: "\n\n")
        if scenario.hasSite || scenario.boards > 1 { tables.append("[cluster]\nkey_file = \"key\"") }
        if !scenario.hasSite {
            let host = scenario.hasExternalBroker ? "10.0.0.50" : "localhost"
            tables.removeAll { $0.hasPrefix("[site]") }
            tables.append("[[broker]]\nname = \"local\"\nurl = \"mqtt://\(host)\"")
        }
        let text = "gateway.name = \"g\(board)\"\n" + tables.joined(separator: "\n\n")
        switch GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none, zone: .utc) {
        case .failure(let faults): preconditionFailure("the rules of the plant have faults: \(faults)")
        case .success(let configuration):
            configurations[edition, default: [:]][board] = configuration
            return configuration
        }
    }
}

/// The MQTT connection of a device, with a keep-alive of 5 s.
struct BrokerClient {
    private enum State {
        case working(broker: Int)
        /// The broker no longer answers, and the device will notice that at this time.
        case stalled(broker: Int, until: Int64)
        case disconnected(until: Int64)
    }

    private var state = State.disconnected(until: 0)

    /// `nil` unless the connection works.
    var broker: Int? { if case .working(let broker) = state { broker } else { nil } }

    /// The broker that has the connection, also if it no longer works.
    var connection: Int? {
        switch state {
        case .working(let broker), .stalled(let broker, _): broker
        case .disconnected: nil
        }
    }

    /// Returns `true` if a new connection was made.
    ///
    /// - Parameter reachable: The broker that answers at the address.
    mutating func advance(reachable: Int?, hasPower: Bool, now: Int64, random: inout SeededRandom) -> Bool {
        switch state {
        case _ where !hasPower: state = .disconnected(until: now + 2 * SimulatedTime.second)
        case .working(let broker) where broker != reachable:
            state = .stalled(broker: broker, until: now + random.draw(1000, 10_000) * SimulatedTime.millisecond)
        case .stalled(let broker, _) where broker == reachable: state = .working(broker: broker)
        case .stalled(_, let end) where end <= now: state = .disconnected(until: now + SimulatedTime.second)
        case .disconnected(let end) where end <= now:
            state = reachable.map { .working(broker: $0) } ?? .disconnected(until: now + SimulatedTime.second)
            return reachable != nil
        default: break
        }
        return false
    }
}
