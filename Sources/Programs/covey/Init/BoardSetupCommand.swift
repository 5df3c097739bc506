import ArgumentParser
import Commissioning
import Console
import Gateway

/// The program of `covey-setup.service`. It reads no configuration, only the checked values of a ``SetupRequest``.
struct BoardSetupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "board-setup", abstract: "Update the files of mosquitto and keepalived as the gateway has asked.",
        shouldDisplay: false)

    func run() throws {
        guard let request = SetupRequest.take(in: "/run/covey") else { return }
        do {
            let outcome =
                try request.isForPasswords ? BoardServices().repairPasswords() : BoardServices().follow(request.setup)
            if !outcome.changed.isEmpty { printMessage("updated " + outcome.changed.joined(separator: ", ")) }
            if let file = outcome.setAside {
                printMessage("mosquitto did not start with its database, which is now \(file)")
            }
            for file in outcome.damaged { printMessage("a damaged file was rewritten, and is kept as \(file)") }
            request.send(
                SetupRequest.Answer(
                    setAside: outcome.setAside, damaged: outcome.damaged, restored: outcome.restored))
        } catch {
            // The gateway reports it. A failed unit would stay in `systemctl --failed` after its cause has gone.
            let message = (error as? Failure)?.message ?? "\(error)"
            printMessage(message)
            request.send(SetupRequest.Answer(error: message))
        }
    }
}
