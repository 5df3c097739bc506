import Foundation
import Model
import Synchronization
import TestKit
import Testing

/// Three boards that are set up as the guide says, with a meter, sensors, a phone and a receiver beside them.
final class LabSite: Sendable {
    let network: LabNetwork
    let directory: String
    let boards: [LabBoard]
    let receiver = HTTPReceiver()
    /// The host of all that is not on a board.
    let outside: String
    let address: String
    private let ports: (receiver: Int, meter: Int, phone: Int)
    private let programs = Mutex<[ChildProcess]>([])
    private let lines = Mutex<[(text: String, time: UnixTime)]>([])

    static var now: UnixTime { UnixTime(Int64(Date().timeIntervalSince1970 * 1000)) }

    /// Runs `body` with a site that is not set up yet, and shows the logs if it throws.
    static func run(_ body: (LabSite) async throws -> Void) async throws {
        let site = try await LabSite(LabNetwork(3))
        do { try await body(site) } catch {
            Issue.record("\(error)\n\(site.boards.map(\.lastLogLines).joined(separator: "\n"))")
        }
        #expect(site.receiver.snapshot().faults == [])
        for board in site.boards { try await board.cutPower() }
        for program in site.programs.withLock(\.self) { await program.kill() }
        await site.receiver.stop()
        await site.network.remove()
        try FileManager.default.removeItem(atPath: site.directory)
    }

    private init(_ network: LabNetwork) async throws {
        self.network = network
        let directory = try await output(of: ["mktemp", "-d", "/tmp/covey-boards-XXXXXX"])
        self.directory = directory
        boards = try zip(LabBoard.names, network.places).map {
            try LabBoard($0, at: $1, of: network, in: directory)
        }
        outside = network.address(.outside)
        address = outside.dropLast() + "50"
        ports = (
            try await receiver.start(host: outside), try MosquittoBroker.freePort(), try MosquittoBroker.freePort()
        )
    }

    // MARK: Setting up

    var file: String { directory + "/site.toml" }

    /// The site file. The meter has 3.6 MW, which is one kWh in each second.
    var text: String {
        """
        [site]
        name = "plant"
        address = "\(address)"

        [[device]]
        id = "{device}"
        driver = "mqtt"
        broker = "site"
        topic = "sensors/{device}"
        decoder = "number"

        [[device]]
        id = "station"
        driver = "http"
        listen = "0.0.0.0:8471"
        decoder = "number"

        [[device]]
        id = "meter"
        driver = "modbus"
        host = "\(outside):\(ports.meter)"
        interval = "500 ms"
        registers.power = { address = 0, unit = "kW" }

        [[derived]]
        name = "energy"
        function = "energy"
        series = "meter/power"
        interval = "1 s"

        [[notify]]
        name = "phone"
        url = "http://\(outside):\(ports.phone)/"

        [[notify]]
        name = "monitor"
        url = "http://\(outside):\(ports.phone)/"
        heartbeat = "1 s"

        [[alarm]]
        name = "frost"
        series = "soil/value"
        below = 2
        hold = "10 s"

        [[alarm]]
        name = "quiet"
        series = "tank/value"
        silent = "15 s"

        [[upload]]
        name = "cloud"
        sink = "http"
        url = "http://\(outside):\(ports.receiver)/"
        linger = "250 ms"

        """
    }

    /// - Parameter more: Is appended to the site file.
    func setUp(adding more: String = "") async throws {
        try start("modbus", "3599", "tcp", outside, "\(ports.meter)")
        try MosquittoBroker.write(text + more, to: file)
        try await boards.setUpSite(named: "plant", file: file)
    }

    func startSensors() async throws {
        try set("soil", to: "10")
        try set("tank", to: "50")
        try await start("site_devices", address, boards[0].password(of: "sensor"), outside, "\(ports.phone)", directory)
    }

    /// Starts a script of `Tests/Counterparts`. Its lines go to ``lines(with:)``.
    func start(_ name: String, _ arguments: String...) throws {
        let words = try MosquittoBroker.killWithParent + Counterpart.command(name) + arguments
        let process = try ChildProcess(words[0], Array(words.dropFirst())) { [weak self] line in
            self?.lines.withLock { $0.append((line, Self.now)) }
        }
        programs.withLock { $0.append(process) }
    }

    // MARK: The world

    /// - Parameter value: Empty for a sensor that is silent.
    func set(_ sensor: String, to value: String) throws {
        try Data(value.utf8).write(to: URL(fileURLWithPath: "\(directory)/\(sensor).value"), options: .atomic)
    }

    func setPhone(isOn: Bool) throws {
        if isOn {
            unlink(directory + "/phone-off")
        } else {
            try MosquittoBroker.write("", to: directory + "/phone-off")
        }
    }

    func lines(with prefix: String) -> [(text: String, time: UnixTime)] {
        lines.withLock { $0.filter { $0.text.hasPrefix(prefix) } }
    }

    /// Waits until the phone's last notification of the alarm has this state.
    func waitForPhone(_ alarm: String, _ state: String) async throws {
        try await until("the phone has \(alarm) as \(state)") {
            lines(with: "phone \(alarm) ").last?.text == "phone \(alarm) \(state)"
        }
    }

    // MARK: The boards

    var living: [LabBoard] { boards.filter(\.isOn) }

    @discardableResult
    func waitForRest(among part: [LabBoard]? = nil) async throws -> JSONValue {
        try await (part ?? living).waitForRest()
    }

    /// The board with a duty; with `nil`, the one with the address.
    func holder(of duty: String? = nil) async throws -> LabBoard {
        let site = try await waitForRest()
        let holders =
            duty.map { name in site["duties"]?.elements.first { $0.text("name") == name }?["holders"] }
            ?? site["address_holders"]
        return try #require(boards.first { $0.name == holders?.elements.first?.string })
    }
}

extension HTTPReceiver {
    /// The numbers of a device, by time.
    func numbers(of device: String) -> [(value: Double, time: UnixTime, gateway: String)] {
        readings().filter { $0.device == device }.compactMap { reading in
            reading.value.asNumber.map { ($0, reading.time, reading.gateway) }
        }.sorted { $0.time < $1.time }
    }
}
