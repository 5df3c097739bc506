import Model
import Plant
import Settings
import TOMLConfiguration

/// Boards, brokers, devices and a phone in one thread. One seed gives one history.
///
/// Devices exchange topics and payloads with the brokers. Each ``Gateway`` passes these through the daemon's own state
/// machines.
final class Site: BoardNetwork {
    /// The boards find each other and the virtual IP before the time zero.
    static let setUpTime: Duration = .seconds(20)
    static let address: String = "10.0.0.50"

    let timeline: Timeline
    let probes = ProbeRecords()
    let bug: MessageBug?
    private(set) var boards: [Board] = []
    /// A broker on another machine, with mosquitto's default settings.
    private(set) var remoteBroker: Broker?
    var keepalived: SimulatedAddress
    /// The owner's part of the configuration.
    var configurationText: String
    var outages: Set<Outage> = []
    var hasWiFi: Bool = true
    var phone: [(at: Duration, members: [String: String])] = []
    /// What the rules of any gateway have got.
    var inputs: Set<InputKind> = []
    private let tracer: ((String) -> Void)?

    /// A network that is down.
    enum Outage: String {
        case uplink
        /// From the gateways to the remote broker.
        case broker
        /// Between the gateways.
        case boards
    }

    init(_ story: Case, boards count: Int, bug: MessageBug? = nil, tracer: ((String) -> Void)? = nil) {
        timeline = Timeline(startingAt: .zero - Self.setUpTime, seed: story.name.stableHash)
        keepalived = SimulatedAddress(boards: count)
        configurationText = story.configuration
        self.bug = bug
        self.tracer = tracer
        boards = (0..<count).map { Board($0, in: self) }
        for board in boards { board.powerOn(bootTime: .milliseconds(300 * board.index)) }
        if story.hasRemoteBroker {
            remoteBroker = Broker(host: Self.address, isSetUpByCovey: false, timeline: timeline)
            remoteBroker?.start(boot: 1, bootedAt: .seconds(-86_400))
        }
        timeline.repeatEachSecond { [unowned self] in advance() }
    }

    deinit { timeline.clear() }

    private func advance() {
        if hasAddress { keepalived.advance(in: self, now: (timeline.now + Self.setUpTime).nanoseconds) }
        for board in boards { board.broker.advance() }
        remoteBroker?.advance()
    }

    func trace(_ text: @autoclosure () -> String) { tracer?("\(timeline.now.inSeconds) s: \(text())") }

    // MARK: The network

    var hasAddress: Bool { boards.count > 1 && remoteBroker == nil }
    var gateways: [Gateway] { boards.compactMap(\.gateway) }

    func hasPower(board: Int) -> Bool { boards[board].broker.isRunning }
    func canSend(board: Int) -> Bool { true }
    func canReceive(board: Int) -> Bool { true }

    /// The broker that answers at the address which the devices have.
    var brokerAtAddress: Broker? {
        if let remoteBroker { return remoteBroker }
        guard let holder = hasAddress ? keepalived.target : 0, !hasAddress || keepalived.isMaster(holder) else {
            return nil
        }
        return boards[holder].broker.isRunning ? boards[holder].broker : nil
    }

    /// Returns the broker that a gateway reaches at this host.
    func broker(at host: String, from board: Board) -> Broker? {
        if host == Self.address { return outages.contains(.broker) ? nil : brokerAtAddress }
        let owner = boards.first { $0.broker.host == host } ?? board
        return owner.broker.isRunning && (owner === board || !outages.contains(.boards)) ? owner.broker : nil
    }

    // MARK: The configuration

    /// Adds to the owner's text what `covey init` writes.
    static func configuration(_ text: String, gateway: String, boards: Int, hasRemoteBroker: Bool)
        -> Result<GatewayConfiguration, ConfigurationErrors>
    {
        var tables = ["[gateway]\nname = \"\(gateway)\""]
        if boards > 1 {
            tables.append("[cluster]\nkey_file = \"key\"")
            tables.append("[site]\nname = \"farm\"" + (hasRemoteBroker ? "" : "\naddress = \"\(address)\""))
        }
        if boards == 1 || hasRemoteBroker {
            tables.append("[[broker]]\nname = \"local\"\nurl = \"mqtt://\(hasRemoteBroker ? address : "localhost")\"")
        }
        return GatewayConfiguration.load(
            text: ([text] + tables).joined(separator: "\n"), path: "/covey.toml", files: .none, zone: .utc)
    }

    func configuration(of board: Board) -> GatewayConfiguration {
        let loaded = Self.configuration(
            configurationText, gateway: board.name, boards: boards.count, hasRemoteBroker: remoteBroker != nil)
        guard let configuration = try? loaded.get() else { preconditionFailure("a case was not checked: \(loaded)") }
        return configuration.reading(peers: boards.filter { $0 !== board }.map { ($0.name, $0.broker.host) })
    }
}
