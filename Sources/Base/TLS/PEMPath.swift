import COpenSSL
import Glibc
import Synchronization

/// Paths for libraries that read PEM files on their own. Editors on Windows write a byte order mark before the first
/// line, and OpenSSL would then skip the first certificate.
package enum PEMPath {
    private struct Copy {
        let modified: Int
        let descriptor: Int32
    }

    /// By path. There is at most one for each file of the configuration that has a mark.
    private static let copies = Mutex<[String: Copy]>([:])
    private static let mark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// Returns `path`, or the path of a copy in memory without the mark.
    package static func readable(_ path: String) -> String {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { return path }
        defer { close(file) }
        var status = stat()
        var buffer = [UInt8](repeating: 0, count: 65_536)
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, read(file, &buffer, 3) == 3,
            buffer.starts(with: mark)
        else { return path }
        let modified = status.st_mtim.tv_sec &* 1_000_000_000 &+ status.st_mtim.tv_nsec
        return copies.withLock { copies in
            if let known = copies[path] {
                if known.modified == modified { return "/proc/self/fd/\(known.descriptor)" }
                close(known.descriptor)
                copies[path] = nil
            }
            let copy = covey_memory_file("pem")
            guard copy >= 0 else { return path }
            while case let count = read(file, &buffer, buffer.count), count > 0 {
                guard write(copy, buffer, count) == count else {
                    close(copy)
                    return path
                }
            }
            copies[path] = Copy(modified: modified, descriptor: copy)
            return "/proc/self/fd/\(copy)"
        }
    }
}
