import APIDocuments
import ArgumentParser
import Backup
import Commissioning
import Console
import ControlClient
import Glibc
import Model
import Posix
import Settings
import TOMLConfiguration

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Write one file from which this gateway and its site can be rebuilt.",
        discussion: """
            It has the configuration, the site files, all passwords and keys, shared state and the readings. The gateway \
            goes on running. covey restore --from FILE reads it.
            """)

    @Argument(help: "The file to write, which may be an earlier backup; - for standard output.", completion: .file())
    var file: String

    @Flag(help: "Leave out the readings and their statistics.")
    var noReadings = false

    @Option(help: "The gateway's configuration.", completion: .file(extensions: ["toml"]))
    var config = ServiceCommand.configuration

    func run() throws {
        guard case .success(let local) = GatewayConfiguration.load(path: config, files: .note) else {
            throw Failure(.usage, "\(config) cannot be used: run this with sudo, or see covey check \(config)")
        }
        let peers = (try? DaemonClient(path: local.api.socket).peers())?.map(\.address)
        Progress.begin("writing the backup")
        defer { Progress.end() }
        func write(to descriptor: Int32, name: String) throws {
            let writer = BackupWriter(path: config, local: local)
            try writer.write(
                to: descriptor, name: name, withReadings: !noReadings, peers: peers ?? [],
                now: SystemClock(trust: .always).stamp.wall)
            for (path, reason) in writer.omittedFiles { printMessage("the backup lacks \(path): \(reason)") }
        }
        guard file != "-" else {
            guard isatty(STDOUT_FILENO) == 0 else {
                throw Failure(.usage, "a backup is binary, and cannot go to a terminal: add >FILE")
            }
            try write(to: STDOUT_FILENO, name: "standard output")
            return printMessage("the backup has passwords and keys: keep it private")
        }
        guard access(file, F_OK) != 0 || BackupWriter.isBackup(file) else {
            throw Failure(.usage, "\(file) exists and is not a backup, so it is not replaced")
        }
        let output = try PrivateFile(file)
        try write(to: output.descriptor, name: file)
        let (size, isPrivate) = try output.finish()
        Progress.end()
        try SetupReport().say(
            "wrote \(file) (\(size), \(noReadings ? "without" : "with") readings). It has passwords and keys, "
                + (isPrivate ? "so only its owner may read it" : "and this file system lets others read it")
                + ". Keep it away from this board")
    }
}
