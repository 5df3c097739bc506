package import APIDocuments
package import FoundationEssentials
import Glibc

/// A whole site on this machine: a real broker, the gateway as a separate process, and a receiver as the cloud.
package final class Site: Sendable {
    package let directory: String
    package let broker: MosquittoBroker
    package let receiver = HTTPReceiver()
    package let sinkPort: Int
    package let launcher: GatewayLauncher

    package var configuration: String { launcher.configuration }
    /// The latest process of the gateway.
    package var gateway: ChildProcess? { launcher.process }

    /// - Parameter more: TOML that is appended to the broker, the load devices and the upload that every site has.
    package init(
        ringSize: String? = "32 MiB", window: String = "50 ms", brokerAlarm: String = "10 min",
        brokerOptions: [String] = Site.largeQueues,
        more: String = ""
    ) async throws {
        var template = Array("/tmp/covey-site-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw ChildFailure(description: "no folder in /tmp can be made") }
        directory = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        broker = try MosquittoBroker(options: brokerOptions)
        try await broker.start()
        sinkPort = try await receiver.start()
        launcher = GatewayLauncher(configuration: directory + "/covey.toml", socket: directory + "/covey.sock")
        let text = """
            [gateway]
            name     = "site"
            data_dir = "\(directory)/data"
            clock    = "always"
            [api]
            socket = "\(launcher.socket)"
            [storage]
            \(ringSize.map { "ring_size = \"\($0)\"" } ?? "")
            commit_window = "\(window)"
            [[broker]]
            name = "local"
            url  = "mqtt://127.0.0.1:\(broker.port)"
            silent_alarm = "\(brokerAlarm)"
            [[device]]
            id      = "{device}"
            driver  = "mqtt"
            broker  = "local"
            topic   = "load/{device}"
            decoder = "number"
            [[upload]]
            name   = "cloud"
            sink   = "http"
            url    = "http://127.0.0.1:\(sinkPort)/v1/readings"
            linger = "50 ms"

            """
        try MosquittoBroker.write(text + more, to: configuration)
    }

    /// Options for a broker that keeps all messages while a gateway is away.
    package static let largeQueues = ["max_inflight_messages 2000", "max_queued_messages 1000000"]

    deinit {
        gateway?.send(SIGKILL)
        // The folder contains only files of this site.
        _ = system("rm -rf '\(directory)'")
    }

    /// Path of the program that was built with this test.
    package static let program: String = {
        var buffer = [CChar](repeating: 0, count: 4096)
        let count = readlink("/proc/self/exe", &buffer, buffer.count - 1)
        let path = String(decoding: buffer[..<max(0, count)].map(UInt8.init(bitPattern:)), as: UTF8.self)
        return String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) + "/covey"
    }()

    /// The line that gives a mosquitto the plugin that was built with ``program``.
    package static let stampsOption = "plugin \(program.dropLast("covey".count))stamps.so"

    /// Starts the gateway, and returns when it is ready. `wrapper` is a command prefix, such as `strace`.
    package func start(under wrapper: [String] = []) async throws {
        try await launcher.start(under: wrapper)
        // On a busy machine the gateway may be ready before the broker has confirmed the subscription.
        try await launcher.waitForLog(containing: " load/")
    }

    /// Starts another gateway from a copy of this one's folder, as from a cloned card.
    package func clone() throws -> ChildProcess {
        let copy = directory + "/clone"
        let text = try MosquittoBroker.read(configuration).replacing(directory, with: copy)
        guard system("mkdir '\(copy)' && cp -r '\(directory)/data' '\(copy)/data'") == 0 else {
            throw ChildFailure(description: "\(copy) cannot be made")
        }
        try MosquittoBroker.write(text, to: copy + "/covey.toml")
        return try GatewayLauncher(configuration: copy + "/covey.toml", socket: copy + "/covey.sock").spawn()
    }

    package func kill() async { await launcher.kill() }

    package func terminate() async -> ChildProcess.ExitStatus? { await launcher.terminate() }

    package func end() async {
        _ = await terminate()
        await receiver.stop()
        await broker.stop()
    }

    /// Runs a command of the program against this site's gateway.
    package func runCommand(_ words: String...) async throws -> (ending: ChildProcess.ExitStatus, lines: [String]) {
        let asked = try launcher.runCommand(words)
        let ending = await asked.waitForExit()
        return (ending, asked.log)
    }

    package func status() async throws -> StatusDocument { try await launcher.status() }

    /// The output of `covey status --json`.
    package func statusDocument() async throws -> Data { try await launcher.get("/v1/status") }
}
