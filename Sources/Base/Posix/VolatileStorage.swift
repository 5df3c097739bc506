import CCovey
import Glibc

/// Finds out if the files of a folder are in memory: they are lost when the machine restarts, and they use RAM.
package enum VolatileStorage {
    private static let tmpfs = 0x0102_1994
    private static let ramfs = 0x8584_58F6
    private static let overlay = 0x794C_7630

    /// `true` if `path` is on a tmpfs, or on an overlay that writes to one, which `raspi-config` sets up to protect the
    /// card.
    package static func holds(_ path: String) -> Bool {
        switch kind(of: path) {
        case tmpfs, ramfs: return true
        case overlay:
            guard let upper = upperFolder(of: path) else { return false }
            let kind = kind(of: upper)
            // `raspi-config` mounts the upper folder before it changes the root, so it is not visible from the new
            // root.
            return [tmpfs, ramfs].contains(kind) || (kind == 0 && isOverlayBoot)
        default: return false
        }
    }

    /// Free bytes; 0 if unknown.
    package static func freeBytes(_ path: String) -> Int {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return 0 }
        return Int(clamping: UInt64(status.f_bavail) &* UInt64(status.f_frsize))
    }

    /// The kernel's number for the file system; 0 if there is no such path.
    private static func kind(of path: String) -> Int { covey_file_system_kind(path) }

    /// `true` if the kernel was started with the parameter that `raspi-config` sets for an overlay in memory.
    private static var isOverlayBoot: Bool {
        let parameters = (try? File.readText("/proc/cmdline", limit: 65_536)) ?? ""
        return parameters.split(whereSeparator: \.isWhitespace).contains("boot=overlay")
    }

    /// The folder to which the overlay at `path` writes. The overlay is the one with the longest mount point above
    /// `path`.
    private static func upperFolder(of path: String) -> String? {
        guard let mounts = try? File.readText("/proc/self/mounts", limit: 1 << 20) else { return nil }
        var best: (point: Substring, upper: Substring)?
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 3, fields[2] == "overlay", path.hasPrefix(fields[1]),
                fields[1].count >= best?.point.count ?? 0,
                let upper = fields[3].split(separator: ",").first(where: { $0.hasPrefix("upperdir=") })
            else { continue }
            best = (fields[1], upper.dropFirst("upperdir=".count))
        }
        return best.map { String($0.upper) }
    }
}
