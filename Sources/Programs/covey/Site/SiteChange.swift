import APIDocuments
import ArgumentParser
import Commissioning
import Console
import APIClient
import Glibc
import Model
import Settings
import TOMLConfiguration

/// Gives a gateway a new version of the site file, and follows it to the others.
struct SiteChange {
    /// A gateway that has not answered by then gets it later.
    private static let patience = Duration.seconds(30)
    /// Longer than systemd needs to restart a gateway that hangs.
    private static let restartPatience = Duration.seconds(50)
    /// Longer than any trial, which may wait for the board's set-up.
    private static let trialPatience = Duration.seconds(720)

    let client: DaemonClient
    /// `false` for a command whose output is something else.
    var printsResult = true

    func apply(_ bundle: SiteBundle, isForced: Bool = false, advises: Bool = true) throws {
        try post("/v1/site/apply" + (isForced ? "?force" : ""), body: bundle.request, advises: advises)
        if !bundle.fileNames.isEmpty {
            printMessage("these files came with it: " + printable(bundle.fileNames.joined(separator: ", ")))
        }
    }

    /// The names of the files of the gateway's newest version.
    func knownFiles() throws -> [String] {
        guard let newest = SiteText(site: try client.site()).newest else { return [] }
        return try file(newest).files
    }

    /// Returns the text of the gateway's newest version, and the names of its files.
    func newestFile() throws -> (text: String, files: [String]) {
        guard let newest = SiteText(site: try client.site()).newest else {
            throw Failure(.usage, "this gateway has no site file: sudo covey invite makes a single board a site")
        }
        let document = try file(newest)
        return (document.text, document.files)
    }

    private func file(_ version: String) throws -> SiteFileDocument {
        try client.document("/v1/site/file?version=\(version)")
    }

    /// - Parameter advises: `false` if the caller sets up the address itself.
    func post(_ target: String, body: String = "", advises: Bool = true, printsNote: (String) -> Bool = { _ in true })
        throws
    {
        let answer = try client.exchange("POST", target, body: body)
        if let faults = answer.error?.faults { throw Self.report(faults) }
        let applied = try answer.document(as: AppliedDocument.self)
        for note in applied.notes where printsNote(note) { printMessage(note) }
        try follow(applied.version, copyOf: applied.copyOf, advises: advises)
    }

    /// Waits until the living gateways use a version, and prints them.
    func follow(_ version: String, copyOf earlier: String? = nil, advises: Bool) throws {
        try waitForTrial(of: version)
        let site = try wait(for: "the gateways") { $0.hasAnswered(to: version) && !$0.site.isSettingUp }
        if printsResult {
            let output = Output()
            let origin = earlier.map { ", a copy of \($0)" } ?? ""
            try output.line("site file \(version)\(origin)")
            for line in site.gateways.lines(Terminal.current) { try output.line(line) }
            try output.flush()
        }
        if let newest = site.newest, newest != version { printMessage("site file \(newest) has replaced it meanwhile") }
        if advises, site.site.needsSetup {
            printMessage(
                "the site's virtual IP is not set up: run \(AddressInstaller.command) on each board")
        }
        guard site.lagging.isEmpty else {
            throw Failure(
                .unhealthy,
                "not in use on \(site.lagging.joined(separator: ", ")); covey site rollback returns to the previous version"
            )
        }
    }

    /// Throws if the gateway has withdrawn the version. It may crash meanwhile, and start again.
    private func waitForTrial(of version: String) throws {
        Progress.begin("trying it on this gateway")
        defer { Progress.end() }
        let start = ContinuousClock.now
        var answeredAt = start
        while start.duration(to: .now) < Self.trialPatience, answeredAt.duration(to: .now) < Self.restartPatience {
            if let site = try? client.site() {
                answeredAt = .now
                guard site.withdrawn != version else {
                    let reason = printable(site.withdrawnBecause ?? "")
                    throw Failure(
                        .unhealthy, "site file \(version) is rolled back, and no other gateway got it: \(reason)")
                }
                if site.onTrial == nil { return }
            }
            Progress.tick()
            usleep(200_000)
        }
        throw Failure(
            .unhealthy,
            "the gateway has stopped or hangs during the trial of site file \(version), and no other gateway got it: "
                + "journalctl -u covey shows why")
    }

    /// Applies the newest version again, with another text or other files.
    func amend(files: [String: [UInt8]] = [:], text change: (String) throws -> String = { $0 }) throws {
        guard let newest = SiteText(site: try client.site()).newest else {
            throw Failure(.usage, "this gateway has no site file: change [site] in covey.toml of each board")
        }
        let text = try change(file(newest).text)
        let body = SiteBundle.request(path: "site file", text: Array(text.utf8), files: files)
        // Its notes were shown when the text was applied.
        try post("/v1/site/apply?force", body: body) { _ in false }
    }

    /// Returns the site when `isDone` holds, or after half a minute.
    func wait(for what: String, until isDone: (SiteText) -> Bool) throws -> SiteText {
        Progress.begin("waiting for \(what)")
        defer { Progress.end() }
        let end = ContinuousClock.now + Self.patience
        while true {
            let site = SiteText(site: try client.site())
            if isDone(site) || ContinuousClock.now > end { return site }
            Progress.tick()
            usleep(200_000)
        }
    }

    /// Prints faults as `covey check` does, and returns the error that ends the command.
    static func report(_ faults: [String]) -> any Error {
        let output = Output()
        for line in faults { try? output.line(printable(line)) }
        try? output.flush()
        return Failure(.unhealthy, "the site file has errors, and nothing was changed")
    }
}

extension SiteBundle {
    /// Prints the faults, if there are any.
    static func load(_ path: String, local: GatewayConfiguration = .empty, known: [String] = []) throws -> SiteBundle {
        do { return try SiteBundle(path: path, local: local, known: known) } catch {
            throw SiteChange.report(error.lines)
        }
    }
}
