import ConnectorKit
import Decoders
import Devices
import Environment
import Model

/// `exec`: each line that a program prints is one message. Its standard error goes to the log.
struct ExecDriver: LocalDriver {
    let settings: ExecSettings

    /// The least time between two starts of a shared program that keeps running.
    private static let restartInterval = Duration.seconds(3)

    func run(_ port: any LocalPort) async throws {
        let ended = DriverFailure(
            "\(settings.command[0]) has ended: set `interval` for a program that prints and exits")
        // The failures of a shared program are those of its device, as they must outlast the moves of the duty.
        guard let interval = settings.interval ?? (settings.reach == .program ? Self.restartInterval : nil) else {
            try await runOnce(port)
            throw ended
        }
        try await port.every(interval) {
            do {
                let count = try await runOnce(port)
                if settings.interval == nil { throw ended }
                if count == 0 { throw DriverFailure("\(settings.command[0]) has printed nothing") }
            } catch {
                try Task.checkCancellation()
                port.reached(false)
                await port.readFailed("\(error)")
            }
        }
    }

    private func start() throws -> Subprocess {
        do { return try Subprocess(settings.command) } catch { throw DriverFailure("\(error)\(settings.failureHint)") }
    }

    /// Returns the number of messages.
    @discardableResult
    private func runOnce(_ port: any LocalPort) async throws -> Int {
        let program = try start()
        var documents = DocumentJoiner(joins: settings.format.decoder.readsJSON)
        var waited = Duration.zero
        var lastError = ""
        var count = 0
        func log(_ line: [UInt8]) {
            lastError = ": " + Credentials.hidden(in: line.map { max($0, 0x20) })
            port.log(settings.command[0] + lastError)
        }
        func deliver(_ messages: [[UInt8]]) async {
            for message in messages where message.contains(where: { $0 > 0x20 }) {
                let rejection = await port.deliver(Message(topic: "", payload: message), settings.format)
                let hasFailed = rejection != nil && rejection?.failedMetric == nil
                // An adapter says so if another gateway would fail too.
                port.reached(!hasFailed || JSONValue(message)?["reached"] == .flag(true))
                count += 1
                if settings.interval == nil { waited = .zero }
            }
        }
        while true {
            try Task.checkCancellation()
            port.heartbeat()
            let began = port.clock.now
            // First, so that all its output is in the pipes.
            let code = program.exitCode
            let lines = program.output.read()
            let errors = program.errors.read()
            for line in errors ?? [] where !line.isEmpty { log(line) }
            if lines == nil, errors == nil {
                if let code {
                    if !program.errors.partial.isEmpty { log(program.errors.partial) }
                    // The last line of a program that has failed may be cut, unless it is a whole object.
                    let last = program.output.partial
                    let isWhole = code == 0 || JSONValue(last)?.members.isEmpty == false
                    await deliver((isWhole ? documents.append(last) : []) + documents.finish())
                    if code == 0 { return count }
                    let isAboutFile = ["No such file", "Permission denied"].contains { lastError.contains($0) }
                    let hint = isAboutFile ? settings.failureHint : ""
                    throw DriverFailure("\(settings.command[0]) ended with code \(code)\(lastError)\(hint)")
                }
                program.wait()
            }
            // Time that the gateway takes for the lines does not count.
            waited += began.duration(to: port.clock.now)
            await deliver((lines ?? []).flatMap { documents.append($0) })
            if let timeout = settings.timeout, waited > timeout {
                throw DriverFailure(
                    "\(settings.command[0]) is stopped after its timeout of \(timeout.text)\(lastError)")
            }
        }
    }
}

extension DecoderKind {
    var readsJSON: Bool { [.json, .senml, .rtl433, .chirpstack, .ttn, .points, .wmbusmeters].contains(self) }
}
