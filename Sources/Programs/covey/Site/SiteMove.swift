import APIClient
import Commissioning
import Console
import Model
import Posix
import Settings
import TOMLConfiguration

/// Moves all entries that any board can run from `covey.toml` to the site file of a running gateway.
struct SiteMove {
    /// The path of `covey.toml`.
    let path: String
    let client: DaemonClient

    /// Returns `false` if nothing can move.
    func run() throws -> Bool {
        let change = SiteChange(client: client)
        let installation = try plan(site: change.newestFile())
        guard installation.move.changesFiles else {
            try installation.describe()
            return false
        }
        try installation.check()
        try installation.recordFiles()
        if installation.move.replacedBroker == nil {
            try moveWhileRunning(installation, change)
        } else {
            try moveWithBroker(installation)
        }
        return true
    }

    private func plan(site: (text: String, files: [String])) throws -> MoveInstallation {
        let text: String
        do { text = try File.readText(path, limit: 4 << 20) } catch { throw Failure(.usage, error.description) }
        let move = try EntryMove(
            local: text, at: path, site: site.text, attachments: Attachments(folder: nil, takenNames: site.files))
        switch GatewayConfiguration.load(text: move.localText, path: path, files: .note) {
        case .failure(let faults):
            let messages = faults.errors.map(\.message).joined(separator: "; ")
            throw Failure(
                .usage, "nothing was changed, as the entries that stay in \(path) have errors: \(messages)")
        case .success(let local):
            return MoveInstallation(
                move: move, path: path, local: local, siteName: "the site file",
                siteText: Array(move.siteText.utf8), files: try move.attachments.contents)
        }
    }

    private func moveWhileRunning(_ installation: MoveInstallation, _ change: SiteChange) throws {
        // The gateway compares the site file with the entries that it has in use.
        if case .success = GatewayConfiguration.load(path: path) { _ = try? client.reload() }
        if !installation.move.moved.isEmpty { try installation.apply(through: change) }
        _ = try SetupFile(path: path).write(installation.move.localText)
        try installation.describe()
        _ = try client.reload()
    }

    /// A board that has joined a site with its own broker uses the site file only once that broker has gone.
    private func moveWithBroker(_ installation: MoveInstallation) throws {
        guard ServiceCommand.canStart(path) else {
            throw Failure(
                .usage, "this changes the board's broker: run it with sudo on a machine with covey.service")
        }
        try installation.atRestart.run {
            _ = try SetupFile(path: path).write(installation.move.localText)
            try installation.describe()
            try SetupReport().restartService()
        }
        try SiteSetup(path: path, name: nil, force: false).setUpAddress(onlyIfAny: true)
    }
}
