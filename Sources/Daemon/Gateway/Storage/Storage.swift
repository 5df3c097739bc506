import Environment
import GatewayCore
import GatewaySetup
import Glibc
import History
import KeyValue
import LogFormat
import Logging
package import Model
import Posix
import RingLog
import SavedFiles
package import TOMLConfiguration

/// The ring and the key-value store of a gateway. Damaged files do not keep a gateway from starting: they are renamed,
/// and reported in ``findings``.
struct Storage: Sendable {
    let disk: FileDisk
    let ring: RingLog
    let history: HistoryIndex
    let store: SavedStore
    let node: NodeID
    /// Faults and renamed files, a sentence each.
    let findings: [String]

    static func open(
        _ configuration: GatewayConfiguration, files: DataDirectory, now: MonotonicInstant,
        random: inout SystemRandomNumberGenerator
    ) throws(GatewayError) -> Storage {
        let directory = configuration.gateway.dataDirectory
        var findings: [String] = []
        let store = files.store(DataFile.records.pattern)
        // A backup without readings has the key too. The inventory reports a ring that is missing.
        if !files.isOnDisk(ringFile) { store.apply([.delete(.identity, key: usedKey)]) }
        let isUsed = store.get(usedKey, in: .identity) != nil
        let bytes = size(of: "\(directory)/\(ringFile)")
        let (disk, ring) = try openRing(configuration, now: now, wasUsed: isUsed, &findings)
        reportLoss(of: ring, on: disk, bytes: bytes, isUsed: isUsed, to: files, store)
        let node = identity(configuration, store: store, ring: ring, random: &random, &findings)
        return Storage(
            disk: disk, ring: ring, history: HistoryIndex(IndexDirectory(path: directory + "/index")), store: store,
            node: node, findings: findings)
    }

    /// Set with the first reading in a ring. Without it, an empty ring is no loss.
    static let usedKey = "ring-used"
    /// The size of the ring at the last start, as decimal text.
    private static let sizeKey = "ring-bytes"
    private static let ringFile = DataFile.ring.pattern

    /// Returns a function that records that the ring has readings, so that its loss is one.
    func useRecorder(for files: DataDirectory) -> @Sendable () -> Void {
        { [store, hasFile = ring.statistics.memoryOnlyReason == nil] in
            store.put(text: "1", for: Self.usedKey, in: .identity)
            if hasFile { files.expect(Self.ringFile) }
        }
    }

    /// Damaged blocks are among the ring's own conditions. It cannot know what it has lost as a whole.
    ///
    /// - Parameter bytes: The size of its file before it was opened.
    private static func reportLoss(
        of ring: RingLog, on disk: FileDisk, bytes: Int, isUsed: Bool, to files: DataDirectory, _ store: SavedStore
    ) {
        // A ring that cannot be opened may be intact, and has the condition `disk-not-writable`.
        guard ring.statistics.memoryOnlyReason == nil else { return }
        let formerBytes = store.text(for: sizeKey, in: .identity).flatMap { Int($0) } ?? 0
        store.put(text: "\(disk.size)", for: sizeKey, in: .identity)
        guard isUsed else { return }
        guard GatewayCore.storedNode(in: ring) != nil || !ring.heldLogs.isEmpty else {
            files.report(.lost("\(ringFile) is empty or unusable: this board has lost all its readings"), of: ringFile)
            return store.apply([.delete(.identity, key: usedKey)])
        }
        if bytes < formerBytes, files.isExpected(ringFile) {
            let sizes = "from \(ByteCount(Int64(formerBytes))) to \(ByteCount(Int64(bytes)))"
            files.report(
                .lost("\(ringFile) was cut \(sizes): this board has lost any readings in the rest"), of: ringFile)
        }
        files.expect(ringFile)
    }

    /// 0 for anything but a regular file.
    fileprivate static func size(of path: String) -> Int {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? status.st_size : 0
    }

    /// Without a writable disk the gateway still runs. Readings stay in memory and are uploaded from there, older ones
    /// are uploaded if they can be read, and writing is tried again and again.
    private static func openRing(
        _ configuration: GatewayConfiguration, now: MonotonicInstant, wasUsed: Bool, _ findings: inout [String]
    ) throws(GatewayError) -> (FileDisk, RingLog) {
        let path = configuration.gateway.dataDirectory + "/ring"
        var storage = configuration.storage
        storage.ringSize = configuration.ringSizeOnDisk
        if let overlay = OverlaidFile(path), overlay.isInLowerLayer {
            let reason = "the overlay at \(overlay.mountPoint) would copy all of \(path) into memory"
            return try openClosed(path, storage, because: reason, now: now, &findings)
        }
        do {
            return try openWritable(path, storage, wasUsed: wasUsed, &findings)
        } catch {
            findings.append("\(error); readings stay in memory until \(path) can be written")
            return try openClosed(path, storage, because: error.description, now: now, &findings)
        }
    }

    private static func openClosed(
        _ path: String, _ storage: StorageConfiguration, because reason: String, now: MonotonicInstant,
        _ findings: inout [String]
    ) throws(GatewayError) -> (FileDisk, RingLog) {
        let size = Int(storage.ringSize.rawValue)
        var failure: any Error = GatewayError.storage(reason)
        // A file that is no ring cannot be renamed here, so the second attempt ignores it.
        for isUnusable in [false, true] {
            do {
                let disk = try FileDisk(path: path, size: size, failingWith: reason, isUnusable: isUnusable)
                var opened = try openRing(disk, at: path, storage, wasThere: disk.isOpen, &findings)
                opened.ring.enterMemoryOnly(reason, now: now)
                return (opened.disk, opened.ring)
            } catch {
                failure = error
            }
        }
        throw .storage("\(failure)")
    }

    private static func openWritable(
        _ path: String, _ storage: StorageConfiguration, wasUsed: Bool, _ findings: inout [String]
    ) throws(GatewayError) -> (FileDisk, RingLog) {
        if wasUsed, (Geometry.standard.segmentBytes..<leastBytes).contains(size(of: path)),
            (try? FileDisk.grow(path, to: leastBytes)) != nil
        {
            findings.append(
                "\(path) was cut off, and is filled up to \(ByteCount(Int64(leastBytes))) with empty segments")
        }
        do {
            return try openOnce(path, storage, wasUsed: wasUsed, &findings)
        } catch {
            guard case .unusable(let reason) = error else { throw error }
            // Rings are large. The first ones stay, as they may be of a newer version.
            guard let aside = try? File.setAside(path, label: "set-aside", limit: 3) else {
                throw .storage("\(path): \(reason); it cannot be set aside either")
            }
            findings.append("\(path): \(reason): set aside as \(aside), a new ring was made")
            return try openOnce(path, storage, wasUsed: false, &findings)
        }
    }

    private static func openOnce(
        _ path: String, _ storage: StorageConfiguration, wasUsed: Bool, _ findings: inout [String]
    ) throws(GatewayError) -> (FileDisk, RingLog) {
        let wasThere = access(path, F_OK) == 0
        let disk = try openDisk(path, storage, &findings)
        let opened = try openRing(disk, at: path, storage, wasThere: wasThere && wasUsed, &findings)
        let wanted = Int(storage.ringSize.rawValue)
        guard wasThere, disk.size < wanted, !opened.isTruncated, !VolatileStorage.holds(path) else {
            return (opened.disk, opened.ring)
        }
        // The ring was made with less free space, or with a smaller ring_size.
        do {
            try FileDisk.grow(path, to: wanted)
        } catch {
            findings.append("\(path) stays at \(ByteCount(Int64(disk.size))) and not \(storage.ringSize): \(error)")
            return (opened.disk, opened.ring)
        }
        findings.append("\(path) has grown from \(ByteCount(Int64(disk.size))) to \(storage.ringSize)")
        let grown = try openRing(try openDisk(path, storage, &findings), at: path, storage, wasThere: true, &findings)
        return (grown.disk, grown.ring)
    }

    private static func openRing(
        _ disk: FileDisk, at path: String, _ storage: StorageConfiguration, wasThere: Bool, _ findings: inout [String]
    ) throws(GatewayError) -> (disk: FileDisk, ring: RingLog, isTruncated: Bool) {
        if disk.size > Int(storage.ringSize.rawValue) {
            findings.append(
                "\(path) is \(ByteCount(Int64(disk.size))), not the configured \(storage.ringSize): a ring does not shrink"
            )
        }
        var options = RingOptions()
        options.retention = storage.retention
        // At least a quarter of these survive a crash: as many as a broker may have unacknowledged.
        options.marksKept = 4 * 4096
        var random = SystemRandomNumberGenerator()
        do {
            let (ring, report) = try RingLog.open(disk: disk, options: options, using: &random)
            findings.append(contentsOf: report.sentences)
            if wasThere, report.created {
                findings.append("\(path) was there and held nothing: it begins as a new ring")
            }
            let isTruncated = report.findings.contains { if case .truncated = $0 { true } else { false } }
            return (disk, ring, isTruncated)
        } catch {
            switch error {
            case .disk(let failure): throw .storage(failure.message)
            default: throw .unusable(error.description)
            }
        }
    }

    /// Makes a smaller ring if the disk has too little free space, down to the smallest that works.
    private static func openDisk(
        _ path: String, _ storage: StorageConfiguration, _ findings: inout [String]
    ) throws(GatewayError) -> FileDisk {
        var size = Int(storage.ringSize.rawValue)
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
        if VolatileStorage.holds(folder) {
            let room = max(VolatileStorage.freeBytes(folder) / memoryShare, leastBytes)
            size = min(size, room / Geometry.standard.segmentBytes * Geometry.standard.segmentBytes)
            var status = stat()
            if stat(path, &status) == 0, status.st_size > 0 { size = Int(status.st_size) }
            findings.append(
                "\(folder) is in memory: a restart of the machine loses what is not uploaded by then, and a ring of "
                    + "\(ByteCount(Int64(size))) takes RAM; put data_dir on flash or disk")
        }
        while true {
            do {
                return try FileDisk(path: path, size: size)
            } catch {
                // The ring of another user may be intact, so it stays.
                if error.number == EACCES { throw .storage("\(error); \(DataDirectory.ownerRemedy(for: folder))") }
                // The path is no regular file. It is renamed, and the gateway runs.
                if [EISDIR, EPERM, ELOOP, ENXIO].contains(error.number) {
                    throw .unusable("it cannot be opened (\(String(cString: strerror(error.number))))")
                }
                guard error.number == ENOSPC, size / 2 >= leastBytes else { throw .storage(error.description) }
                findings.append("\(error.description); trying half the size")
                size = size / 2 / Geometry.standard.segmentBytes * Geometry.standard.segmentBytes
            }
        }
    }

    /// The size of the smallest ring.
    private static let leastBytes = 8 * Geometry.standard.segmentBytes
    /// A ring in memory takes 1/8 of the free space at most.
    private static let memoryShare = 8

    /// The configured node id, or the stored one, or a new one. Both the key-value store and the ring store it, so that
    /// one of them may be lost.
    private static func identity(
        _ configuration: GatewayConfiguration, store: SavedStore, ring: RingLog,
        random: inout SystemRandomNumberGenerator, _ findings: inout [String]
    ) -> NodeID {
        let kept = store.text(for: "node", in: .identity)
        let writer = GatewayCore.storedNode(in: ring)
        let node =
            configuration.gateway.node ?? kept.flatMap { NodeID(hex: $0) } ?? writer
            ?? NodeID(using: &random)
        if let writer, writer != node {
            findings.append(
                "the ring was written as node \(writer) and this gateway is node \(node): is it another gateway's card?"
                    + " What it holds goes out under the name of this one")
        }
        store.put(text: node.description, for: "node", in: .identity)
        return node
    }
}

/// The reason why a gateway cannot start, with what to do.
enum GatewayError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The data directory, the ring or its file system.
    case storage(String)
    /// A ring that exists and cannot be used. It is renamed.
    case unusable(String)
    /// A configured part: its name, and its fault.
    case part(String, String)

    var description: String {
        switch self {
        case .storage(let text), .unusable(let text): text
        case .part(let name, let text): "\(name): \(text)"
        }
    }
}

extension GatewayConfiguration {
    /// The size that the ring has, or gets at the next start.
    package var ringSizeOnDisk: ByteCount {
        let folder = gateway.dataDirectory
        // Before the first start, the folder does not exist.
        let existing = File.exists(folder) ? folder : File.parent(of: folder)
        guard File.exists(existing) else { return storage.ringSize }
        return storage.ringSize(
            freeBytes: VolatileStorage.freeBytes(existing), ringBytes: Storage.size(of: folder + "/ring"))
    }
}
