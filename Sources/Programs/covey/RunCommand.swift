import ArgumentParser
import Console
import Gateway
import GatewayLog
import Glibc
import Logging
import Posix
import Settings
import TOMLConfiguration

/// `covey run`: the daemon, in the foreground.
struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run the gateway in the foreground until SIGTERM or Ctrl-C.")

    @OptionGroup var file: ConfigurationOptions

    /// After this time everything runs, and the code that only the start needed can leave memory.
    private static let startupTime = Duration.seconds(10)

    func run() async throws {
        let start: StartConfiguration
        do { start = try StartConfiguration(path: file.path) } catch {
            for line in error.lines { printMessage(printable(line)) }
            if ConfigurationLoader(path: file.path).hasZeros { printMessage(ConfigurationLoader.advice) }
            throw ExitCode(Failure.Code.unhealthy.rawValue)
        }
        let configuration = start.configuration
        let threshold = LogThreshold(Logger.Level(rawValue: configuration.log.level.rawValue) ?? .notice)
        let logger = Logger(label: "covey") { _ in LogOutput(threshold) }

        // If a peer closes its connection, a write must fail and not end the process.
        signal(SIGPIPE, SIG_IGN)
        // The process must also survive the terminal that it was started from.
        signal(SIGHUP, SIG_IGN)  // until `serve` handles it
        do {
            let gateway = try await Gateway.open(configuration, logger: logger, threshold: threshold)
            for note in gateway.notes { logger.warning("\(note.text(path: file.path))") }
            switch start.origin {
            case .file:
                await gateway.keepCopies(of: configuration)
                do {
                    try ConfigurationLoader(path: file.path).record(dataDirectory: configuration.gateway.dataDirectory)
                } catch {
                    logger.warning("cannot record the place of the last valid configuration: \(error)")
                }
            case .copyOfDamagedFile(let damage, let copy): gateway.report(damage, of: file.path, copy: copy)
            case .copyOfRefusedFile(let faults): gateway.refuse(faults)
            }
            let cleanup = Task {
                try await Task.sleep(for: Self.startupTime)
                ProcessMemory.dropCodePages()
            }
            defer { cleanup.cancel() }
            try await serve(gateway)
        } catch {
            logger.critical("\(error)")
            throw ExitCode(Failure.Code.unhealthy.rawValue)
        }
    }

    /// Runs the gateway until SIGTERM or Ctrl-C. SIGHUP reloads the configuration; reloads never overlap.
    private func serve(_ gateway: Gateway) async throws {
        let signals = try ProcessSignals.arrivals([SIGHUP, SIGINT, SIGTERM])
        let (reloads, reload) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let running = Task { try await gateway.run() }
        let listening = Task {
            for await number in signals {
                if number == SIGHUP {
                    reload.yield()
                } else {
                    await gateway.prepareStop(path: file.path)
                    running.cancel()
                }
            }
        }
        let reloading = Task {
            for await _ in reloads { await gateway.reload(path: file.path) }
        }
        defer { for task in [listening, reloading] { task.cancel() } }
        try await running.value
    }
}
