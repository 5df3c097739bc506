import Glibc

/// Prevents a second gateway from using a data directory. The kernel releases the lock when the process ends, however
/// it ends.
///
/// The file has the process id and an empty line. Releases up to 0.2 rewrite it without that line, which shows that
/// they may have changed files without changing their copies.
package final class InstanceLock: Sendable {
    private let descriptor: Int32

    /// Locks `DIRECTORY/lock`. If another process holds the lock, throws at once and names the process.
    ///
    /// A directory that is not writable is still locked if it has a lock file. If it has none, or does not exist, there
    /// is no data to protect and nothing is locked.
    package init(directory: String) throws(InstanceLockError) {
        let path = directory + "/lock"
        let isOfEarlierRelease = Self.wasTakenByEarlierRelease(directory)
        var descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o640)
        let refused = SystemError("open", path)
        if descriptor < 0, refused.isDiskError || refused.number == ENOENT {
            descriptor = open(path, O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else {
                self.descriptor = descriptor
                return
            }
        }
        self.descriptor = descriptor
        guard descriptor >= 0 else { throw .system(refused) }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            let failure = SystemError("lock", path)
            let holder = (try? File.readText(path, limit: 32)) ?? ""
            close(descriptor)
            if failure.number == EWOULDBLOCK {
                throw .held(directory: directory, process: holder.trimmingSuffix(while: \.isWhitespace))
            }
            throw .system(failure)
        }
        Self.writeProcess(to: descriptor, ending: isOfEarlierRelease ? "\n" : "\n\n")
    }

    /// `true` if an earlier release has used the directory since the last ``markAsCurrent(_:)``. A power cut soon after
    /// its start leaves the file empty.
    package static func wasTakenByEarlierRelease(_ directory: String) -> Bool {
        guard let bytes = try? File.read(directory + "/lock", limit: 32) else { return false }
        let rest = bytes.drop { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        return bytes.isEmpty || rest == [UInt8(ascii: "\n")]
    }

    /// The caller must have the lock.
    package static func markAsCurrent(_ directory: String) throws(SystemError) {
        let path = directory + "/lock"
        let descriptor = open(path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        defer { close(descriptor) }
        guard writeProcess(to: descriptor, ending: "\n\n"), fsync(descriptor) == 0 else {
            throw SystemError("write", path)
        }
    }

    /// It overwrites the file, so that neither a full disk nor a power cut empties it.
    @discardableResult
    private static func writeProcess(to descriptor: Int32, ending: String) -> Bool {
        let text = "\(getpid())" + ending
        return pwrite(descriptor, text, text.utf8.count, 0) == text.utf8.count
            && ftruncate(descriptor, text.utf8.count) == 0
    }

    deinit { if descriptor >= 0 { close(descriptor) } }
}

package enum InstanceLockError: Error, Hashable, Sendable, CustomStringConvertible {
    case held(directory: String, process: String)
    case system(SystemError)

    package var description: String {
        switch self {
        case .held(let directory, let process):
            "another gateway (process \(process)) uses \(directory): stop it, or give this one a data_dir of its own"
        case .system(let error) where error.number == EACCES:
            "\(error); give the data directory and its files to the gateway's user with sudo chown -R"
        case .system(let error): error.description
        }
    }
}

extension String {
    fileprivate func trimmingSuffix(while predicate: (Character) -> Bool) -> String {
        var copy = self
        while let last = copy.last, predicate(last) { copy.removeLast() }
        return copy
    }
}
