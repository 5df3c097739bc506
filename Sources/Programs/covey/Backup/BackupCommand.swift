import APIClient
import APIDocuments
import ArgumentParser
import Backup
import Commissioning
import Console
import Gateway
import Glibc
import Model
import Posix
import SavedFiles
import Settings
import TOMLConfiguration

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Back up this gateway and its site to one file.",
        discussion: """
            The backup contains the configuration, the site files, all passwords and keys, shared state and the \
            readings. The gateway keeps running. covey restore --from FILE reads it. If the card is damaged, the \
            command saves what it can, names the rest, and exits with 1.
            """)

    @Argument(help: "The file to write, which may be an earlier backup; - for standard output.", completion: .file())
    var file: String?

    @Flag(help: "Leave out the readings and their statistics.")
    var noReadings = false

    @Flag(help: "Write to `backup_dir` and keep the last few, as covey-backup.timer does.")
    var nightly: Bool = false

    @Option(help: "The gateway's configuration.", completion: .file(extensions: ["toml"]))
    var config = ServiceCommand.configuration

    func validate() throws {
        guard nightly == (file == nil) else { throw ValidationError("name the file to write, or use --nightly") }
    }

    func run() throws {
        let (local, source) = try configurationToSave()
        guard let file else { return try runNightly(local, source: source) }
        try reportDamage(in: try save(local, source: source, to: file, withReadings: !noReadings))
    }

    /// Leaves the reason of a failure for the gateway, which reports it.
    private func runNightly(_ local: GatewayConfiguration, source: String) throws {
        let directory = local.gateway.dataDirectory
        let report = "\(directory)/\(DataFile.backupFailure.pattern)"
        let manifest: BackupManifest
        do {
            let folder = try BackupFolder(local.gateway.backupDirectory, of: local.gateway)
            manifest = try save(
                local, source: source, to: folder.file, withReadings: folder.takesReadings && !noReadings)
        } catch {
            let reason = (error as? Failure)?.message ?? "\(error)"
            FolderOwner.act(in: directory) { try? File.replace(report, with: Array(reason.utf8)) }
            throw Failure(.unhealthy, reason)
        }
        FolderOwner.act(in: directory) { _ = unlink(report) }
        try reportDamage(in: manifest)
    }

    private func save(_ local: GatewayConfiguration, source: String, to file: String, withReadings: Bool) throws
        -> BackupManifest
    {
        let peers = (try? DaemonClient(path: local.api.socket).peers())?.map(\.address)
        let conditions = (try? DaemonClient(path: local.api.socket).status())?.conditions ?? []
        Progress.begin("checking the files")
        defer { Progress.end() }
        func write(to descriptor: Int32, name: String) throws -> BackupManifest {
            let writer = BackupWriter(path: source, local: local, conditions: conditions)
            let manifest = try writer.write(
                to: descriptor, name: name, withReadings: withReadings, peers: peers ?? [],
                now: SystemClock(trust: .always).timestamp.wall)
            for (path, reason) in writer.omittedFiles { printMessage("the backup lacks \(path): \(reason)") }
            return manifest
        }
        guard file != "-" else {
            guard isatty(STDOUT_FILENO) == 0 else {
                throw Failure(.usage, "a backup is binary, and cannot go to a terminal: add >FILE")
            }
            let manifest = try write(to: STDOUT_FILENO, name: "standard output")
            printMessage("the backup has passwords and keys: keep it private")
            return manifest
        }
        let earlier = BackupContents(path: file)
        guard access(file, F_OK) != 0 || earlier != nil else {
            throw Failure(.usage, "\(file) exists and is not a backup, so it is not replaced")
        }
        let output = try PrivateFile(file)
        let manifest = try write(to: output.descriptor, name: file)
        if let earlier {
            guard let new = BackupContents(descriptor: output.descriptor, name: file) else {
                throw Failure(.unhealthy, "the new backup cannot be read back, so \(file) is not replaced")
            }
            if nightly || new.lacksContents(of: earlier) { try keep(earlier.manifest, of: file) }
        }
        let (size, isPrivate) = try output.finish()
        Progress.end()
        try SetupReport().say(
            "wrote \(file) (\(size), \(withReadings ? "with" : "without") readings). It has passwords and keys, "
                + (isPrivate ? "so only its owner may read it" : "and this file system lets others read it")
                + ". Keep it away from this board")
        return manifest
    }

    /// Returns the configuration, and the path of the file that has its text.
    private func configurationToSave() throws -> (GatewayConfiguration, String) {
        switch ConfigurationLoader(path: config).load(files: .note) {
        case .valid(let configuration): return (configuration, config)
        case .damaged(_, let copy):
            printMessage("\(config) is damaged, so the backup has its last valid copy, \(copy.path)")
            return (copy.configuration, copy.path)
        case .invalid:
            throw Failure(.usage, "\(config) cannot be used: run this with sudo, or see covey check \(config)")
        }
    }

    /// Renames the backup that would be replaced.
    private func keep(_ earlier: BackupManifest, of file: String) throws {
        let backups = KeptBackups(of: file)
        let kept = try backups.add(earlier)
        if !nightly { printMessage("the new backup lacks data of the earlier one, which is therefore kept as \(kept)") }
        guard let deleted = try backups.deleteSurplus(after: kept) else { return }
        printMessage("deleted \(deleted), as only \(KeptBackups.limit) earlier backups are kept")
    }

    private func reportDamage(in manifest: BackupManifest) throws {
        for damage in manifest.damage { printMessage(damage.text) }
        guard manifest.damage.isEmpty else {
            throw Failure(.unhealthy, "the backup is incomplete, but can be restored; replace this card")
        }
    }
}
