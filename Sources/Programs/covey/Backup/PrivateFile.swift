import Console
import Glibc
import Model
import Posix
import Settings

/// A file that only the person who runs the command may read, also with sudo. It gets its name once it is complete.
final class PrivateFile {
    let descriptor: Int32
    private let path: String
    private let temporary: String

    init(_ path: String) throws {
        self.path = path
        var template = Array((path + ".XXXXXX").utf8CString)
        descriptor = mkstemp(&template)
        temporary = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        guard descriptor >= 0 else { throw Failure(.usage, SystemError("create", path).description) }
        guard geteuid() == 0, let user = environment("SUDO_UID").flatMap({ uid_t($0) }) else { return }
        // The file system of a USB stick may have no owners.
        _ = fchown(descriptor, user, environment("SUDO_GID").flatMap { gid_t($0) } ?? 0)
    }

    deinit {
        guard descriptor >= 0 else { return }
        close(descriptor)
        unlink(temporary)
    }

    func finish() throws -> (size: ByteCount, isPrivate: Bool) {
        var status = stat()
        guard fsync(descriptor) == 0, fstat(descriptor, &status) == 0, rename(temporary, path) == 0 else {
            throw Failure(.unhealthy, SystemError("write", path).description)
        }
        try? File.sync(Paths.folder(of: path))
        return (ByteCount(Int64(status.st_size)), status.st_mode & 0o077 == 0)
    }
}
