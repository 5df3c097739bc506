import Environment
import Model
import Plant
import Settings
import TOMLConfiguration

/// The plant, and all that connects it with simulated gateways besides their own network.
final class PlantSite {
    /// What a power cut leaves of a board, besides its ring.
    struct Board {
        var savedRules: [UInt8]?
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
    var isFloatUp = false
    var drainStartedAt = Duration.zero
    private let tracer: ((String) -> Void)?
    private var configurations: [Int: GatewayConfiguration] = [:]

    var plant: Plant { judge.plant }

    init(_ scenario: PlantScenario, bug: PlantBug?, tracer: ((String) -> Void)?) {
        self.scenario = scenario
        self.bug = bug
        self.tracer = tracer
        judge = Judge(boards: scenario.boards, hasSump: true, example: scenario.example)
        events = scenario.events[...]
        boards = Array(repeating: Board(), count: scenario.boards)
        address = SimulatedAddress(boards: scenario.boards)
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

    func hasUplink(_ board: Int) -> Bool { isOnNetwork(board) && !plant.faults.contains(.noUplink) }

    /// The board whose broker answers a client of the address, which is a device or the gateway of `board`.
    func broker(for board: Int? = nil) -> Int? {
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
            return String(decoding: file.bytes, as: UTF8.self)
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
        if let known = configurations[board] { return known }
        let text = "gateway.name = \"g\(board)\"\n[cluster]\nkey_file = \"key\"\n" + rules(of: board)
        switch GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none) {
        case .failure(let faults): preconditionFailure("the rules of the plant have faults: \(faults)")
        case .success(let configuration):
            configurations[board] = configuration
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
