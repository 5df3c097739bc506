import Glibc

/// Identifies an open file without its name. systemd passes these two numbers in `JOURNAL_STREAM`.
package struct OpenFile: Hashable, Sendable {
    package let device: UInt64
    package let inode: UInt64

    /// Returns `nil` if `descriptor` is not open.
    package init?(_ descriptor: Int32) {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return nil }
        device = UInt64(status.st_dev)
        inode = UInt64(status.st_ino)
    }
}
