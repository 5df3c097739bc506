import APIClient
import APIDocuments
import Commissioning
import Posix
import Settings
import SiteVersions
import TOMLConfiguration

/// Replaces `covey.toml` and the site file at once. That is the only way if neither fits the other's present contents.
struct RestartInstallation {
    /// The path of `covey.toml`.
    let path: String
    /// The new configuration of `covey.toml`.
    let local: GatewayConfiguration
    /// The name of the site file in messages.
    let siteName: String
    let siteText: [UInt8]
    let files: [String: [UInt8]]

    private let report = SetupReport()

    /// Stores the site file, so that the gateway's next start has both new files.
    ///
    /// - Parameter replaceLocal: Writes `covey.toml`, and starts the gateway if that is possible.
    func run(replaceLocal: () throws -> Void) throws {
        let canStart = ServiceCommand.canStart(path)
        let before = try? File.readText(path, limit: 4 << 20)
        // A stopping gateway reads `covey.toml`, and would switch off the relays that have left it.
        if canStart { ServiceCommand.stop() }
        let version: SiteVersion.Key
        do {
            version = try StoredSite(local).hold(siteText, files: files, path: siteName)
            try replaceLocal()
        } catch {
            if canStart, !ServiceCommand.isRunning { _ = ServiceCommand.restart() }
            throw error
        }
        guard canStart else { return }
        let client = DaemonClient(path: local.api.socket)
        do { try SiteChange(client: client).follow(version.description, advises: false) } catch {
            guard let before, (try? client.site())?.withdrawn == version.description else { throw error }
            _ = try SetupFile(path: path).write(before)
            try report.restartService()
            try report.say("\(path) has its earlier contents again")
            throw error
        }
    }
}
