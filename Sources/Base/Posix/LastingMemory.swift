import Glibc

/// Memory that outlasts the process: a file in a folder in RAM, mapped. A write costs no system call.
package final class LastingMemory: @unchecked Sendable {
    /// Its users must not touch the same bytes at the same time.
    package let bytes: UnsafeMutableRawBufferPointer

    /// Keeps what the file has. Returns `nil` if that fails, or if the folder is not in RAM: writes would wear a card,
    /// and a failing card would end the process.
    package init?(path: String, size: Int) {
        guard let slash = path.lastIndex(of: "/"), VolatileStorage.holds(String(path[...slash])) else { return nil }
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var status = stat()
        // A write to a page that a full file system cannot provide would end the process, too.
        guard fstat(descriptor, &status) == 0, status.st_uid == geteuid(), posix_fallocate(descriptor, 0, size) == 0,
            let start = mmap(nil, size, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0), start != MAP_FAILED
        else { return nil }
        bytes = UnsafeMutableRawBufferPointer(start: start, count: size)
    }

    deinit { munmap(bytes.baseAddress, bytes.count) }
}
