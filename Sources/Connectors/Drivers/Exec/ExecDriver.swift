import ConnectorKit
import Devices
import Environment
import Model

/// `exec`: each line that a program prints is one message. Its standard error goes to the log.
struct ExecDriver: LocalDriver {
    let settings: ExecSettings

    func run(_ port: any LocalPort) async throws {
        guard let interval = settings.interval else {
            try await runOnce(port)
            throw DriverFailure("\(settings.command[0]) has ended: set `interval` for a program that prints and exits")
        }
        try await port.every(interval) {
            do { try await runOnce(port) } catch {
                try Task.checkCancellation()
                await port.readFailed("\(error)")
            }
        }
    }

    private func runOnce(_ port: any LocalPort) async throws {
        let program = try Subprocess(settings.command)
        var (waited, lastError) = (Duration.zero, "")
        while true {
            try Task.checkCancellation()
            port.heartbeat()
            let began = port.clock.now
            // First, so that all its output is in the pipes.
            let code = program.exitCode
            let (lines, errors) = (program.output.read(), program.errors.read())
            for line in errors ?? [] where !line.isEmpty {
                lastError = ": " + String(decoding: line.map { max($0, 0x20) }, as: UTF8.self)
                port.log(settings.command[0] + lastError)
            }
            if lines == nil, errors == nil {
                if code == 0 { return }
                if let code { throw DriverFailure("\(settings.command[0]) ended with code \(code)\(lastError)") }
                program.wait()
            }
            // Time that the gateway takes for the lines does not count.
            waited += began.duration(to: port.clock.now)
            for line in lines ?? [] where line.contains(where: { $0 > 0x20 }) {
                await port.deliver(line, settings.format)
                if settings.interval == nil { waited = .zero }
            }
            if let timeout = settings.timeout, waited > timeout {
                throw DriverFailure(
                    "\(settings.command[0]) is stopped after its timeout of \(timeout.text)\(lastError)")
            }
        }
    }
}
