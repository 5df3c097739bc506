import Glibc

/// A large file on an overlay that writes to memory. Opening a file of the lower layer for writing copies all of it
/// into RAM.
///
/// The kernel does not say in which layer a file is. So a file that is created in memory gets an empty marker beside
/// it, and both vanish when the machine restarts.
package struct OverlaidFile: Sendable {
    /// That of the overlay.
    package let mountPoint: String
    private let path: String

    /// `nil` unless the folder of `path` is on such an overlay.
    package init?(_ path: String) {
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        guard let mountPoint = VolatileStorage.overlay(of: folder) else { return nil }
        self.mountPoint = mountPoint
        self.path = path
    }

    private var marker: String { path + ".in-memory" }

    /// `true` if the file was there before the overlay.
    package var isInLowerLayer: Bool { access(path, F_OK) == 0 && access(marker, F_OK) != 0 }

    /// Call it before the file may be created.
    func markIfMissing() {
        if access(path, F_OK) != 0 { try? File.replace(marker, with: []) }
    }
}
