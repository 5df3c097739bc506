import Console
import Decoders
import Devices
import Glibc
import Posix
import TOMLConfiguration

/// The configuration file that `covey init` writes.
package struct SetupFile {
    package let path: String

    package init(path: String) {
        self.path = path
    }

    private var exists: Bool { access(path, F_OK) == 0 }

    private var folder: String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// - Parameter advice: For a user who lacks the right.
    package func checkWritable(advice: String = "try it with sudo") throws {
        guard access(folder, W_OK) != 0 else { return }
        let code = errno
        throw Failure(.usage, "\(folder): \(String(cString: strerror(code)))" + (code == EACCES ? "; " + advice : ""))
    }

    /// Throws if the file cannot be written, or holds settings that would be lost.
    package func checkReplaceable(force: Bool) throws {
        try checkWritable(advice: "try it with sudo, or write elsewhere with --output FILE")
        guard !force, hasSettings else { return }
        throw Failure(
            .usage,
            "\(path) exists and is not changed; --force replaces it, --output FILE writes another file")
    }

    /// `true` if the file has settings that a person has made.
    var hasSettings: Bool { exists && !isAsInstalled }

    /// The settings of the installed file.
    var installed: GatewayConfiguration? {
        var installed = SetupPlan()
        installed.brokers = [
            SetupPlan.Broker(
                name: "local", url: "mqtt://127.0.0.1:1883",
                devices: [ProposedDevice(id: "{device}", topics: ["tele/{device}/SENSOR"], decoder: .tasmota)])
        ]
        return try? GatewayConfiguration.load(text: installed.text, path: path).get()
    }

    /// `true` if the file has only those, so that nothing is lost with it.
    private var isAsInstalled: Bool {
        guard case .success(var present) = GatewayConfiguration.load(path: path), var expected = installed else {
            return false
        }
        present.notes = []
        expected.notes = []
        return present == expected
    }

    /// Replaces the file. After a power cut it has its old or its new contents. The old ones stay in `FILE.old`, and
    /// earlier ones in `FILE.old.1` and so on. A symbolic link stays, and its target is replaced.
    ///
    /// - Returns: The path of the old contents; `nil` if there were none.
    package func write(_ text: String) throws -> String? {
        var link = stat()
        if lstat(path, &link) == 0, link.st_mode & S_IFMT == S_IFLNK {
            guard exists else {
                throw Failure(.usage, "\(path) is a link to a missing file; create that, or remove the link")
            }
            return try SetupFile(path: File.resolved(path)).write(text)
        }
        let new = path + ".new"
        unlink(new)
        let descriptor = open(new, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw failed(new) }
        defer { close(descriptor) }
        // Users of the old file can read the new one. The service reads files of /etc/covey through the folder's group.
        var status = stat()
        if stat(exists ? path : folder, &status) == 0 {
            let owner = exists ? status.st_uid : 0
            guard geteuid() != 0 || fchown(descriptor, owner, status.st_gid) == 0,
                fchmod(descriptor, exists ? status.st_mode & 0o777 : 0o640) == 0
            else { throw failed(new) }
        }
        var old: String?
        if exists {
            let copy = path + ".old"
            let numbered = (1...99).map { "\(copy).\($0)" }
            if let free = numbered.first(where: { access($0, F_OK) != 0 }) { rename(copy, free) }
            unlink(copy)
            guard Glibc.link(path, copy) == 0 else { throw failed(copy) }
            old = copy
        }
        do { try File.replace(path, with: Array(text.utf8)) } catch { throw Failure(.unhealthy, error.description) }
        return old
    }

    /// Writes a key. The service may read it if root writes it to a folder of the service's group, and otherwise only
    /// its owner.
    package func write(secret: String) throws { try write(secret: Array(secret.utf8)) }

    package func write(secret: [UInt8]) throws {
        let mask = umask(0o077)
        defer { umask(mask) }
        unlink(path + ".new")
        do { try File.replace(path, with: secret) } catch { throw Failure(.unhealthy, error.description) }
        var status = stat()
        guard geteuid() == 0, stat(folder, &status) == 0, status.st_uid == 0, status.st_gid != 0 else { return }
        guard chown(path, 0, status.st_gid) == 0, chmod(path, 0o640) == 0 else { throw failed(path) }
    }

    private func failed(_ what: String) -> Failure {
        Failure(.unhealthy, "\(what): \(String(cString: strerror(errno)))")
    }
}
