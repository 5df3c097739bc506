import Console
import GatewaySite
import Glibc
package import Model
import Posix
import Settings
package import TOMLConfiguration

/// Writes the backup of a gateway, which may run meanwhile.
package struct BackupWriter {
    static let fileLimit = 4 << 20

    private let path: String
    private let local: GatewayConfiguration

    /// - Parameter local: The configuration at `path`, without a site file.
    package init(path: String, local: GatewayConfiguration) {
        self.path = path
        self.local = local
    }

    /// `true` if a file begins as a backup does.
    package static func isBackup(_ path: String) -> Bool {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return (try? ArchiveReader(descriptor: descriptor, name: path).next())?.path == BackupManifest.entry
    }

    /// - Parameters:
    ///   - name: That of the output, for messages.
    ///   - peers: `HOST:PORT` of the other gateways.
    package func write(to descriptor: Int32, name: String, withReadings: Bool, peers: [String], now: UnixTime)
        throws
    {
        let archive = try ArchiveWriter(descriptor: descriptor, name: name)
        let directory = local.gateway.dataDirectory
        try SiteStore.open(of: local) { store in
            guard access(directory, R_OK | X_OK) == 0, access(directory + "/site", R_OK) == 0 || errno == ENOENT else {
                throw Failure(
                    .usage, SystemError("read", directory).description + "; try it with sudo, on a gateway that has run"
                )
            }
            let ring = withReadings ? try LiveCopy(directory + "/ring") : nil
            let files = files
            let manifest = BackupManifest(
                gateway: local.gateway.name, time: now,
                files: files.map { String($0.trimmingPrefix(local.folder + "/")) },
                ringBytes: ring?.size ?? 0, address: store.resolve(local).configuration.site?.address?.host,
                peers: peers)
            try archive.add(BackupManifest.entry, manifest.encoded)
            try archive.add(BackupManifest.configurationEntry, read(path))
            for (index, file) in files.enumerated() { try archive.add("files/\(index)", read(file)) }
            for file in DataFile.folders.flatMap({ folder in
                File.names(in: "\(directory)/\(folder)").map { folder + $0 }
            }) {
                guard let kind = DataFile(path: file), withReadings || kind != .statistics, !file.hasSuffix("-wal"),
                    let copy = try LiveCopy("\(directory)/\(file)")
                else { continue }
                if file.hasSuffix(".db") {
                    try copy.addDatabase(to: archive, as: "data/" + file)
                } else {
                    try copy.add(to: archive, as: "data/" + file)
                }
            }
            // After the statistics, which then have no reading that the ring lacks.
            try ring?.addRing(to: archive)
        }
        try archive.finish()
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

    private func read(_ path: String) throws -> [UInt8] {
        let bytes: [UInt8]
        do { bytes = try File.read(path, limit: Self.fileLimit + 1) } catch {
            throw Failure(.unhealthy, error.description + "; the gateway's user must be able to read it")
        }
        guard bytes.count <= Self.fileLimit else { throw Failure(.unhealthy, "\(path) has more than 4 MiB") }
        return bytes
    }
}
