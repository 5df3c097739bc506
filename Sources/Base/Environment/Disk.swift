/// A file of fixed size with random access: the ring's only interface to storage.
package protocol Disk: Sendable {
    /// Size in bytes; constant while the file is open.
    var size: Int { get }
    /// Reads exactly `count` bytes.
    func read(at position: Int, count: Int) throws(DiskError) -> [UInt8]
    /// Writes all of `bytes`. They are durable only after ``sync()`` has returned.
    func write(_ bytes: [UInt8], at position: Int) throws(DiskError)
    /// Makes all completed writes durable (`fdatasync`). If it throws, everything written since the last successful
    /// sync must be treated as not durable, even if a later sync succeeds.
    func sync() throws(DiskError)
    /// Drops clean pages from the page cache, so that later reads return what is on the medium: after a failed sync the
    /// cache may still show data that was never written. Data that waits to be written stays cached and readable. Best
    /// effort; never fails.
    func dropCache()
    /// Called before a write while writes fail. If the open file is no longer at its path, for example after a card was
    /// pulled and inserted again, continues with the file at that path, provided that it has the same size and `isOurs`
    /// returns `true` for it. Does nothing if the open file is still in place.
    func reopen(where isOurs: (any Disk) -> Bool) throws(DiskError)
}

extension Disk {
    /// Does nothing: for disks that cannot be replaced.
    package func reopen(where isOurs: (any Disk) -> Bool) throws(DiskError) {}
}

/// An error of a disk operation.
package struct DiskError: Error, Hashable, Sendable {
    package enum Code: Hashable, Sendable {
        /// The device failed (`EIO` and similar errors).
        case failed
        /// No space left (`ENOSPC`, `EDQUOT`).
        case full
        /// The file system is read-only (`EROFS`).
        case readOnly
        /// The range extends beyond the end of the file.
        case outOfRange
    }

    package let code: Code
    /// Operation, file and reason: `fdatasync of /var/lib/covey/ring: Input/output error`.
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }
}

extension DiskError: CustomStringConvertible {
    package var description: String { message }
}
