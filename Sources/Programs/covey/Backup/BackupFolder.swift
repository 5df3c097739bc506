import Console
import Glibc
import Model
import Posix
import SavedFiles
import TOMLConfiguration

/// The folder of the nightly backups, once it is known to be on its disk and to have room.
struct BackupFolder {
    /// A backup without readings has some kilobytes, and a large site's a few megabytes.
    private static let smallSize: Int = 16 << 20
    /// What must stay free for others.
    private static let reserve: Int = 64 << 20

    /// The file of the newest backup.
    let file: String
    /// The readings would wear the card, and die with it.
    let takesReadings: Bool

    init(_ path: String, of gateway: IdentityConfiguration) throws {
        let isDefault = path == IdentityConfiguration.defaultBackupDirectory
        if isDefault {
            mkdir(File.parent(of: path), 0o755)
            mkdir(path, 0o700)
        }
        guard let device = Self.device(of: path) else {
            throw Failure(.unhealthy, "\(path) does not exist, or its disk is missing")
        }
        let isOnSystemDisk = device == Self.device(of: "/")
        let mountPoints = (isOnSystemDisk ? ["/mnt", "/media"] : []) + Self.missingMounts
        guard isDefault || !mountPoints.contains(where: { (File.resolved(path) + "/").hasPrefix($0 + "/") }) else {
            throw Failure(.unhealthy, "the disk of \(path) is not mounted")
        }
        file = "\(path)/\(gateway.name).tar.gz"
        takesReadings = !isDefault && device != Self.device(of: gateway.dataDirectory)
        let large: [DataFile] = takesReadings ? [.ring, .statistics] : []
        let needed = large.reduce(Self.smallSize + Self.reserve) {
            $0 + (Self.status(of: "\(gateway.dataDirectory)/\($1.pattern)")?.st_size ?? 0)
        }
        let free = VolatileStorage.freeBytes(path)
        guard free >= needed else {
            throw Failure(
                .unhealthy, "\(path) has \(free >> 20) MiB free, and a backup may need \(needed >> 20) MiB")
        }
    }

    /// The mount points of `/etc/fstab` that have no disk now.
    private static var missingMounts: [String] {
        let table = String(decoding: (try? File.read("/etc/fstab", limit: 1 << 16)) ?? [], as: UTF8.self)
        let lines = table.split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace) }
        let entries = lines.filter { $0.count > 1 && !$0[0].hasPrefix("#") }
        let points = entries.map { String($0[1]).replacing(#"\040"#, with: " ") }
        return points.filter { $0.hasPrefix("/") && $0 != "/" && device(of: $0) == device(of: $0 + "/..") }
    }

    private static func device(of path: String) -> dev_t? { status(of: path)?.st_dev }

    private static func status(of path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }
}
