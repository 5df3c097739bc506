package import APIDocuments
import Glibc
import Synchronization

/// One gateway of a fleet, with its broker and its publisher.
package final class Member: Sendable {
    /// The network location of a member.
    struct NetworkLocation: Sendable {
        let host: String
        let port: Int
        /// Command prefix that runs a program there.
        let wrapper: [String]

        var address: String { "\(host):\(port)" }

        init(host: String, port: Int) {
            self.host = host
            self.port = port
            wrapper = []
        }

        init(in network: LabNetwork, at place: LabNetwork.Place) {
            (host, port, wrapper) = (network.address(place), 8472, network.wrapper(place))
        }
    }

    package let name: String
    package let broker: MosquittoBroker
    package let publisher: CountingPublisher
    /// The device id of the publisher's messages.
    package let device: String
    private let timers: Fleet.Timers
    private let seat: NetworkLocation
    private let directory: String
    private let running = Mutex<ChildProcess?>(nil)

    /// Port of the cluster link, UDP and TCP.
    package var port: Int { seat.port }
    /// The latest process.
    package var process: ChildProcess? { running.withLock { $0 } }

    package var configuration: String { "\(directory)/\(name).toml" }
    package var socket: String { "\(directory)/\(name).sock" }
    /// The broker's Unix socket; only if the member is in a ``LabNetwork``.
    package var brokerSocket: String { Self.brokerSocket(name, in: directory) }

    private static func brokerSocket(_ name: String, in directory: String) -> String { "\(directory)/\(name).mqtt" }

    package var dataDirectory: String { "\(directory)/\(name)" }
    package var keyFile: String { "\(directory)/\(name).key" }
    /// The file in which the gateway stores keys that it got by rotation.
    package var keyCopy: String { "\(dataDirectory)/cluster.key" }

    init(_ index: Int, directory: String, seat: NetworkLocation, timers: Fleet.Timers) throws {
        name = "covey-gw\(index)"
        device = "boilerroom\(index)"
        self.seat = seat
        self.timers = timers
        self.directory = directory
        if seat.wrapper.isEmpty {
            broker = try MosquittoBroker(options: Site.largeQueues)
            publisher = CountingPublisher(port: broker.port, clientID: "load-\(index)")
        } else {
            // Publishers use a Unix socket, so that network faults do not separate them from the gateway.
            let socket = Self.brokerSocket(name, in: directory)
            let options = Site.largeQueues + ["listener 0 \(socket)"]
            broker = try MosquittoBroker(options: options, under: seat.wrapper)
            publisher = CountingPublisher(socket: socket, clientID: "load-\(index)")
        }
    }

    /// - Parameters:
    ///   - storage: Additional lines for `[storage]`.
    ///   - cluster: Additional lines for `[cluster]`.
    func configure(
        acks: Int, window: String, ring: String, seeds: [String], sink: String, storage: [String], cluster: [String]
    ) throws {
        let text = """
            [gateway]
            name     = "\(name)"
            data_dir = "\(dataDirectory)"
            clock    = "always"
            [api]
            socket = "\(socket)"
            [storage]
            ring_size     = "\(ring)"
            commit_window = "\(window)"
            acks          = \(acks)
            \(storage.joined(separator: "\n"))
            [cluster]
            listen   = "\(seat.address)"
            seeds    = [\(seeds.map { "\"\($0)\"" }.joined(separator: ", "))]
            key_file = "\(keyFile)"
            \(cluster.joined(separator: "\n"))
            [[broker]]
            name = "local"
            url  = "mqtt://127.0.0.1:\(broker.port)"
            [[device]]
            id      = "{device}"
            driver  = "mqtt"
            broker  = "local"
            topic   = "load/{device}"
            decoder = "number"
            [[upload]]
            name    = "cloud"
            sink    = "http"
            url     = "http://\(sink)/v1/readings"
            headers = { "X-Brought-By" = "\(name)" }
            linger  = "50 ms"

            """
        try MosquittoBroker.write(text, to: configuration)
    }

    /// Appends TOML to the configuration.
    package func addConfiguration(_ text: String) throws {
        try MosquittoBroker.write(MosquittoBroker.read(configuration) + text + "\n", to: configuration)
    }

    /// Starts the gateway, and returns when it is ready.
    /// - Parameter tool: Command prefix, such as `strace` with its arguments.
    package func start(under tool: [String] = []) async throws {
        let environment = ["/usr/bin/env", "COVEY_TIMERS=\(timers.rawValue)"]
        let words = environment + seat.wrapper + tool + [Site.program, "run", "--config", configuration]
        let started = try ChildProcess(words[0], Array(words.dropFirst()))
        running.withLock { $0 = started }
        guard await started.waitForLog(containing: "is ready"),
            await started.waitForLog(containing: " load/")
        else { throw ChildFailure(description: "\(name) ended:\n" + started.log.joined(separator: "\n")) }
    }

    package func kill() async { await process?.kill() }

    package func removeDisk() { _ = system("rm -rf '\(dataDirectory)'") }

    /// Publishes the next `count` numbers. Returns when the broker has acknowledged all of them.
    package func publish(_ count: Int, rate: Double? = nil) async throws {
        let topic = "load/\(device)"
        try await publisher.publish(count: count, rate: rate) { (topic, Array(String($0).utf8)) }
    }

    /// Runs another command of the program against this gateway.
    package func runCommand(_ arguments: [String]) throws -> ChildProcess {
        try ChildProcess(Site.program, arguments + ["--socket", socket])
    }

    package func status() async throws -> StatusDocument { try await document("/v1/status") }
    package func peers() async throws -> [PeerDocument] { try await document("/v1/peers") }
    func gateways() async throws -> [GatewayDocument] { try await document("/v1/gateways") }
    package func uploads() async throws -> [UploadDocument] { try await document("/v1/uploads") }

    private func document<Content: DocumentValue>(_ target: String) async throws -> Content {
        let bytes = try await controlDocument(target, socket: socket)
        do {
            return try Content(parsing: bytes)
        } catch {
            let text = String(decoding: bytes.prefix(300), as: UTF8.self)
            throw ChildFailure(description: "\(target) of \(name): \(error): \(text)")
        }
    }
}
