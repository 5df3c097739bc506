import Firmware
import FoundationEssentials
import Glibc
import Model
import Rules
import Synchronization
import TestKit
import Testing

@testable import PlantSimulator

/// One real gateway with a real mosquitto. Its phone is an MQTT topic.
final class LiveSite: Stage, Display {
    let name = "board-1"
    let timeline: Timeline
    var hasWiFi = true
    private(set) var phone: [(at: Duration, members: [String: String])] = []
    private let broker: MosquittoBroker
    private let gateway: GatewayLauncher
    private var configuration: String
    /// It keeps the sockets of dead devices open, so that the broker has to miss them.
    private var connections: [LiveConnection] = []

    init(_ story: Case, broker: MosquittoBroker) throws {
        let zero = UnixTime(Int64(Date().timeIntervalSince1970 * 1000) + 10_000)
        timeline = Timeline(startingAt: .seconds(-10), seed: 0, firstWall: zero)
        self.broker = broker
        let folder = broker.directory
        gateway = GatewayLauncher(configuration: folder + "/covey.toml", socket: folder + "/covey.sock")
        configuration = """
            [gateway]
            name = "\(name)"
            data_dir = "\(folder)/data"
            clock = "always"
            [storage]
            ring_size = "32 MiB"
            [api]
            socket = "\(folder)/covey.sock"
            [[broker]]
            name = "local"
            url = "mqtt://127.0.0.1:\(broker.port)"

            """
        configuration += story.configuration.replacing(/service = "ntfy"\nurl *= .*/, with: #"topic = "phone""#)
        try MosquittoBroker.write(configuration, to: gateway.configuration)
        try gateway.spawn()
        let owner = LiveConnection("owner", nil, port: broker.port) { [unowned self] message in
            let members = JSONValue(message.payload.utf8)?.members ?? []
            phone.append((timeline.now, Dictionary(members.map { ($0.name, $0.value.plain) }) { $1 }))
        }
        connections = [try #require(owner)]
        connections[0].subscribe(to: "phone")
    }

    /// Lets the timeline follow the real clock.
    func run(until end: Duration) {
        let (began, start) = (ContinuousClock.now, timeline.now)
        while timeline.now < end {
            usleep(20_000)
            timeline.run(until: min(end, start + (ContinuousClock.now - began)))
            for connection in connections { connection.advance() }
        }
        gateway.send(SIGKILL)
    }

    // MARK: The stage

    var displays: [any Display] { gateway.isRunning ? [self] : [] }

    func connect(
        _ name: String, _ client: ClientSettings, isInReach: @escaping () -> Bool,
        receive: @escaping (Publication) -> Void
    ) -> (any DeviceConnection)? {
        let connection = LiveConnection(name, client, port: broker.port, isInReach: isInReach, receive: receive)
        if let connection { connections.append(connection) }
        return connection
    }

    func publish(_ publication: Publication) { connections[0].publish(publication) }

    func begin(_ trouble: Case.Trouble) -> () -> Void {
        switch trouble {
        case .stop: gateway.send(SIGTERM)
        case .killedGateways: gateway.send(SIGKILL)
        default: Issue.record("only the simulator has \(trouble)")
        }
        return { [gateway] in #expect(throws: Never.self) { try gateway.spawn() } }
    }

    func order(_ words: [String], for device: String) {
        publish(Publication("covey-set/\(name)/\(device)", words.joined(separator: " ")))
    }

    func edit(adding text: String) {
        configuration += text
        #expect(throws: Never.self) { try MosquittoBroker.write(configuration, to: gateway.configuration) }
        gateway.send(SIGHUP)
    }

    func trace(_ text: @autoclosure () -> String) {}

    // MARK: The display

    var seriesStates: [String: ShownState] {
        let values =
            (try? JSONValue(APIConnection(to: gateway.socket).request("GET", "/v1/latest").body))?.elements ?? []
        let states = values.map {
            ($0.text("device") + "/" + $0.text("metric"), ShownState(rawValue: $0.text("state")))
        }
        return Dictionary(states) { $1 }.compactMapValues(\.self)
    }

    func history(of series: String) -> [(value: Value, time: UnixTime)] {
        let rows = JSONValue(output(of: ["query", series, "--since", "1d", "--json"]).joined().utf8)?.elements ?? []
        return rows.compactMap { row in
            guard let value = row["value"], let time = row["t"]?.integer else { return nil }
            let scalar = value.double.map(Value.number) ?? value.string.map(Value.text) ?? .flag(value.plain == "true")
            return (scalar, UnixTime(time))
        }
    }

    /// The timeline runs on a thread of its own, which may block.
    private func output(of words: [String]) -> [String] {
        guard let command = try? gateway.runCommand(words) else { return [] }
        let hasEnded = Atomic(false)
        Task {
            _ = await command.waitForExit()
            hasEnded.store(true, ordering: .releasing)
        }
        while !hasEnded.load(ordering: .acquiring) { usleep(5000) }
        return command.log
    }
}
