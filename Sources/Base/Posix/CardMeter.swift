import Glibc
import Synchronization

/// Measures what all programs and the file system together write to the partition of a folder.
package final class CardMeter: Sendable {
    /// The first minutes after a start have more writes than later ones. It is also the shortest measurement.
    private static let warmUp = Duration.seconds(600)

    /// The kernel's counters of the device.
    private let path: String
    private let first = Mutex<(bytes: Int, uptime: Duration)?>(nil)

    package init(counters path: String) { self.path = path }

    package convenience init(folder: String) { self.init(counters: Self.device(of: folder) + "/stat") }

    /// The folder in `/sys` of the block device that has this folder. It does not exist for other file systems.
    package static func device(of folder: String) -> String {
        var status = stat()
        let number = stat(folder, &status) == 0 ? status.st_dev : 0
        return "/sys/dev/block/\(number >> 8 & 0xFFF):\(number & 0xFF | number >> 12 & 0xFFF00)"
    }

    /// `nil` for the first 20 minutes, and without a block device. Call it now and then. It does not wait for the disk.
    ///
    /// - Parameter once: The bytes since the start that will not be written again, and so do not count.
    package func bytesPerDay(uptime: Duration, once: Int) -> Double? {
        guard uptime >= Self.warmUp,
            let fields = try? File.readText(path, limit: 512).split(whereSeparator: \.isWhitespace),
            fields.count > 6, let sectors = Int(fields[6])
        else { return nil }
        let bytes = sectors * 512 - once
        return first.withLock { first in
            let start = first ?? (bytes, uptime)
            first = start
            guard uptime - start.uptime >= Self.warmUp, bytes >= start.bytes else { return nil }
            return Double(bytes - start.bytes) * (Duration.seconds(86_400) / (uptime - start.uptime))
        }
    }
}
