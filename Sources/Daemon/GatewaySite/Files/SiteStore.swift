import Glibc
import Model
package import Posix
package import Settings
package import SiteVersions
import TLS
package import TOMLConfiguration

/// The site's files in the data directory. Its calls block.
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
        package var refused: [(key: SiteVersion.Key, faults: ConfigurationFaults)] = []

        /// The faults that the gateway tolerates in the version that it uses.
        package var toleratedFaults: ConfigurationFaults? {
            applied.flatMap { ConfigurationFaults(path: "site file \($0)", notes: configuration.siteNotes) }
        }

        /// Why the newest version is not used.
        package var fault: String? {
            guard let faults = refused.first?.faults.lines else { return nil }
            return faults[0] + (faults.count > 1 ? " (and \(faults.count - 1) more faults)" : "")
        }
    }

    static let appliedFile = "applied"
    private static let fileLimit = 4 << 20

    private let folder: String

    package init(dataDirectory: String) { folder = dataDirectory + "/site" }

    /// Runs `body` for a command, with the rights of the gateway's user. That also applies to reading the files that a
    /// site file names.
    package static func open<Result>(of local: GatewayConfiguration, _ body: (SiteStore) throws -> Result) rethrows
        -> Result
    {
        try FolderOwner.act(in: local.gateway.dataDirectory) {
            try body(SiteStore(dataDirectory: local.gateway.dataDirectory))
        }
    }

    /// ``resolve(_:)`` for a command.
    package static func resolution(of local: GatewayConfiguration) -> Resolution {
        open(of: local) { $0.resolve(local) }
    }

    // MARK: Versions

    /// The newest first. Damaged ones are left out, so that peers send them again.
    package var headers: [SiteVersion.Header] {
        File.names(in: folder + "/versions").compactMap { name in
            let version = try? SiteVersion(encoded: File.read("\(folder)/versions/\(name)", limit: Self.fileLimit))
            return version.flatMap { Self.name(of: $0.header.key) == name ? $0.header : nil }
        }.sorted { $0.key > $1.key }
    }

    package func version(_ key: SiteVersion.Key) -> SiteVersion? {
        try? SiteVersion(encoded: File.read(path(of: key), limit: Self.fileLimit))
    }

    /// The secrets come first, so that a version never lacks them after a power cut.
    package func write(_ version: SiteVersion) throws(SystemError) {
        try writeSecrets(of: version)
        try write(version.encoded, to: "versions/" + Self.name(of: version.header.key))
    }

    /// Also repairs those that are damaged.
    package func writeSecrets(of version: SiteVersion) throws(SystemError) {
        for contents in version.files.values
        where (try? File.read(path(ofSecret: contents), limit: Self.fileLimit)) != contents {
            try write(contents, to: "secrets/" + sha256(contents).hexText)
        }
    }

    /// Removes a version, and the secrets that no other has.
    func remove(_ key: SiteVersion.Key) {
        unlink(path(of: key))
        let needed = Set(headers.compactMap { version($0.key) }.flatMap(\.files.values).map { sha256($0).hexText })
        for name in File.names(in: folder + "/secrets") where !needed.contains(name) {
            unlink("\(folder)/secrets/\(name)")
        }
    }

    private static func name(of key: SiteVersion.Key) -> String { "\(key.number)-\(String(key.id, radix: 16))" }

    private func path(of key: SiteVersion.Key) -> String { "\(folder)/versions/\(Self.name(of: key))" }

    private func path(ofSecret contents: [UInt8]) -> String { "\(folder)/secrets/\(sha256(contents).hexText)" }

    // MARK: Trial

    var trial: VersionTrial { read("trial").flatMap { try? VersionTrial(encoded: $0) } ?? VersionTrial() }

    package func write(_ trial: VersionTrial) throws(SystemError) { try write(trial.encoded, to: "trial") }

    /// Tells the trial that the last run has crashed. Call it before any version is read. A card that cannot be written
    /// leaves the newest version in use.
    package func recordCrash() {
        var trial = trial
        let before = trial
        let directive = trial.crashed()
        if trial != before { try? write(trial) }
        if case .withdraw(let keys) = directive { keys.forEach(remove) }
    }

    // MARK: Configurations

    /// Uses the newest version that fits `local`, but none from before the one that was last in use: that would bring
    /// back old limits and tokens. If `local` has changed and conflicts with that one, the site file prevails. Writes
    /// nothing.
    package func resolve(_ local: GatewayConfiguration) -> Resolution {
        var refused: [(key: SiteVersion.Key, faults: ConfigurationFaults)] = []
        let last = read(Self.appliedFile).map { String(decoding: $0, as: UTF8.self) }
        let trial = trial
        for header in headers {
            guard let version = version(header.key) else { continue }
            let path = "site file \(header.key)"
            if let reason = trial.refusal(of: header.key) {
                let fault = Fault(line: 1, column: 1, message: reason)
                refused.append((header.key, ConfigurationFaults(path: path, faults: [fault])))
                continue
            }
            do {
                return Resolution(
                    configuration: try merge(version, into: local, path: path), applied: header.key, refused: refused)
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
    ) throws(ConfigurationFaults) -> GatewayConfiguration {
        let ours = local.files + (local.site?.address?.passwordFiles.values.sorted() ?? [])
        let merged = try local.merging(SettingsFile(bytes: version.text, path: path), overrules: overrules) { name in
            named(name)
            // Libraries look for a local password in place of an empty one.
            return version.files[name].flatMap {
                SavedText.firstLine($0)?.isEmpty ?? true ? nil : self.path(ofSecret: $0)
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
                throw ConfigurationFaults(path: path, faults: [Fault(line: 1, column: 1, message: error.description)])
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
    ) -> (version: SiteVersion, checked: Result<GatewayConfiguration, ConfigurationFaults>) {
        var known = headers.lazy.compactMap { version($0.key) }.first?.files ?? [:]
        var files = given
        for login in SiteConfiguration.Login.allCases where files[login.attachment] == nil {
            // Sensors have the passwords that are in use.
            let path = local.site?.address?.passwordFiles[login] ?? login.boardPasswordFile(in: local.folder)
            let earlier = try? File.read(path, limit: 4096)
            files[login.attachment] = known[login.attachment] ?? earlier ?? Array((generatePassword() + "\n").utf8)
        }
        known.merge(files) { $1 }
        let checked = Result { () throws(ConfigurationFaults) in
            try merge(SiteVersion(header, text: text, files: known), into: local, path: path) { files[$0] = known[$0] }
        }
        return (SiteVersion(header, text: text, files: files), checked)
    }

    /// Keeps the files of a former site out of the one that this gateway joins. The gateway must not run.
    package func moveAside() throws(SystemError) {
        guard rename(folder, "\(folder).left-\(time(nil))") == 0 || errno == ENOENT else {
            throw SystemError("rename", folder)
        }
    }

    // MARK: Other files

    /// `nil` if it is missing.
    package func read(_ name: String) -> [UInt8]? { try? File.read("\(folder)/\(name)", limit: Self.fileLimit) }

    /// Returns when it is durable. Only the gateway's user may enter the folder.
    package func write(_ bytes: [UInt8], to name: String) throws(SystemError) {
        let path = "\(folder)/\(name)"
        let parent = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
        guard mkdir(folder, 0o700) == 0 || errno == EEXIST else { throw SystemError("mkdir", folder) }
        try File.makeDirectory(parent)
        try File.replace(path, with: bytes)
        try File.syncDirectory(parent)
    }
}
