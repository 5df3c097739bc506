import APIClient
import APIDocuments
import ArgumentParser
import Console

struct InviteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "invite", abstract: "Print a join token that adds a new board to the site.",
        discussion:
            "Pass the token to covey init --join on the new board. It is valid once and for ten minutes, while this gateway runs. Whoever has it gets the cluster's key."
    )

    @OptionGroup var daemon: DaemonOptions

    func run() throws {
        let answer = try daemon.client.post("/v1/site/invite", as: InvitationDocument.self)
        printMessage("run this on the new board within \(answer.validity / 60) minutes:")
        let output = Output()
        try output.line("sudo covey init --join \(answer.code)")
        try output.flush()
    }
}
