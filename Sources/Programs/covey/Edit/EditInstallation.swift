import APIClient
import APIDocuments
import Commissioning
import ConnectorKit
import Console
import Gateway
import Model
import Settings
import TOMLConfiguration

/// Puts a ``ConfigurationEdit`` into effect: all of it, or nothing.
struct EditInstallation {
    private static let siteName: String = "site file"

    let client: DaemonClient
    let dialog: Dialog
    var isForced: Bool = false

    private let report = SetupReport()

    /// Prints the faults of the text, each with its line, and throws if there are any.
    func check(_ text: String, named name: String, of stored: StoredConfiguration) throws -> ConfigurationEdit {
        let gateways: [GatewayDocument] = stored.version == nil ? [] : (try? client.document("/v1/gateways")) ?? []
        let ofPeers = gateways.filter { !$0.isSelf }.flatMap { $0.localEntries ?? [] }
        do {
            return try ConfigurationEdit(
                text, named: name, of: stored, notifiersOfPeers: ofPeers.filter { $0.section == "notify" }.map(\.name))
        } catch {
            let output = Output()
            for line in error.lines { try output.line(printable(line)) }
            try output.flush()
            throw Failure(.unhealthy, "the text has errors, and nothing was changed")
        }
    }

    func run(_ edit: ConfigurationEdit) throws {
        let path = edit.stored.path
        let isRunning = (try? client.get("/v1/version")) != nil
        // The other boards may have a newer version, which this one would replace.
        guard isRunning || edit.site == nil || edit.local.cluster == nil else {
            throw Failure(
                .noDaemon,
                "nothing was changed, as the site's part needs a running gateway: " + ServiceCommand.start(path))
        }
        var waiting: [String] = []
        switch (edit.site, edit.order) {
        case (nil, _) where !isRunning: try write(edit.board, of: edit)
        case (let site?, _) where !isRunning, (let site?, .bothAtRestart):
            try installAtRestart(site, of: edit, isRunning: isRunning)
        case (let site?, .siteFirst):
            // The gateway compares the site file with the entries that it has in use.
            _ = try? client.reload()
            try apply(site, of: edit)
            do { waiting = try installBoard(of: edit) } catch {
                try rollBack()
                throw error
            }
        case (let site, _):
            waiting = try installBoard(of: edit)
            do { if let site { try apply(site, of: edit) } } catch {
                // A site file that is only late at some peer is in use here.
                if try StoredConfiguration(path: path).texts.site == edit.stored.texts.site {
                    try restoreBoard(of: edit)
                }
                throw error
            }
        }
        try StoredSite(edit.local).record(edit.site?.files ?? [:], from: edit.sources)
        for note in edit.notes + advice(after: edit) { try report.say(printable(note)) }
        guard isRunning else { return try reportSavedWhileStopped(path) }
        try restart(for: waiting, path: path)
        let isChanged = edit.site != nil || edit.board != edit.stored.texts.board
        try report.say(isChanged ? "the changes are saved" : "the text is unchanged, and the gateway uses it")
    }

    private func write(_ text: String, of edit: ConfigurationEdit) throws {
        if edit.board != edit.stored.texts.board { _ = try SetupFile(path: edit.stored.path).write(text) }
    }

    /// Returns the changes that need a restart. The gateway has other rights than this command, so it may still refuse.
    private func installBoard(of edit: ConfigurationEdit) throws -> [String] {
        try write(edit.board, of: edit)
        do { return try client.reload().waiting } catch let failure as Failure {
            try restoreBoard(of: edit)
            throw Failure(failure.code, "nothing was changed, as " + failure.message)
        }
    }

    private func restoreBoard(of edit: ConfigurationEdit) throws {
        try write(edit.stored.texts.board, of: edit)
        _ = try? client.reload()
    }

    private func apply(_ site: SiteBundle, of edit: ConfigurationEdit) throws {
        let request = SiteBundle.request(path: Self.siteName, text: site.text, files: site.files)
        func refusingGateways() throws -> [String] {
            try client.site().gateways.filter { $0.state == .alive && $0.fault != nil }.map(\.name)
        }
        let change = SiteChange(client: client)
        let known = try refusingGateways()
        do {
            // The edit has the notes about lines, with their places in its text.
            try change.post("/v1/site/apply" + (isForced ? "?force" : ""), body: request) {
                !$0.hasPrefix(Self.siteName + ":")
            }
        } catch {
            let new = ((try? refusingGateways()) ?? []).filter { !known.contains($0) }
            guard !isForced, !new.isEmpty,
                try StoredConfiguration(path: edit.stored.path).version != edit.stored.version
            else { throw error }
            try rollBack()
            throw Failure(
                .unhealthy, printable("the change is undone, as \(new.joined(separator: ", ")) cannot use it"))
        }
        for name in site.fileNames { try report.say(printable("all boards now have a copy of \(name)")) }
    }

    private func rollBack() throws {
        try SiteChange(client: client, printsResult: false).post("/v1/site/rollback?force") { _ in false }
    }

    private func installAtRestart(_ site: SiteBundle, of edit: ConfigurationEdit, isRunning: Bool) throws {
        let path = edit.stored.path
        let canStart = ServiceCommand.canStart(path)
        guard canStart || !isRunning else {
            throw Failure(
                .unhealthy,
                "nothing was changed, as these changes of the two parts depend on each other: "
                    + "save them in two steps")
        }
        if !isForced, let local = edit.stored.local,
            let interruption = StoredSite(local).interruption(by: edit.merged)
        {
            throw Failure(.unhealthy, interruption + "; --force applies it anyway")
        }
        try RestartInstallation(
            path: path, local: edit.local, siteName: Self.siteName, siteText: site.text, files: site.files
        ).run {
            try write(edit.board, of: edit)
            if canStart { try report.restartService() }
        }
    }

    /// What the new entries need from the installer.
    private func advice(after edit: ConfigurationEdit) -> [String] {
        func advice(for configuration: GatewayConfiguration) -> [String] {
            configuration.advice + configuration.installationAdvice + configuration.accessWarnings
                + configuration.monitoring.alarmsWithoutNotifier().map { "\($0.text): \($0.remedy)" }
        }
        let known = edit.stored.merged.map(advice) ?? []
        let sandbox = ServiceCommand.canStart(edit.stored.path) ? DriverDropIn.findings(edit.merged) : []
        return advice(for: edit.merged).filter { !known.contains($0) }
            + sandbox.map {
                "the service's sandbox: " + [$0.text, $0.remedy].compactMap(\.self).joined(separator: "; run ")
            }
    }

    private func reportSavedWhileStopped(_ path: String) throws {
        let hasStarted = (try? client.get("/v1/version")) != nil
        try report.say(
            "the changes are saved"
                + (hasStarted ? "" : ", but the gateway does not run: " + ServiceCommand.start(path)))
    }

    private func restart(for changes: [String], path: String) throws {
        guard !changes.isEmpty else { return }
        try report.say(printable("these changes need a restart of the gateway: " + changes.joined(separator: ", ")))
        guard ServiceCommand.canStart(path), dialog.confirm("Restart it now?") else { return }
        try report.restartService()
        try report.say("the gateway has restarted")
    }
}
