import Console
import Glibc
import LogFormat
import Model
import Posix

/// Copies a file that a running gateway writes to, without stopping it. A copy is what a power cut could have left, or
/// it is repeated.
final class LiveCopy {
    private static let attempts = 8
    /// The unit in which the kernel reads.
    private static let pageBytes = 4096

    private let path: String
    private let descriptor: Int32
    /// The places that the disk could not read. Zeros stand for them.
    private(set) var unreadable: Set<Int> = []

    /// `nil` if the file does not exist, or the disk cannot open it.
    init?(_ path: String) throws {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor < 0 else { return }
        guard errno == EACCES || errno == EPERM else { return nil }
        throw Failure(.unhealthy, SystemError("open", path).description + "; try it with sudo")
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    var size: Int { Int(lseek(descriptor, 0, SEEK_END)) }

    /// Zeros stand for what lies beyond the end.
    private func read(_ range: Range<Int>) -> [UInt8] {
        Progress.tick()
        var bytes = [UInt8](repeating: 0, count: range.count)
        var done = 0
        while done < range.count {
            let position = range.lowerBound + done
            let count = bytes[done...].withUnsafeMutableBytes { pread(descriptor, $0.baseAddress, $0.count, position) }
            if count == 0 { break }
            done += count > 0 ? count : readPage(at: position, into: &bytes[done...])
        }
        return bytes
    }

    /// One bad page fails a whole read, so the others are read one by one. Returns the number of bytes that are dealt
    /// with.
    private func readPage(at position: Int, into bytes: inout ArraySlice<UInt8>) -> Int {
        let count = min(bytes.count, Self.pageBytes - position % Self.pageBytes)
        if bytes.withUnsafeMutableBytes({ pread(descriptor, $0.baseAddress, count, position) }) < 0 {
            unreadable.insert(position / Self.pageBytes)
        }
        return count
    }

    private func add(to archive: ArchiveWriter, as entry: String) throws {
        try archive.add(entry, size: size, read: read)
    }

    /// For SQLite, whose gateway locks out other readers. The write-ahead log has each page that changes in the
    /// database, until the log begins anew with another header.
    func addDatabase(to archive: ArchiveWriter, as entry: String) throws {
        func logHeader() throws -> [UInt8]? { try LiveCopy(path + "-wal")?.read(0..<32) }
        for _ in 0..<Self.attempts {
            let header = try logHeader()
            try add(to: archive, as: entry)
            if let log = try LiveCopy(path + "-wal") {
                try log.add(to: archive, as: entry + "-wal")
            } else {
                try archive.add(entry + "-wal", [])
            }
            if try logHeader() == header { return }
        }
        throw tooBusy
    }

    /// Readings move only when a segment is begun or sealed. If that has happened during a pass, the next one copies
    /// these segments again, and those that are open.
    func addRing(to archive: ArchiveWriter) throws {
        let bytes = Geometry.standard.segmentBytes
        var copied: [Segment] = []
        for _ in 0..<Self.attempts {
            let before = segments()
            for (index, segment) in before.enumerated() {
                let isCopied = index < copied.count && copied[index] == segment && segment.stage == .sealed
                guard segment.stage != .unused || index < copied.count && copied[index] != segment, !isCopied else {
                    continue
                }
                try archive.add("ring/\(index)", size: bytes) {
                    read(index * bytes + $0.lowerBound..<index * bytes + $0.upperBound)
                }
            }
            if segments() == before { return }
            copied = before
        }
        throw tooBusy
    }

    private struct Segment: Equatable {
        enum Stage {
            case unused, open, sealed
        }

        let header: SegmentHeaderState
        let stage: Stage
    }

    private func segments() -> [Segment] {
        let bytes = Geometry.standard.segmentBytes
        return stride(from: 0, to: size, by: bytes).map { start in
            let state = SegmentHeaderState.read(read(start..<start + Geometry.headerBytes))
            guard case .found(let header, _) = state else {
                return Segment(header: state, stage: state == .blank ? .unused : .open)
            }
            let footer = Footer.start(
                read(start + bytes - Geometry.unit..<start + bytes), store: header.store,
                generation: header.generation, geometry: header.geometry)
            return Segment(header: state, stage: footer == nil ? .open : .sealed)
        }
    }

    private var tooBusy: Failure {
        Failure(.unhealthy, "\(path) changes faster than it can be copied: use a faster disk, or --no-readings")
    }
}
