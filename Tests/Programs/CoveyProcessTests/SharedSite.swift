import APIDocuments
import FoundationEssentials
import Glibc
import Model
import TestKit

/// A cluster whose gateways share one real broker and one receiver. All are configured with the same devices.
final class SharedSite: Sendable {
    let directory: String
    let broker: MosquittoBroker
    let publisher: CountingPublisher
    let receiver = HTTPReceiver()
    let members: [SharedMember]
    private let sinkPort: Int
    /// Number of devices in the load, enough for each gateway to get some.
    static let topics = 60

    /// - Parameter url: The broker's address in the configuration of each gateway, given the broker's port.
    init(_ count: Int, acks: Int = 1, url: (_ gateway: Int, _ port: Int) -> String = { "127.0.0.1:\($1)" })
        async throws
    {
        var template = Array("/tmp/covey-shared-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw ChildFailure(description: "no folder in /tmp can be made") }
        let directory = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        self.directory = directory
        broker = try MosquittoBroker(options: Site.largeQueues)
        publisher = CountingPublisher(port: broker.port, clientID: "load")
        sinkPort = try MosquittoBroker.freePort()
        try await Fleet.makeKey(at: directory + "/key")
        var ports: Set<Int> = []
        while ports.count < count { ports.insert(try MosquittoBroker.freePort()) }
        let seeds = ports.sorted()
        let shared = """
            [[device]]
            id      = "{device}"
            driver  = "mqtt"
            broker  = "site"
            topic   = "load/{device}"
            decoder = "number"
            [[upload]]
            name   = "cloud"
            sink   = "http"
            url    = "http://127.0.0.1:\(sinkPort)/v1/readings"
            linger = "50 ms"

            """
        let brokerPort = broker.port
        members = try seeds.enumerated().map { index, port in
            let member = SharedMember(index, directory: directory)
            let own = """
                [gateway]
                name     = "\(member.name)"
                data_dir = "\(directory)/\(member.name)"
                clock    = "always"
                [api]
                socket = "\(directory)/\(member.name).sock"
                [storage]
                ring_size     = "32 MiB"
                commit_window = "100 ms"
                acks          = \(acks)
                [cluster]
                listen   = "127.0.0.1:\(port)"
                seeds    = [\(seeds.map { "\"127.0.0.1:\($0)\"" }.joined(separator: ", "))]
                key_file = "\(directory)/key"
                [[broker]]
                name = "site"
                url  = "mqtt://\(url(index, brokerPort))"

                """
            try MosquittoBroker.write(own + shared, to: member.configuration)
            return member
        }
        try await broker.start()
        try await receiver.start(port: sinkPort)
    }

    deinit {
        for member in members { member.process?.send(SIGKILL) }
        _ = system("rm -rf '\(directory)'")
    }

    /// Starts all gateways. Returns when they share the broker.
    func start() async throws {
        for member in members { try await member.start() }
        try await waitUntilShared(by: members)
    }

    /// Returns when each of `members` shares the broker with exactly the others of them.
    func waitUntilShared(by members: [SharedMember]) async throws {
        for member in members {
            try await until("\(member.name) shares the broker with \(members.count - 1) others") {
                guard let sharing = try await member.sharing() else { return false }
                return sharing.state == "shares" && sharing.others.count == members.count - 1
            }
        }
    }

    /// Publishes the next `count` numbers, from one device after the other. Returns when all are acknowledged.
    func publish(_ count: Int, rate: Double, qos: Int32 = 1) async throws {
        try await publisher.publish(count: count, rate: rate, qos: qos) {
            ("load/room\($0 % Self.topics)", Array(String($0).utf8))
        }
    }

    func waitForNumbers(_ count: Int) async throws {
        try await until("the receiver has \(count) different numbers") { self.compare().distinct >= count }
    }

    /// How often each number has arrived.
    private func arrivals() -> [Int: Int] {
        var seen: [Int: Int] = [:]
        for reading in receiver.readings() {
            if case .number(let number) = reading.value { seen[Int(number), default: 0] += 1 }
        }
        return seen
    }

    /// Numbers that arrived more than once, ascending.
    func doubledNumbers() -> [Int] {
        arrivals().filter { $0.value > 1 }.keys.sorted()
    }

    /// Acknowledged numbers that have not arrived.
    func missingNumbers() -> [Int] {
        let seen = arrivals()
        return publisher.acknowledgedNumbers.filter { seen[$0] == nil }
    }

    /// Counts the distinct numbers at the receiver, the acknowledged ones that are missing, and the duplicates.
    func compare() -> (distinct: Int, missing: Int, doubled: Int) {
        let seen = arrivals()
        return (seen.count, missingNumbers().count, seen.values.reduce(0) { $0 + $1 - 1 })
    }

    /// Number of readings that each gateway stored, by its node id.
    func shares() -> [String: Int] {
        var shares: [String: Int] = [:]
        for reading in receiver.readings() { shares["\(reading.node)", default: 0] += 1 }
        return shares
    }

    func end() async {
        for member in members { _ = await member.process?.terminate() }
        await broker.stop()
        await receiver.stop()
    }
}

/// One gateway of a ``SharedSite``.
final class SharedMember: Sendable {
    let name: String
    private let launcher: GatewayLauncher

    init(_ index: Int, directory: String) {
        name = "covey-s\(index)"
        launcher = GatewayLauncher(
            configuration: "\(directory)/\(name).toml", socket: "\(directory)/\(name).sock",
            environment: ["COVEY_TIMERS": "short"])
    }

    var configuration: String { launcher.configuration }
    var process: ChildProcess? { launcher.process }

    func start() async throws { try await launcher.start() }

    func kill() async { await launcher.kill() }

    /// Changes the configuration, and returns when the gateway has applied it.
    func reload(_ edit: (String) -> String) async throws {
        func reloads() -> Int { process?.log.count { $0.contains("reload: done") } ?? 0 }
        let before = reloads()
        try MosquittoBroker.write(edit(String(contentsOfFile: configuration, encoding: .utf8)), to: configuration)
        process?.send(SIGHUP)
        try await until("\(name) has reloaded") { reloads() > before }
    }

    /// The state of the gateway's share of the broker.
    func sharing() async throws -> BrokerDocument.Sharing? { try await status().brokers.first?.shared }

    func status() async throws -> StatusDocument { try await launcher.status() }

    func statusDocument() async throws -> Data { try await launcher.get("/v1/status") }
}
