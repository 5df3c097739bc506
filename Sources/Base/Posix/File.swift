import Environment
import Glibc

/// The file operations that the gateway needs outside the ring. Errors name the call and the path.
package enum File {
    /// Reads at most `limit` bytes of a text file.
    package static func readText(_ path: String, limit: Int) throws(SystemError) -> String {
        String(decoding: try read(path, limit: limit), as: UTF8.self)
    }

    package static func read(_ path: String, limit: Int) throws(SystemError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: min(limit, 65536))
        while bytes.count < limit {
            let count = Glibc.read(descriptor, &buffer, min(buffer.count, limit - bytes.count))
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw SystemError("read", path) }
            if count == 0 { break }
            bytes.append(contentsOf: buffer[..<count])
        }
        return bytes
    }

    /// Replaces or creates the file at `path`. After a power cut it has either its old or its new contents. Mode 0640.
    package static func replace(_ path: String, with bytes: [UInt8]) throws(SystemError) {
        try replace([(path, bytes)], mode: 0o640)
    }

    /// Replaces several files in their order, once the new contents of all are on the disk.
    package static func replace(_ files: [(path: String, bytes: [UInt8])], mode: UInt32) throws(SystemError) {
        do throws(SystemError) {
            for (path, bytes) in files { try write(bytes, to: path + ".new", mode: mode) }
            for (path, _) in files where rename(path + ".new", path) != 0 { throw SystemError("rename", path + ".new") }
        } catch {
            for (path, _) in files { unlink(path + ".new") }
            throw error
        }
    }

    private static func write(_ bytes: [UInt8], to path: String, mode: mode_t) throws(SystemError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        defer { close(descriptor) }
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + done, bytes.count - done) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw SystemError("write", path) }
            done += count
        }
        guard fsync(descriptor) == 0 else { throw SystemError("fsync", path) }
    }

    /// Makes the contents of a file durable, or the names in a directory.
    package static func sync(_ path: String) throws(SystemError) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw SystemError("fsync", path) }
    }

    /// Not an error if there is no such file.
    package static func remove(_ path: String) throws(SystemError) {
        guard !exists(path) || unlink(path) == 0 else { throw SystemError("remove", path) }
    }

    /// Also `true` if a failing disk cannot tell.
    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 || ![ENOENT, ENOTDIR].contains(errno)
    }

    /// `true` if the owner or the mode of a file, or of a folder above it, keeps this process from reading it.
    package static func isForbidden(_ path: String) -> Bool {
        faccessat(AT_FDCWD, path, R_OK, AT_EACCESS) != 0 && errno == EACCES
    }

    /// The endings of the files that SQLite keeps beside a database.
    package static let journalSuffixes = ["-wal", "-journal", "-shm"]

    /// Renames a damaged file and its journals to `PATH.LABEL-N`, so that a person can examine them. Beyond `limit` the
    /// newest replaces the last one. Returns the new path; `nil` if there is no such file.
    @discardableResult
    package static func setAside(_ path: String, label: String = "damaged", limit: Int) throws(SystemError) -> String? {
        guard exists(path) else { return nil }
        let number = (1...limit).first { !exists("\(path).\(label)-\($0)") } ?? limit
        let target = "\(path).\(label)-\(number)"
        for suffix in journalSuffixes + [""] {
            if !exists(path + suffix) {
                try remove(target + suffix)
            } else if rename(path + suffix, target + suffix) != 0 {
                throw SystemError("rename", path + suffix)
            }
        }
        return target
    }

    /// The directory that has `path`.
    package static func parent(of path: String) -> String {
        path.utf8.lastIndex(of: UInt8(ascii: "/")).map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
    }

    /// The names in a directory, sorted; none if it cannot be read.
    package static func names(in path: String) -> [String] {
        guard let directory = opendir(path) else { return [] }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            names.append(
                withUnsafeBytes(of: entry.pointee.d_name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) })
        }
        return names.filter { $0 != "." && $0 != ".." }.sorted()
    }

    /// The path without symbolic links; the same path if the file does not exist.
    package static func resolved(_ path: String) -> String {
        guard let real = realpath(path, nil) else { return path }
        defer { free(real) }
        return String(cString: real)
    }

    /// Creates the directory and its parents, mode 0750.
    package static func makeDirectory(_ path: String) throws(SystemError) {
        var made = path.hasPrefix("/") ? "" : "."
        for part in path.split(separator: "/") {
            made += "/" + part
            if mkdir(made, 0o750) != 0, errno != EEXIST { throw SystemError("mkdir", made) }
        }
    }
}

/// A system call that failed: `open of /var/lib/covey/ring: Permission denied`.
package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    package let number: Int32
    package let description: String

    /// Reads `errno`, so it must be created right after the call.
    package init(_ call: String, _ subject: String, number: Int32 = errno) {
        self.number = number
        description = "\(call) of \(subject): \(String(cString: strerror(number)))"
    }
}

extension SystemError {
    /// `true` if the disk caused the error, and not the caller or the request. Another disk may be in its place later.
    package var isDiskError: Bool { [EROFS, ENOSPC, EDQUOT, EIO, ENOTCONN, ENODEV, ENXIO].contains(number) }
}

extension DiskError {
    init(_ error: SystemError) {
        let code: Code =
            switch error.number {
            case ENOSPC, EDQUOT: .full
            case EROFS: .readOnly
            default: .failed
            }
        self.init(code, error.description)
    }
}
