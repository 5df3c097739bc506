import Console
import Glibc
import Model
import Posix

/// The earlier backups that stay beside a backup file, because their successors lacked some of their contents.
package struct KeptBackups {
    /// A nightly backup of a failing card must not fill the disk that it goes to.
    package static let limit: Int = 4

    private let path: String

    /// - Parameter path: The backup file.
    package init(of path: String) { self.path = path }

    /// Renames the backup file, and returns its new path.
    package func add(_ manifest: BackupManifest) throws -> String {
        let time = manifest.time.iso8601.prefix(19).filter { $0 != ":" }
        let name = "\(path).\(manifest.damage.isEmpty ? "sound" : "earlier")-\(time)"
        // A clock that was reset may give the same time again.
        var kept = name
        while File.exists(kept) { kept += "+" }
        guard rename(path, kept) == 0 else { throw Failure(.unhealthy, SystemError("rename", path).description) }
        return kept
    }

    /// Deletes one backup if there are more than ``limit``, and returns its path.
    ///
    /// It is the oldest one that a later one can replace. Without such a backup it is the latest, because on a failing
    /// card each backup is worse than the one before.
    ///
    /// - Parameter added: The path of the backup that was just kept, which stays.
    package func deleteSurplus(after added: String) throws -> String? {
        let prefix = String(path[..<(path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex)])
        var backups: [(path: String, contents: BackupContents)] = []
        for file in File.names(in: File.parent(of: path)).map({ prefix + $0 }) {
            guard file.hasPrefix(path + ".sound-") || file.hasPrefix(path + ".earlier-") else { continue }
            if let contents = BackupContents(path: file) { backups.append((file, contents)) }
        }
        guard backups.count > Self.limit else { return nil }
        backups.sort { $0.contents.manifest.time < $1.contents.manifest.time }
        let candidates = backups.indices.filter { backups[$0].path != added }
        let replaceable = candidates.first { place in
            backups[(place + 1)...].contains { !$0.contents.lacksContents(of: backups[place].contents) }
        }
        guard let place = replaceable ?? candidates.last else { return nil }
        try File.remove(backups[place].path)
        return backups[place].path
    }
}
