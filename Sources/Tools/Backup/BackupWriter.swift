import Console
import Gateway
import Glibc
import LogFormat
package import Model
import Posix
import RingLog
import RingTools
import Rules
import SavedFiles
import Settings
package import TOMLConfiguration

/// Writes the backup of a gateway, which may run meanwhile.
package struct BackupWriter {
    static let fileLimit = 4 << 20

    private let path: String
    private let local: GatewayConfiguration
    private let conditions: [Condition]

    /// - Parameters:
    ///   - path: That of the configuration, or of its last valid copy.
    ///   - local: The configuration, without a site file.
    ///   - conditions: Those of the gateway, if it runs.
    package init(path: String, local: GatewayConfiguration, conditions: [Condition]) {
        self.path = path
        self.local = local
        self.conditions = conditions
    }

    /// Saves what can be read. The result names the rest.
    ///
    /// - Parameters:
    ///   - name: That of the output, for messages.
    ///   - peers: `HOST:PORT` of the other gateways.
    package func write(to descriptor: Int32, name: String, withReadings: Bool, peers: [String], now: UnixTime)
        throws -> BackupManifest
    {
        let archive = try ArchiveWriter(descriptor: descriptor, name: name)
        let directory = local.gateway.dataDirectory
        let manifest = try SiteStore.open(of: local) { store in
            guard access(directory, R_OK | X_OK) == 0, access(directory + "/site", R_OK) == 0 || errno == ENOENT else {
                throw Failure(
                    .usage, SystemError("read", directory).description + "; try it with sudo, on a gateway that has run"
                )
            }
            func isWanted(_ kind: DataFile) -> Bool {
                kind.backup == .withReadings ? withReadings : kind.backup != .never
            }
            var manifest = BackupManifest(
                gateway: local.gateway.name, time: now, address: store.resolve(local).configuration.site?.address?.host,
                peers: peers)
            manifest.node = (try? StoppedRing(RingFile(directory: directory)))?.node
            manifest.losses = store.files.losses.filter { DataFile(path: $0.file).map(isWanted) ?? false }.map {
                "\($0.file) \($0.time.rawValue)"
            }
            manifest.damage = unsavedData(withReadings: withReadings)
            manifest.rules = store.files.restorableRules
            let named = try readNamedFiles(for: &manifest)
            let data = store.files.inspect(where: isWanted)
            for file in data {
                guard case .lost(let text) = file.verdict else { continue }
                let path = directory + "/" + file.name
                if access(path, R_OK) != 0, errno == EACCES { throw Self.refusal(SystemError("read", path)) }
                manifest.damage.append(.init(file: file.name, text: text))
            }
            let ring = withReadings ? try examineRing(hasRun: !data.isEmpty, for: &manifest) : nil
            Progress.begin("writing the backup")
            try archive.add(BackupManifest.entry, manifest.encoded)
            try archive.add(BackupManifest.configurationEntry, read(path))
            for (index, bytes) in named.enumerated() { try archive.add("files/\(index)", bytes) }
            for file in data {
                switch file.source {
                case .none: break
                case .bytes(let bytes): try archive.add("data/" + file.name, bytes)
                case .database(let path):
                    let copy = try LiveCopy(path)
                    try copy?.addDatabase(to: archive, as: "data/" + file.name)
                    manifest.noteUnreadableParts(of: copy, file: file.name)
                }
            }
            // After the statistics, which then have no reading that the ring lacks.
            try ring?.addRing(to: archive)
            if let ring { manifest.noteUnreadableParts(of: ring, file: DataFile.ring.pattern) }
            return manifest
        }
        try archive.finish()
        return manifest
    }

    /// What the gateway has only in its memory, where a backup cannot read it.
    private func unsavedData(withReadings: Bool) -> [BackupManifest.Damage] {
        let kinds: [ConditionKind] = withReadings ? [.saveFailing, .diskNotWritable, .diskHung] : [.saveFailing]
        return conditions.filter { $0.peer == nil && kinds.map(\.code).contains($0.code) }.map {
            .init(file: $0.code, text: "the backup lacks what the gateway has only in its memory: \($0.text)")
        }
    }

    private func readNamedFiles(for manifest: inout BackupManifest) throws -> [[UInt8]] {
        var contents: [[UInt8]] = []
        for file in files {
            do {
                contents.append(try read(file))
                manifest.files.append(String(file.trimmingPrefix(local.folder + "/")))
            } catch let error as SystemError {
                manifest.damage.append(.init(file: file, text: error.description))
            }
        }
        return contents
    }

    /// Returns `nil` if there is no ring to copy.
    private func examineRing(hasRun: Bool, for manifest: inout BackupManifest) throws -> LiveCopy? {
        let name = DataFile.ring.pattern
        let file = RingFile(directory: local.gateway.dataDirectory)
        guard let copy = try LiveCopy(file.path), copy.size > 0 else {
            if hasRun {
                manifest.damage.append(.init(file: name, text: "\(name) is missing or empty: there are no readings"))
            }
            return nil
        }
        // A ring that was cut off may end within a segment.
        let segment = Geometry.standard.segmentBytes
        manifest.ringBytes = (copy.size + segment - 1) / segment * segment
        do {
            let ring = try StoppedRing(file)
            let findings = try ring.verify(isInUse: file.isInUse) { _ in }
            let lost = findings.lostReadings(ring.ring.inventory)
            if findings.isDamaged {
                let places = "\(findings.places) place\(findings.places == 1 ? "" : "s")"
                manifest.damage.append(
                    .init(file: name, text: "\(name) is damaged in \(places): \(lost) readings are lost"))
            } else if lost > 0 {
                manifest.losses.append(name)
            }
        } catch let failure as Failure {
            manifest.damage.append(.init(file: name, text: failure.message))
        }
        return copy
    }

    /// The files that the configuration names, and the passwords of the broker.
    private var files: [String] {
        let passwords = SiteConfiguration.Login.allCases.flatMap {
            [$0.boardPasswordFile(in: local.folder), local.site?.address?.passwordFiles[$0]].compactMap(\.self)
        }
        let named = local.files + local.paths(of: .input).filter { Self.obstacle(toSaving: $0) == nil }
        return Set(named + passwords).filter { access($0, F_OK) == 0 || errno != ENOENT }.sorted()
    }

    /// The files that the configuration depends on and that the backup lacks, each with the reason.
    package var omittedFiles: [(path: String, reason: String)] {
        // Arguments of programs are also ports, folders and other words that begin with a slash.
        let external = local.paths(of: .external).filter { !$0.hasPrefix("/") || Self.size(ofFile: $0) != nil }
        var omitted = external.map { (path: $0, reason: "install or copy it yourself after a restore") }
        SiteStore.open(of: local) { _ in
            for path in local.paths(of: .input) + local.files.filter({ access($0, F_OK) != 0 && errno == ENOENT }) {
                if let reason = Self.obstacle(toSaving: path) { omitted.append((path, reason)) }
            }
        }
        return omitted
    }

    /// Why a file cannot be saved; `nil` if it can. The file of an adapter must not prevent the backup of all others.
    private static func obstacle(toSaving path: String) -> String? {
        if access(path, F_OK) != 0, errno == ENOENT { return "it does not exist" }
        guard let size = size(ofFile: path), Paths.readability(of: path) == nil else {
            return "it is not a file that the gateway's user can read"
        }
        return size > fileLimit ? "it has more than 4 MiB" : nil
    }

    /// `nil` for anything but a regular file.
    private static func size(ofFile path: String) -> Int? {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? Int(status.st_size) : nil
    }

    /// Throws a `SystemError` for a fault of the disk, and a `Failure` for one that the person must mend.
    private func read(_ path: String) throws -> [UInt8] {
        let bytes: [UInt8]
        do { bytes = try File.read(path, limit: Self.fileLimit + 1) } catch {
            guard !error.isDiskError else { throw error }
            throw Self.refusal(error)
        }
        guard bytes.count <= Self.fileLimit else { throw Failure(.unhealthy, "\(path) has more than 4 MiB") }
        return bytes
    }

    private static func refusal(_ error: SystemError) -> Failure {
        Failure(.unhealthy, error.description + "; the gateway's user must be able to read it")
    }
}

extension DataDirectory {
    /// It must fit a manifest as hexadecimal text. The history has a limit far below that.
    private static let rulesLimit: Int = 400 << 10

    /// The alarm history, and what holds relays off; `nil` if there is none.
    var restorableRules: [UInt8]? {
        guard case .bytes(let saved) = inspect(where: { $0 == .rules }).first?.source else { return nil }
        return RuleEngine.restorablePart(of: saved, run: .random(in: .min ... .max)).flatMap {
            $0.count <= Self.rulesLimit ? $0 : nil
        }
    }
}

extension BackupManifest {
    /// A place may fail after it has passed its check. The archive's own manifest is written by then, and lacks it.
    fileprivate mutating func noteUnreadableParts(of copy: LiveCopy?, file: String) {
        guard copy?.unreadable.isEmpty != true, !damage.contains(where: { $0.file == file }) else { return }
        damage.append(Damage(file: file, text: "\(file) could not be read completely"))
    }
}
