package import Environment
import Glibc
import Synchronization

/// A preallocated file as a ``Disk``: `pread`, `pwrite`, `fdatasync`. Calls block, so the owner must make them on a
/// thread of their own.
package final class FileDisk: Disk {
    package let path: String
    package let size: Int
    /// Set if an overlay keeps all writes in memory.
    package let overlay: OverlaidFile?
    /// Always an open file. ``reopen(where:)`` replaces the file behind the descriptor, so that a call on another
    /// thread uses either the old or the new one.
    private let descriptor: Int32
    private let closed: Mutex<DiskError?>

    /// Opens the file at `path`, or creates it with `size` bytes. The space of a new file is reserved, so that a full
    /// file system is noticed now and not later. An existing file keeps its size.
    package init(path: String, size wanted: Int, readOnly: Bool = false) throws(SystemError) {
        self.path = path
        closed = Mutex(nil)
        overlay = OverlaidFile(path)
        if !readOnly { overlay?.markIfMissing() }
        let flags = (readOnly ? O_RDONLY : O_RDWR | O_CREAT) | O_CLOEXEC
        descriptor = open(path, flags, 0o640)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        do {
            size = try Self.reserve(descriptor, path: path, wanted: wanted, readOnly: readOnly)
        } catch {
            close(descriptor)
            throw error
        }
    }

    /// Extends the file at `path` to `size` bytes. If there is no space, the file stays as it was.
    package static func grow(_ path: String, to size: Int) throws(SystemError) {
        let descriptor = open(path, O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw SystemError("stat", path) }
        let failure = posix_fallocate(descriptor, status.st_size, off_t(size) - status.st_size)
        guard failure == 0 else {
            ftruncate(descriptor, status.st_size)
            throw SystemError("reserving \(size >> 20) MiB", path, number: failure)
        }
        guard fsync(descriptor) == 0 else { throw SystemError("fsync", path) }
    }

    /// Creates a disk that refuses writes with `reason` until ``reopen(where:)`` can open or create the file. Until
    /// then, reads use the file at `path`. If there is none, or if it `isUnusable`, they return zeros for `size` bytes.
    package init(
        path: String, size wanted: Int, failingWith reason: String, isUnusable: Bool = false
    ) throws(SystemError) {
        self.path = path
        closed = Mutex(DiskError(.readOnly, reason))
        overlay = OverlaidFile(path)
        var status = stat()
        let file = isUnusable ? -1 : open(path, O_RDONLY | O_CLOEXEC)
        if file >= 0, fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size > 0 {
            descriptor = file
            size = Int(status.st_size)
            return
        }
        if file >= 0 { close(file) }
        descriptor = open("/dev/zero", O_RDONLY | O_CLOEXEC)
        size = wanted
        guard descriptor >= 0 else { throw SystemError("open", "/dev/zero") }
    }

    /// `true` if a file is open, and not `/dev/zero` in its place.
    package var isOpen: Bool {
        var open = stat()
        return fstat(descriptor, &open) == 0 && open.st_mode & S_IFMT == S_IFREG
    }

    /// A temporary disk, with which ``reopen(where:)`` checks a file before it uses it.
    private init(checking descriptor: Int32, at path: String, size: Int) {
        self.path = path
        self.size = size
        self.descriptor = descriptor
        overlay = nil
        closed = Mutex(nil)
    }

    deinit { close(descriptor) }

    package func reopen(where isOurs: (any Disk) -> Bool) throws(DiskError) {
        if let reason = closed.withLock({ $0 }), overlay?.isInLowerLayer == true { throw reason }
        overlay?.markIfMissing()
        let isClosed = closed.withLock { $0 != nil }
        let found = open(path, O_RDWR | O_CLOEXEC | (isClosed ? O_CREAT : 0), 0o640)
        // If there is no file, the one that is open may become usable again.
        guard found >= 0 else {
            if isClosed { throw DiskError(SystemError("open", path)) }
            return
        }
        if !isClosed, isSame(found, descriptor) {
            close(found)
            return
        }
        let length: Int
        do {
            length = try Self.reserve(found, path: path, wanted: size, readOnly: false)
        } catch {
            close(found)
            throw DiskError(error)
        }
        let candidate = FileDisk(checking: found, at: path, size: length)
        guard length == size, isOurs(candidate) else {
            if isClosed { throw DiskError(.readOnly, "\(path) is another ring now: restart covey to use that one") }
            return
        }
        guard dup2(found, descriptor) >= 0 else { throw DiskError(SystemError("open", path)) }
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        closed.withLock { $0 = nil }
    }

    private func isSame(_ one: Int32, _ other: Int32) -> Bool {
        var first = stat()
        var second = stat()
        return fstat(one, &first) == 0 && fstat(other, &second) == 0 && first.st_dev == second.st_dev
            && first.st_ino == second.st_ino
    }

    private static func reserve(
        _ descriptor: Int32, path: String, wanted: Int, readOnly: Bool
    ) throws(SystemError) -> Int {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw SystemError("stat", path) }
        if status.st_size > 0 || readOnly { return Int(status.st_size) }
        let failure = posix_fallocate(descriptor, 0, off_t(wanted))
        guard failure == 0 else {
            // The next start would read an empty file as a ring.
            unlink(path)
            throw SystemError("reserving \(wanted >> 20) MiB", path, number: failure)
        }
        // The file system commits its journal with the first write to each page, which costs six times the page. The
        // ring fills its later segments ahead of their use, but needs the first at once.
        let zeros = [UInt8](repeating: 0, count: 64 << 10)
        for position in stride(from: 0, through: min(wanted, 4 << 20) - zeros.count, by: zeros.count) {
            _ = pwrite(descriptor, zeros, zeros.count, position)
        }
        guard fsync(descriptor) == 0 else { throw SystemError("fsync", path) }
        return wanted
    }

    package func read(at position: Int, count: Int) throws(DiskError) -> [UInt8] {
        try check(position, count)
        var done = 0
        var failure: DiskError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            while done < count {
                let got = pread(descriptor, buffer.baseAddress! + done, count - done, off_t(position + done))
                if got < 0, errno == EINTR { continue }
                if got <= 0 {
                    failure =
                        got < 0
                        ? DiskError(SystemError("pread", path))
                        : DiskError(.outOfRange, "\(path): shorter than \(size)")
                    break
                }
                done += got
            }
            initialized = done
        }
        if let failure { throw failure }
        return bytes
    }

    package func write(_ bytes: [UInt8], at position: Int) throws(DiskError) {
        try check(position, bytes.count)
        if let reason = closed.withLock({ $0 }) { throw reason }
        var done = 0
        while done < bytes.count {
            let put = bytes.withUnsafeBytes {
                pwrite(descriptor, $0.baseAddress! + done, bytes.count - done, off_t(position + done))
            }
            if put < 0, errno == EINTR { continue }
            guard put > 0 else { throw DiskError(SystemError("pwrite", path)) }
            done += put
        }
    }

    package func sync() throws(DiskError) {
        if let reason = closed.withLock({ $0 }) { throw reason }
        guard fdatasync(descriptor) == 0 else { throw DiskError(SystemError("fdatasync", path)) }
    }

    package func dropCache() { posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) }

    private func check(_ position: Int, _ count: Int) throws(DiskError) {
        guard position >= 0, count >= 0, position + count <= size else {
            throw DiskError(.outOfRange, "\(path): \(position)+\(count) is beyond \(size)")
        }
    }
}
