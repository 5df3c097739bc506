import ArgumentParser
import Console
import Gateway
import GatewayLog
import Glibc
import Logging
import OutputService
import Posix
import Settings
import Synchronization
import TOMLConfiguration
import Threads

/// `covey outputs`: the service beside the daemon that holds the output lines.
struct OutputsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "outputs", abstract: "Run the service that holds the GPIO outputs. To list them, see relays.",
        discussion:
            "Sets their safe levels whenever the gateway stops, crashes or hangs. systemd runs it as covey-outputs.service."
    )

    @OptionGroup var file: ConfigurationOptions

    func run() throws {
        let logger = Logger(label: "covey") { _ in LogOutput(LogThreshold(.notice)) }
        guard let configuration = load() else {
            throw Failure(.unhealthy, "the configuration has errors: covey check \(file.path)")
        }
        guard !configuration.outputs.isEmpty else {
            ServiceManager().ready(status: "no outputs")
            return logger.notice("no device has mode = \"output\"")
        }
        let wakeup = try Wakeup()
        let signals = try ProcessSignals.arrivals([SIGHUP, SIGINT, SIGTERM])
        Task.detached {
            for await _ in signals.prefix(1) {}
            isStopping.store(true, ordering: .releasing)
            wakeup.signal()
        }
        signal(SIGPIPE, SIG_IGN)
        let socket = configuration.outputsSocket
        if let slash = socket.lastIndex(of: "/") { try File.makeDirectory(String(socket[..<slash])) }
        let server = try OutputServer(
            configuration.outputs, socket: socket, reload: { load()?.outputs }, log: { logger.notice("\($0)") })
        server.run(wakeup: wakeup) { isStopping.load(ordering: .acquiring) }
    }

    /// Lines need their safe levels also while the file has a mistake.
    private func load() -> GatewayConfiguration? {
        let loader = ConfigurationLoader(path: file.path)
        switch loader.load(files: .none) {
        case .valid(let configuration): return configuration
        case .damaged(_, let copy): return copy.configuration
        case .invalid: return loader.copy?.configuration
        }
    }
}

private let isStopping = Atomic(false)
