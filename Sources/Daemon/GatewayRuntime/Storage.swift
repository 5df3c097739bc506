package import Environment
import GatewayCore
import GatewaySetup
import Glibc
package import History
package import KeyValue
import LogFormat
import Logging
package import Model
package import Posix
package import RingLog
import SQLiteStore
package import TOMLConfiguration

/// The ring and the key-value store of a gateway. Damaged files do not keep a gateway from starting: they are renamed,
/// and reported in ``findings``.
package struct Storage: Sendable {
    package let disk: FileDisk
    package let ring: RingLog
    package let history: HistoryIndex
    package let store: any KeyValueStore
    package let node: NodeID
    /// Faults and renamed files, a sentence each.
    package let findings: [String]

    package static func open(
        _ configuration: GatewayConfiguration, now: MonotonicInstant, random: inout SystemRandomNumberGenerator
    ) async throws(GatewayError) -> Storage {
        let directory = configuration.gateway.dataDirectory
        var findings: [String] = []
        let store = await openStore(directory, &findings)
        let isUsed = (try? await store.text(for: usedKey, in: .identity)) != nil
        let (disk, ring) = try openRing(configuration, now: now, wasUsed: isUsed, &findings)
        let node = await identity(configuration, store: store, ring: ring, random: &random, &findings)
        return Storage(
            disk: disk, ring: ring, history: HistoryIndex(IndexDirectory(path: directory + "/index")), store: store,
            node: node, findings: findings)
    }

    /// Set with the first reading in a ring. Without it, an empty ring is no loss.
    package static let usedKey = "ring-used"

    private static func openStore(_ directory: String, _ findings: inout [String]) async -> any KeyValueStore {
        do {
            let store = try await SQLiteStore.open(at: directory + "/covey.db")
            findings.append(
                contentsOf: store.setAside.map {
                    "\(directory)/covey.db is damaged and was set aside as \($0.path); devices appear again as they speak"
                        + " (\($0.reason))"
                })
            return store
        } catch {
            findings.append("the key-value store cannot be opened, this run keeps it in memory: \(error.message)")
            return MemoryStore()
        }
    }

    /// Without a writable disk the gateway still runs. Readings stay in memory and are uploaded from there, older ones
    /// are uploaded if they can be read, and writing is tried again and again.
    private static func openRing(
        _ configuration: GatewayConfiguration, now: MonotonicInstant, wasUsed: Bool, _ findings: inout [String]
    ) throws(GatewayError) -> (FileDisk, RingLog) {
        let path = configuration.gateway.dataDirectory + "/ring"
        if let overlay = OverlaidFile(path), overlay.isInLowerLayer {
            let reason = "the overlay at \(overlay.mountPoint) would copy all of \(path) into memory"
            return try openClosed(path, configuration.storage, because: reason, now: now, &findings)
        }
        do {
            return try openWritable(path, configuration.storage, wasUsed: wasUsed, &findings)
        } catch {
            findings.append("\(error); readings stay in memory until \(path) can be written")
            return try openClosed(path, configuration.storage, because: error.description, now: now, &findings)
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
        do {
            return try openOnce(path, storage, wasUsed: wasUsed, &findings)
        } catch {
            guard case .unusable(let reason) = error else { throw error }
            let aside = setAsideName(path)
            guard rename(path, aside) == 0 else { throw .storage("\(path): \(reason); it cannot be set aside either") }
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
        let least = 8 * Geometry.standard.segmentBytes
        var size = Int(storage.ringSize.rawValue)
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
        if VolatileStorage.holds(folder) {
            let room = max(VolatileStorage.freeBytes(folder) / memoryShare, least)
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
                // The path is no regular file, or belongs to another user. It is renamed, and the gateway runs.
                if [EISDIR, EACCES, EPERM, ELOOP, ENXIO].contains(error.number) {
                    throw .unusable("it cannot be opened (\(String(cString: strerror(error.number))))")
                }
                guard error.number == ENOSPC, size / 2 >= least else { throw .storage(error.description) }
                findings.append("\(error.description); trying half the size")
                size = size / 2 / Geometry.standard.segmentBytes * Geometry.standard.segmentBytes
            }
        }
    }

    /// A ring in memory takes 1/8 of the free space at most.
    private static let memoryShare = 8

    private static func setAsideName(_ path: String) -> String {
        var number = 1
        while access("\(path).set-aside-\(number)", F_OK) == 0 { number += 1 }
        return "\(path).set-aside-\(number)"
    }

    /// The configured node id, or the stored one, or a new one. Both the key-value store and the ring store it, so that
    /// one of them may be lost.
    private static func identity(
        _ configuration: GatewayConfiguration, store: any KeyValueStore, ring: RingLog,
        random: inout SystemRandomNumberGenerator, _ findings: inout [String]
    ) async -> NodeID {
        let kept = try? await store.text(for: "node", in: .identity)
        let writer = GatewayCore.storedNode(in: ring)
        let node =
            configuration.gateway.node ?? kept.flatMap { $0 }.flatMap { NodeID(hex: $0) } ?? writer
            ?? NodeID(using: &random)
        if let writer, writer != node {
            findings.append(
                "the ring was written as node \(writer) and this gateway is node \(node): is it another gateway's card?"
                    + " What it holds goes out under the name of this one")
        }
        do {
            try await store.put(text: node.description, for: "node", in: .identity)
        } catch {
            findings.append("the node id \(node) could not be kept: \(error.message)")
        }
        return node
    }
}

/// The reason why a gateway cannot start, with what to do.
package enum GatewayError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The data directory, the ring or its file system.
    case storage(String)
    /// A ring that exists and cannot be used. It is renamed.
    case unusable(String)
    /// A configured part: its name, and its fault.
    case part(String, String)

    package var description: String {
        switch self {
        case .storage(let text), .unusable(let text): text
        case .part(let name, let text): "\(name): \(text)"
        }
    }
}
