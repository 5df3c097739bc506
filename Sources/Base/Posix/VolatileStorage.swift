import CCovey
import Glibc

/// Finds out if the files of a folder are in memory: they are lost when the machine restarts, and they use RAM.
package enum VolatileStorage {
    private static let tmpfs = 0x0102_1994
    private static let ramfs = 0x8584_58F6
    private static let overlayKind = 0x794C_7630

    /// `true` if `path` is on a tmpfs, or on an overlay that writes to one.
    package static func holds(_ path: String) -> Bool { isMemory(path) || overlay(of: path) != nil }

    /// The mount point of the overlay that has `path`, if that overlay writes to memory.
    ///
    /// `raspi-config` protects the card with `overlayroot`, whose upper folder is on a tmpfs at `/media/root-rw`. The
    /// upper folder of a container is not visible from inside, and counts as a disk.
    package static func overlay(of path: String) -> String? {
        guard kind(of: path) == overlayKind, let mount = overlayMount(of: File.resolved(path)), isMemory(mount.upper)
        else { return nil }
        return mount.point
    }

    /// Free bytes; 0 if unknown.
    package static func freeBytes(_ path: String) -> Int {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return 0 }
        return Int(clamping: UInt64(status.f_bavail) &* UInt64(status.f_frsize))
    }

    /// The kernel's number for the file system; 0 if there is no such path.
    private static func kind(of path: String) -> Int { covey_file_system_kind(path) }

    private static func isMemory(_ path: String) -> Bool { [tmpfs, ramfs].contains(kind(of: path)) }

    /// The overlay with the longest mount point above the absolute `path`, and the folder to which it writes.
    private static func overlayMount(of path: String) -> (point: String, upper: String)? {
        guard let mounts = try? File.readText("/proc/self/mounts", limit: 1 << 20) else { return nil }
        let levels = path.split(separator: "/")
        var best: (point: String, upper: String)?
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 3, fields[2] == "overlay", levels.starts(with: fields[1].split(separator: "/")),
                fields[1].count >= best?.point.count ?? 0,
                let upper = fields[3].split(separator: ",").first(where: { $0.hasPrefix("upperdir=") })
            else { continue }
            best = (String(fields[1]), String(upper.dropFirst("upperdir=".count)))
        }
        return best
    }
}
