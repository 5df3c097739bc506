import Glibc
import Model
import SavedFiles

/// What a backup file has, as far as that is needed to compare it with another.
package struct BackupContents: Sendable {
    package let manifest: BackupManifest
    /// The paths of its data files. A newer site file supersedes the older ones, so all of these have one name here.
    private var dataFiles: Set<String> = []

    /// Reads the file up to its ring. Returns `nil` unless it begins as a backup does.
    package init?(path: String) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        self.init(descriptor: descriptor, name: path)
    }

    package init?(descriptor: Int32, name: String) {
        guard let archive = try? ArchiveReader(descriptor: descriptor, name: name),
            (try? archive.next())?.path == BackupManifest.entry
        else { return nil }
        manifest = BackupManifest((try? archive.readAll(limit: 1 << 20)).flatMap { JSONValue($0) } ?? .null)
        while let entry = (try? archive.next())?.path, !entry.hasPrefix("ring/") {
            guard entry.hasPrefix("data/") else { continue }
            let file = String(entry.trimmingPrefix("data/"))
            dataFiles.insert(DataFile(path: file) == .siteVersions ? DataFile.siteVersions.pattern : file)
        }
    }

    /// Returns `true` if this backup cannot replace `earlier`. Readings that the ring has overwritten since then do not
    /// count, or no backup would ever replace another.
    package func lacksContents(of earlier: BackupContents) -> Bool {
        let lacksReadings = manifest.ringBytes == 0 && earlier.manifest.ringBytes > 0
        let lacksFiles =
            !dataFiles.isSuperset(of: earlier.dataFiles) || !Set(manifest.files).isSuperset(of: earlier.manifest.files)
        return lacksReadings || lacksFiles || manifest.lacksData(of: earlier.manifest)
    }
}
