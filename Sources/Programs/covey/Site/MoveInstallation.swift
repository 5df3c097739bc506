import APIDocuments
import Commissioning
import Console
import APIClient
import Model
import Settings
import TOMLConfiguration

/// Puts an ``EntryMove`` into effect, so that the gateway never runs without the entries. That would end their alarms,
/// and stop their relays.
struct MoveInstallation {
    let move: EntryMove
    /// The path of `covey.toml`.
    let path: String
    /// The configuration of `covey.toml` after the move.
    let local: GatewayConfiguration
    /// The name of the site file in messages.
    let siteName: String
    let siteText: [UInt8]
    let files: [String: [UInt8]]

    private let report = SetupReport()

    /// Throws unless the site file fits the rest of `covey.toml`, and equals the entries that both files had.
    func check() throws {
        do {
            try StoredSite(local).check(siteText, files: files, path: siteName)
            guard !move.duplicates.isEmpty,
                case .success(let before) = GatewayConfiguration.load(path: path, files: .none)
            else { return }
            try StoredSite(before.keeping(only: move.duplicates)).check(siteText, files: files, path: siteName)
        } catch {
            throw SiteChange.report(error.errors.map { Self.text(of: $0, in: move) })
        }
    }

    /// Names the entry of a fault, as no file has its line yet.
    static func text(of fault: Diagnostic, in move: EntryMove) -> String {
        "\(move.title(ofLine: fault.line)): \(fault.message)" + (fault.suggestion.map { "; \($0)" } ?? "")
    }

    /// Gives the site file to the running gateway, which then has the entries in both files.
    func apply(through change: SiteChange) throws {
        try change.post(
            "/v1/site/apply", body: SiteBundle.request(path: siteName, text: siteText, files: files), advises: false)
    }

    func recordFiles() throws { try StoredSite(local).record(files, from: move.attachments.sources) }

    var atRestart: RestartInstallation {
        RestartInstallation(path: path, local: local, siteName: siteName, siteText: siteText, files: files)
    }

    /// Prints what has moved, and what stays and why.
    func describe() throws {
        func say(_ text: String, _ names: [ElementName]) throws {
            guard !names.isEmpty else { return }
            try report.say(printable("\(text): " + names.map(\.description).joined(separator: ", ")))
        }
        if move.replacedBroker != nil {
            try report.say("the site provides this board's broker, so its [[broker]] leaves \(path)")
        }
        try say("moved to \(siteName)", move.moved)
        try say("removed from \(path), as \(siteName) has them", move.removed)
        for (name, source) in move.attachments.sources.sorted(by: <) {
            try report.say(printable("\(source) now travels with \(siteName), as \(name)"))
        }
        for (name, reason) in move.staying { try report.say(printable("\(name) stays in \(path), as \(reason)")) }
    }
}
