import GatewaySetup
import Glibc
import Model
package import Posix
package import SavedFiles
package import Settings
package import SiteVersions
import TLS
package import TOMLConfiguration

/// The site's files in the data directory. Its calls may block. Changes take effect at once; a command must then call
/// ``DataDirectory/flush()``.
///
/// | file in `site/` | contents |
/// |---|---|
/// | `versions/NUMBER-ID` | a ``SiteVersion`` |
/// | `secrets/SHA256` | a file that versions name. One that has not changed keeps its path, and so its connections |
/// | `applied` | the version that was last in use, as text |
/// | `trial` | the ``VersionTrial`` |
/// | `rules`, `devices` | ``SiteRules/saved``; the ``DeviceOwnership`` of each gateway |
package struct SiteStore: Sendable {
    /// The configuration that follows from `covey.toml` and the stored versions.
    package struct Resolution: Sendable {
        package let configuration: GatewayConfiguration
        package var applied: SiteVersion.Key?
        /// The newer versions that cannot be used, the newest first.
        package var refused: [(key: SiteVersion.Key, faults: ConfigurationErrors)] = []
        /// See ``SiteStore/renewedFiles(beside:)``.
        package var renewedFiles: [String: String] = [:]

        /// The faults that the gateway tolerates in the version that it uses.
        package var toleratedFaults: ConfigurationErrors? {
            applied.flatMap { ConfigurationErrors(path: "site file \($0)", notes: configuration.siteNotes) }
        }

        /// Why the newest version is not used.
        package var fault: String? {
            guard let faults = refused.first?.faults.lines else { return nil }
            return faults[0] + (faults.count > 1 ? " (and \(faults.count - 1) more errors)" : "")
        }
    }

    private static let folder = "site/"
    private static let versionFolder = "site/versions/"
    private static let secretFolder = "site/secrets/"
    private static let fileLimit = 4 << 20

    package let files: DataDirectory

    package init(_ files: DataDirectory) { self.files = files }

    /// Runs `body` for a command, with the rights of the gateway's user. That also applies to reading the files that a
    /// site file names.
    package static func open<Result>(of local: GatewayConfiguration, _ body: (SiteStore) throws -> Result) rethrows
        -> Result
    {
        try FolderOwner.act(in: local.gateway.dataDirectory) {
            try body(SiteStore(DataDirectory(visiting: local.gateway.dataDirectory)))
        }
    }

    /// ``resolve(_:)`` for a command.
    package static func resolution(of local: GatewayConfiguration) -> Resolution {
        open(of: local) { $0.resolve(local) }
    }

    // MARK: Versions

    /// The newest first. Lost ones are left out, so that peers send them again.
    package var headers: [SiteVersion.Header] { versions.map(\.header) }

    private var versions: [SiteVersion] {
        files.names(in: Self.versionFolder).compactMap(version(at:)).sorted { $0.header.key > $1.header.key }
    }

    package func version(_ key: SiteVersion.Key) -> SiteVersion? { version(at: Self.name(of: key)) }

    private func version(at name: String) -> SiteVersion? {
        files.read(name) { (try? SiteVersion(encoded: $0)).map { Self.name(of: $0.header.key) } == name }
            .flatMap { try? SiteVersion(encoded: $0) }
    }

    /// Other programs read secrets by their paths, so it throws if a new one cannot be written at once.
    ///
    /// - Parameter trial: It is saved before the version, which may crash the next start too.
    package func add(_ version: SiteVersion, trial: VersionTrial?) throws(SystemError) {
        for contents in missingSecrets(of: version) { try files.commit(contents, as: Self.name(ofSecret: contents)) }
        if let trial { save(trial) }
        files.save(version.encoded, as: Self.name(of: version.header.key))
        files.forgetLosses(in: Self.versionFolder)
    }

    private func missingSecrets(of version: SiteVersion) -> [[UInt8]] {
        version.files.values.filter { (try? File.read(path(ofSecret: $0), limit: Self.fileLimit)) != $0 }
    }

    /// Writes damaged secrets again, and reports a version that was in use and has vanished. For the gateway's start.
    func repair() {
        let versions = versions
        // A backup has none.
        let hadSecrets = !files.names(in: Self.secretFolder).isEmpty
        let damaged = Set(versions.flatMap(missingSecrets))
        for contents in damaged { files.save(contents, as: Self.name(ofSecret: contents)) }
        if hadSecrets, !damaged.isEmpty {
            // Guests may read the status, and the name of such a file is the hash of a password.
            let folder = String(Self.secretFolder.dropLast())
            files.report(.repairable("a file in \(folder) is missing or damaged; the site file has it"), of: folder)
        }
        // The inventory lacks the files of earlier releases.
        guard let applied, let number = Int(applied.prefix(while: \.isNumber)), trial.withdrawal == nil,
            versions.allSatisfy({ $0.header.key.number < number }),
            !files.losses.contains(where: { Self.isVersion($0.file) })
        else { return }
        let name = Self.versionFolder + applied
        files.report(.lost("\(name) is missing: this board has lost \(DataFile.siteVersions.contents)"), of: name)
    }

    static func isVersion(_ name: String) -> Bool { name.hasPrefix(versionFolder) }

    /// See ``SharedFiles/renewed(in:)``.
    package func renewedFiles(beside local: GatewayConfiguration) -> [String: String] {
        SharedFiles(beside: local).renewed(in: versions)
    }

    /// Removes a version, and the secrets that no other has.
    func remove(_ key: SiteVersion.Key) {
        files.remove(Self.name(of: key))
        let needed = Set(versions.flatMap(\.files.values).map(Self.name(ofSecret:)))
        for name in files.names(in: Self.secretFolder) where !needed.contains(name) { files.remove(name) }
    }

    private static func name(of key: SiteVersion.Key) -> String {
        "\(versionFolder)\(key.number)-\(String(key.id, radix: 16))"
    }

    private static func name(ofSecret contents: [UInt8]) -> String { secretFolder + sha256(contents).hexText }

    private func path(ofSecret contents: [UInt8]) -> String { "\(files.path)/\(Self.name(ofSecret: contents))" }

    /// The version that was last in use, as text.
    var applied: String? {
        files.read(DataFile.appliedVersion.pattern) { !$0.isEmpty && $0.allSatisfy("0123456789abcdef-".utf8.contains) }
            .map { String(decoding: $0, as: UTF8.self) }
    }

    func setApplied(_ key: SiteVersion.Key) {
        files.save(Array(key.description.utf8), as: DataFile.appliedVersion.pattern)
    }

    // MARK: Trial

    var trial: VersionTrial {
        files.read(DataFile.trial.pattern) { (try? VersionTrial(encoded: $0)) != nil }
            .flatMap { try? VersionTrial(encoded: $0) } ?? VersionTrial()
    }

    func save(_ trial: VersionTrial) { files.save(trial.encoded, as: DataFile.trial.pattern) }

    /// Tells the trial that the last run has crashed. Call it before any version is read.
    package func recordCrash() {
        var trial = trial
        let before = trial
        let directive = trial.crashed()
        if trial != before { save(trial) }
        if case .withdraw(let keys) = directive { keys.forEach(remove) }
    }

    // MARK: Configurations

    /// Uses the newest version that fits `local`, but none from before the one that was last in use: that would bring
    /// back old limits and tokens. If `local` has changed and conflicts with that one, the site file prevails. Writes
    /// nothing.
    package func resolve(_ local: GatewayConfiguration) -> Resolution {
        var refused: [(key: SiteVersion.Key, faults: ConfigurationErrors)] = []
        let last = applied
        let trial = trial
        for version in versions {
            let header = version.header
            let path = "site file \(header.key)"
            if let reason = trial.refusal(of: header.key) {
                let fault = Diagnostic(line: 1, column: 1, message: reason)
                refused.append((header.key, ConfigurationErrors(path: path, errors: [fault])))
                continue
            }
            do {
                return Resolution(
                    configuration: try merge(version, into: local, path: path), applied: header.key, refused: refused,
                    renewedFiles: renewedFiles(beside: local))
            } catch {
                refused.append((header.key, error))
            }
            guard last == header.key.description else { continue }
            guard let merged = try? merge(version, into: local, path: path, overrules: true) else { break }
            return Resolution(configuration: merged, applied: header.key, refused: refused)
        }
        return Resolution(configuration: local, refused: refused)
    }

    /// - Parameters:
    ///   - path: The name of the file in messages.
    ///   - named: Gets the name of each file that the text names.
    func merge(
        _ version: SiteVersion, into local: GatewayConfiguration, path: String, overrules: Bool = false,
        named: @escaping (String) -> Void = { _ in }
    ) throws(ConfigurationErrors) -> GatewayConfiguration {
        let ours = local.files + (local.site?.address?.passwordFiles.values.sorted() ?? [])
        let merged = try local.merging(SettingsFile(bytes: version.text, path: path), overrules: overrules) { name in
            named(name)
            // Libraries look for a local password in place of an empty one.
            return version.files[name].flatMap {
                (try? SavedText.firstLine($0, of: name))?.isEmpty ?? true ? nil : self.path(ofSecret: $0)
            }
        } localTwin: { name in
            version.files[name].flatMap { contents in
                ours.first { (try? File.read($0, limit: Self.fileLimit)) == contents }
            }
        }
        for login in SiteConfiguration.Login.allCases {
            let file = merged.site?.address?.passwordFiles[login]
            guard let contents = version.files.values.first(where: { self.path(ofSecret: $0) == file }) else {
                continue
            }
            do { _ = try BrokerUser.all(in: contents, of: login) } catch {
                throw ConfigurationErrors(
                    path: path, errors: [Diagnostic(line: 1, column: 1, message: error.description)])
            }
        }
        return merged
    }

    /// Checks a site file against `local`, and makes a version of it. Files that it names and lacks are those of the
    /// newest version. Writes nothing.
    ///
    /// - Parameter path: The name of the file in messages.
    package func makeVersion(
        _ header: SiteVersion.Header, text: [UInt8], files given: [String: [UInt8]], path: String,
        local: GatewayConfiguration
    ) -> (version: SiteVersion, checked: Result<GatewayConfiguration, ConfigurationErrors>) {
        var known = versions.first?.files ?? [:]
        var files = given
        for login in SiteConfiguration.Login.allCases where files[login.attachment] == nil {
            // Sensors have the passwords that are in use.
            let path = local.site?.address?.passwordFiles[login] ?? login.boardPasswordFile(in: local.folder)
            let earlier = try? File.read(path, limit: 4096)
            files[login.attachment] = known[login.attachment] ?? earlier ?? Array((generatePassword() + "\n").utf8)
        }
        known.merge(files) { $1 }
        let checked = Result { () throws(ConfigurationErrors) in
            try merge(SiteVersion(header, text: text, files: known), into: local, path: path) { files[$0] = known[$0] }
        }
        return (SiteVersion(header, text: text, files: files), checked)
    }

    /// Keeps the files of a former site out of the one that this gateway joins. The gateway must not run.
    package func moveAside() throws(SystemError) {
        files.release(Self.folder)
        files.flush()
        let folder = files.path + "/site"
        guard rename(folder, "\(folder).left-\(time(nil))") == 0 || errno == ENOENT else {
            throw SystemError("rename", folder)
        }
    }
}
