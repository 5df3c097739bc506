import Console
import Glibc
import LogFormat
import Model
import Posix
import RingLog
import RingTools
import SavedFiles
import Settings

/// A backup that has been read to its end, and found whole.
package final class BackupFile {
    /// What the data directory gets.
    package enum Extent {
        case all
        /// Identity and readings. The gateway gets the rest from its peers, like one with a new card: old values of a
        /// bucket could otherwise outvote newer ones.
        case own(withKey: Bool)
    }

    package let manifest: BackupManifest
    package let configuration: String
    /// The contents of ``BackupManifest/files``.
    package let files: [[UInt8]]
    /// `data_dir/cluster.key`; `nil` if the key was never rotated.
    package let rotatedKey: [UInt8]?
    package let hasSiteFile: Bool
    private let path: String
    private let descriptor: Int32

    /// Changes nothing.
    package init(_ path: String) throws {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Failure(.usage, SystemError("open", path).description) }
        let archive = try ArchiveReader(descriptor: descriptor, name: path)
        guard try archive.next()?.path == BackupManifest.entry,
            let json = JSONValue(try archive.readAll(limit: 1 << 20)),
            let format = json["covey_backup"]?.integer
        else { throw archive.foreign }
        guard format <= BackupManifest.format else {
            throw Failure(.usage, "\(path) is from a later version of Covey: install that one; nothing was changed")
        }
        let manifest = BackupManifest(json)
        let wanted = [BackupManifest.configurationEntry] + manifest.files.indices.map { "files/\($0)" }
        var contents: [String: [UInt8]] = [:]
        var hasSiteFile = false
        while let (entry, size) = try archive.next() {
            Progress.tick()
            if wanted.contains(entry) || entry == "data/cluster.key" {
                contents[entry] = try archive.readAll(limit: BackupWriter.fileLimit)
            } else if !Self.isOfDataDirectory(entry), Self.position(ofSegment: entry, size: size, manifest) == nil {
                throw archive.foreign
            }
            hasSiteFile = hasSiteFile || entry.hasPrefix("data/site/versions/")
        }
        guard wanted.allSatisfy(contents.keys.contains) else { throw archive.foreign }
        self.manifest = manifest
        self.hasSiteFile = hasSiteFile
        configuration = String(decoding: contents[wanted[0]] ?? [], as: UTF8.self)
        files = wanted.dropFirst().map { contents[$0] ?? [] }
        rotatedKey = contents["data/cluster.key"]
    }

    deinit { close(descriptor) }

    /// The kind of an entry that a restore may unpack. A database has its write-ahead log beside it.
    private static func dataFile(_ entry: String) -> DataFile? {
        guard entry.hasPrefix("data/") else { return nil }
        let path = String(entry.dropFirst(5))
        let kind = DataFile(path: path.hasSuffix(".db-wal") ? DataFile.original(of: path) : path)
        return kind?.backup == .never || kind == .ring ? nil : kind
    }

    /// The backups of earlier releases may also have the copies of some files.
    private static func isOfDataDirectory(_ entry: String) -> Bool { dataFile(DataFile.original(of: entry)) != nil }

    private static func position(ofSegment entry: String, size: Int, _ manifest: BackupManifest) -> Int? {
        guard entry.hasPrefix("ring/"), let index = UInt16(entry.dropFirst(5)), size == Geometry.standard.segmentBytes,
            (Int(index) + 1) * size <= manifest.ringBytes
        else { return nil }
        return Int(index) * size
    }

    /// Fills a data directory, as its owner. The gateway must not run. After a failure the directory is as it was.
    ///
    /// - Returns: The folder that has the earlier contents, if there were any; and whether the readings have stayed.
    package func unpack(into directory: String, extent: Extent) throws -> (aside: String?, keepsReadings: Bool) {
        let kept = filesToKeep(in: directory)
        let aside = try FolderOwner.act(in: directory) {
            let stage = directory + "/.restoring"
            let mask = umask(0o077)
            defer {
                umask(mask)
                Self.removeStage(stage)
            }
            do {
                let lock = try InstanceLock(directory: directory)
                Self.removeStage(stage)
                // A board that keeps its readings also knows the later overrides.
                let own = kept.isEmpty ? nil : DataDirectory(visiting: directory).restorableRules
                do { try fill(stage, extent: extent, without: kept, rules: own ?? manifest.rules) } catch let error
                    as SystemError
                {
                    throw Failure(.unhealthy, "\(error); nothing was changed. The card must be writable, and have room")
                }
                return try withExtendedLifetime(lock) {
                    try Self.replaceContents(of: directory, with: stage, keeping: kept)
                }
            } catch let error where !(error is Failure) {
                throw Failure(.unhealthy, "\(error)")
            }
        }
        return (aside, !kept.isEmpty)
    }

    /// The files with readings that the board has in a better state than the backup. Some may not be uploaded yet.
    private func filesToKeep(in directory: String) -> Set<String> {
        let (ring, statistics) = (DataFile.ring.pattern, DataFile.statistics.pattern)
        guard let found = try? StoppedRing(RingFile(directory: directory)), found.gateway == manifest.gateway else {
            return []
        }
        guard manifest.ringBytes > 0 else { return [ring, statistics] }
        guard found.node == manifest.node, let findings = try? found.verify(isInUse: false, line: { _ in }),
            !findings.isDamaged, findings.lostReadings(found.ring.inventory) == 0
        else { return [] }
        let lost = FolderOwner.act(in: directory) {
            let files = DataDirectory(visiting: directory)
            return files.losses.map(\.file)
                + files.inspect { $0.backup == .withReadings }.filter { $0.verdict != .sound }.map(\.name)
        }
        guard !lost.contains(ring) else { return [] }
        return lost.contains(statistics) || !File.exists("\(directory)/\(statistics)") ? [ring] : [ring, statistics]
    }

    private func fill(_ stage: String, extent: Extent, without kept: Set<String>, rules: [UInt8]?) throws {
        try File.makeDirectory(stage)
        if let rules, case .all = extent {
            let file = "\(stage)/\(DataFile.rules.pattern)"
            try File.makeDirectory(Paths.folder(of: file))
            try File.replace(file, with: rules)
        }
        let restoresRing = manifest.ringBytes > 0 && !kept.contains(DataFile.ring.pattern)
        if restoresRing {
            try File.replace(stage + "/ring", with: [])
            try FileDisk.grow(stage + "/ring", to: manifest.ringBytes)
        }
        // Living peers have read the brokers meanwhile, and tell whether anything is lost.
        if restoresRing, case .all = extent {
            try File.replace("\(stage)/\(DataFile.restoreMarker.pattern)", with: [])
        }
        let archive = try ArchiveReader(descriptor: descriptor, name: path)
        while let (entry, size) = try archive.next() {
            if restoresRing, let position = Self.position(ofSegment: entry, size: size, manifest) {
                try Self.copy(archive, to: stage + "/ring", flags: 0, at: position)
            }
            switch (Self.dataFile(entry)?.backup, extent) {
            case (nil, _), (.shared, .own), (.key, .own(withKey: false)): continue
            default: break
            }
            let name = String(entry.dropFirst(5))
            if kept.contains(DataFile.original(of: name)) { continue }
            let file = "\(stage)/\(name)"
            try File.makeDirectory(Paths.folder(of: file))
            try Self.copy(archive, to: file, flags: O_CREAT | O_TRUNC, at: 0)
        }
        sync()
    }

    private static func copy(_ archive: ArchiveReader, to path: String, flags: Int32, at start: Int) throws {
        let descriptor = open(path, O_WRONLY | O_CLOEXEC | flags, 0o600)
        guard descriptor >= 0 else { throw SystemError("open", path) }
        defer { close(descriptor) }
        var position = start
        while let bytes = try archive.read() {
            Progress.tick()
            let count = pwrite(descriptor, bytes, bytes.count, position)
            guard count == bytes.count else { throw SystemError("write", path, number: count < 0 ? errno : ENOSPC) }
            position += count
        }
    }

    /// Moves only what a gateway would read, as the directory may have other things too.
    private static func replaceContents(of directory: String, with stage: String, keeping kept: Set<String>) throws
        -> String?
    {
        let earlier = File.names(in: directory).filter { name in
            // A folder moves as a whole.
            let kind = DataFile(path: DataFile.original(of: name))
            if let kind, kept.contains(kind.pattern) { return false }
            return DataFile.folders.contains(name + "/") || kind != nil && kind?.worth != .evidence && kind != .lock
        }
        // A board without a clock, or a script, may restore twice in the same second.
        var second = time(nil)
        var aside: String { "\(directory)/before-restore-\(second)" }
        while access(aside, F_OK) == 0 { second += 1 }
        if !earlier.isEmpty { try File.makeDirectory(aside) }
        for (names, source, target) in [(earlier, directory, aside), (File.names(in: stage), stage, directory)] {
            for name in names where rename("\(source)/\(name)", "\(target)/\(name)") != 0 {
                throw SystemError("rename", "\(source)/\(name)")
            }
        }
        try File.sync(directory)
        return earlier.isEmpty ? nil : aside
    }

    private static func removeStage(_ stage: String) {
        for folder in DataFile.folders.reversed().map({ "\(stage)/\($0)" }) {
            for name in File.names(in: folder) { unlink(folder + name) }
            rmdir(folder)
        }
    }
}
