import Glibc
import KeyValue

/// A store's file that could not be used. It is kept, because a person may be able to recover data from it.
package struct QuarantinedFile: Hashable, Sendable, CustomStringConvertible {
    /// The new path of the file: `covey.db.damaged-1`.
    package let path: String
    package let reason: String

    package var description: String { "set aside as \(path): \(reason)" }

    /// Number of files that are kept. After that the newest replaces the last one, so that a disk that damages every
    /// file does not fill up, too.
    private static let limit = 8

    /// Renames the file at `path` and its journals, which SQLite would otherwise apply to the next file.
    init(movingAway path: String, because reason: String) throws(KeyValueError) {
        let number = (1...Self.limit).first { access("\(path).damaged-\($0)", F_OK) != 0 } ?? Self.limit
        let target = "\(path).damaged-\(number)"
        for suffix in ["-wal", "-journal", "-shm", ""] where rename(path + suffix, target + suffix) != 0 {
            if errno == ENOENT { continue }
            let code: KeyValueError.Code = errno == EROFS ? .readOnly : .failed
            throw KeyValueError(code, "rename \(path + suffix): \(String(cString: strerror(errno)))")
        }
        self.path = target
        self.reason = reason
    }
}
