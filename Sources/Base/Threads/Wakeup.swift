import Glibc

/// Wakes a thread that waits in `poll`. May be used from any thread.
package final class Wakeup: Sendable {
    /// Readable after ``signal()``, until the next ``clear()``.
    package let descriptor: Int32
    private let writeEnd: Int32

    package init() throws(ThreadError) {
        var ends: [Int32] = [-1, -1]
        // A socket pair and not a pipe, because child programs cannot inherit it, not even for a moment.
        let kind = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        guard socketpair(AF_UNIX, Int32(kind), 0, &ends) == 0 else {
            throw ThreadError(missing: "wake-up socket", code: errno)
        }
        descriptor = ends[0]
        writeEnd = ends[1]
    }

    deinit {
        close(descriptor)
        close(writeEnd)
    }

    package func signal() {
        var byte: UInt8 = 1
        // A full socket is already readable, so the error does not matter.
        _ = write(writeEnd, &byte, 1)
    }

    /// Discards the signals so far. Only for the thread that waits.
    package func clear() {
        var bytes: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
        let size = MemoryLayout.size(ofValue: bytes)
        while read(descriptor, &bytes, size) == size {}
    }
}
