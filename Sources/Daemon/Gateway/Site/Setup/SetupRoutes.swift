import APIDocuments
import ConnectorKit
import Environment
import Glibc
import HTTPAPI
import Logging
import Model
import Rules
import Settings
import SiteVersions
import Supervision
import TOMLConfiguration

/// Answers the requests of the set-up in the browser. Each change is a new version of the site file, with its check
/// and its trial.
struct SetupRoutes: Sendable {
    /// The newest site file; before the first one, the text that it begins with.
    struct Base {
        let version: String
        let text: SetupText
        let files: [String: [UInt8]]
    }

    let site: SiteService
    let rules: RuleService
    let link: SetupLink

    /// A reload that takes longer goes on, and the page shows its result later.
    private static let reloadWait: Duration = .seconds(20)

    var context: GatewayContext { site.surroundings.context }

    func describe(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        return .json(await document(of: try await base()))
    }

    func save(_ request: APIRequest) async throws -> APIResponse {
        let (id, isNew, version) = try request.read { ($0.text("form"), $0.text("new") != nil, $0.text("version")) }
        let entry = ElementName(request.arguments[0], request.arguments[1])
        guard let form = SetupForm.all.first(where: { $0.id == id && $0.section == entry.section }) else {
            throw APIError(.badRequest, "form= must name a form of that section", hint: "/v1/setup lists them")
        }
        guard let typed = try? [String: String](parsing: request.body) else {
            throw APIError(.badRequest, "the body must be a JSON object with a string for each field")
        }
        let relay = isNew ? await heardRelays().first { $0.id == entry.name } : nil
        return try await change(entry, basedOn: version) { text throws(SetupRefusal) in
            let isTaken = entryNames.contains(entry) || context.live.adjustments[Self.key(of: entry)] != nil
            if isNew, isTaken { throw SetupRefusal("that name is taken", at: form.nameKey) }
            if !isNew, !context.configuration.siteElements.contains(entry) {
                throw SetupRefusal("the site file has no \(entry)")
            }
            try text.save(entry.name, in: form, typed, relay: entry.section == "device" ? relay : nil)
        }
    }

    func remove(_ request: APIRequest) async throws -> APIResponse {
        let version = try request.read { $0.text("version") }
        let entry = ElementName(request.arguments[0], request.arguments[1])
        return try await change(entry, basedOn: version) { text throws(SetupRefusal) in try text.remove(entry) }
    }

    /// Takes back the link's own last change, unless another has followed.
    func undo(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        guard let undo = link.undo else { throw APIError(.conflict, "there is nothing to undo") }
        guard undo.version == newestVersion else { throw Self.outdated }
        // It applies only with the earlier file, so no relay sees that file's own limits in between. With its former
        // time, the present file would count as a later edit, and end it.
        if let (key, rule, former) = undo.adjusted {
            let restored = Adjustment(former.values, of: rule, by: former.author, at: context.clock.timestamp.wall)
            try await context.buckets.adjustments.set(key, to: restored.json)
        }
        do {
            _ = try await apply(undo.text, files: undo.files, basedOn: undo.version) { _ in nil }
        } catch let refusal as SetupRefusal {
            throw APIError(.conflict, refusal.message)
        }
        link.undo = nil
        context.logger.notice("the last change of the set-up is undone")
        return .json(await document(of: try await base()))
    }

    /// Makes the check of `covey doctor`, which stores nothing at the receiver.
    func testUpload(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        let configuration = context.configuration
        guard let upload = configuration.uploads.first(where: { $0.name == request.arguments[0] }) else {
            throw APIError(.notFound, "there is no such upload")
        }
        let account = Account(name: "covey", user: geteuid(), groups: [getegid()])
        let probe = configuration.probe(
            of: upload, account: account, clientID: "covey-\(generatePassword())")
        // A probe may block in its library.
        let findings = await Task.detached { await upload.target.probe(probe) }.value
        let failure = findings.first { $0.grade == .problem }.map { finding in
            (finding.text + (finding.remedy.map { "; " + $0 } ?? "")).maskingURLs(.pathAndQuery)
        }
        return .json(UploadTestDocument { $0.failure = failure })
    }

    // MARK: Changes

    /// The key of a rule's adjustment.
    static func key(of entry: ElementName) -> String { "\(entry.section)/\(entry.name)" }

    private var newestVersion: String { site.files.machine.versions.first?.key.description ?? "" }

    private func base() async throws(APIError) -> Base {
        guard case let name = newestVersion, !name.isEmpty else {
            let configuration = context.configuration
            guard configuration.site != nil || configuration.cluster == nil else {
                throw APIError(.conflict, "several gateways share their set-up only in a site", hint: "add [site]")
            }
            let text = configuration.site == nil ? SetupText(namingSite: context.name) : SetupText("", fileNames: [])
            return Base(version: "", text: text, files: [:])
        }
        let version = try await site.files.version(named: name)
        let text = SetupText(String(decoding: version.text, as: UTF8.self), fileNames: version.files.keys)
        return Base(version: name, text: text, files: version.namedFiles)
    }

    private func change(
        _ entry: ElementName, basedOn version: String?, _ edit: (inout SetupText) throws(SetupRefusal) -> Void
    ) async throws -> APIResponse {
        let before = try await base()
        guard before.version == version ?? "" else { throw Self.outdated }
        var text = before.text
        let key = Self.key(of: entry)
        let adjusted = context.configuration.monitoring.rule(withKey: key).flatMap { rule in
            context.live.adjustments[key].map { (key: key, rule: rule, adjustment: $0) }
        }
        do {
            guard !context.configuration.guardedEntries.contains(entry) else { throw SetupRefusal(Self.guarded) }
            try edit(&text)
            var made: String?
            if text.text.utf8.elementsEqual(before.text.text.utf8) == false {
                made = try await apply(Array(text.text.utf8), files: text.newFiles, basedOn: before.version) { [text] in
                    text.key(atLine: $0, of: entry)
                }
            }
            if let made {
                link.undo = SetupLink.Undo(
                    text: Array(before.text.text.utf8), files: before.files, version: made,
                    adjusted: adjusted)
            }
        } catch let refusal as SetupRefusal {
            let error = ErrorDocument {
                $0.error = refusal.message
                $0.key = refusal.key
            }
            return .json(error, status: 422)
        }
        // The form has shown the adjusted values, so the file has all that is wanted now.
        if context.live.adjustments[key] != nil { try await context.buckets.adjustments.set(key, to: nil) }
        context.logger.notice("the set-up has changed \(entry)")
        var answer = await document(of: try await base())
        answer.notes = context.configuration.siteNotes.filter { text.key(atLine: $0.line, of: entry) != nil }.map(
            Self.text)
        return .json(answer)
    }

    /// Returns the new version once the gateway runs with it.
    ///
    /// - Parameter keyAtLine: Returns the field for an error on this line.
    private func apply(_ text: [UInt8], files: [String: [UInt8]], basedOn version: String, keyAtLine: (Int) -> String?)
        async throws -> String
    {
        let ofPeers = await relaysOfPeers()
        let changes = site.surroundings.configurationChanges()
        // Removing the last entry is no accident here, and no form can change the virtual IP.
        let result = try await site.files.apply(text, files: files, path: "site file", isForced: true, isHeld: true) {
            guard newestVersion == version, site.files.applied?.description ?? "" == version else {
                throw Self.outdated
            }
            try context.configuration.checkSetup($0, relaysOfPeers: ofPeers)
        }
        let key: SiteVersion.Key
        do { key = try result.get().key } catch {
            throw SetupRefusal(Self.text(of: error.errors[0]), at: keyAtLine(error.errors[0].line))
        }
        let end = context.clock.now.advanced(by: Self.reloadWait)
        while site.files.applied != key, context.clock.now < end, await changes.next(every: .milliseconds(100)) {
            guard let withdrawal = site.files.trial.withdrawal, withdrawal.key == key else { continue }
            throw SetupRefusal("the change was rolled back: \(withdrawal.reason)")
        }
        return key.description
    }

    private static func text(of fault: Diagnostic) -> String {
        (fault.message + (fault.suggestion.map { " (\($0))" } ?? "")).maskingURLs(.pathAndQuery)
    }

    static let guarded: String = "it is protected or locked, or belongs to such an entry"

    private static var outdated: APIError {
        APIError(
            .conflict, "nothing was changed, as the configuration has changed meanwhile",
            hint: "try again; if this lasts, sudo covey site status says why")
    }
}
