import Glibc
import Posix

/// Reads the pages of an SQLite file as its last commit has left them. It takes no lock and writes nothing.
///
/// The formats are those of <https://www.sqlite.org/fileformat2.html>. All numbers are big-endian.
final class StorePages {
    private static let magic = Array("SQLite format 3\u{0}".utf8)
    private static let usualSize = 4096
    private static let logHeaderBytes = 32
    private static let frameHeaderBytes = 24

    private(set) var size = StorePages.usualSize
    /// The pages that exist in the file or in its write-ahead log. The first has the number 1.
    private(set) var count = 0
    private(set) var isEmpty = false
    private var stamps: [Int] = []
    private let file: Int32
    private let log: Int32
    /// The position of each page that the log has a newer version of.
    private var logged: [Int: Int] = [:]

    init(path: String) throws(SystemError) {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { throw SystemError("open", path) }
        self.file = file
        log = open(path + "-wal", O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        stamps = presentStamps
        if let header = Self.read(file, at: 0, count: 18), header.starts(with: Self.magic),
            case let stated = header.number(at: 16, bytes: 2), stated >= 512, stated.nonzeroBitCount == 1
        {
            size = stated
        }
        var status = stat()
        if fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG {
            count = status.st_size / size
            isEmpty = status.st_size == 0
        }
        readLog()
    }

    deinit {
        close(file)
        if log >= 0 { close(log) }
    }

    /// `nil` if the page is missing or cannot be read.
    subscript(number: Int) -> [UInt8]? {
        guard number >= 1, number <= count else { return nil }
        guard let position = logged[number] else { return Self.read(file, at: (number - 1) * size, count: size) }
        return Self.read(log, at: position, count: size)
    }

    /// `true` if the file or its log was written to since it was opened.
    var hasChanged: Bool { stamps != presentStamps }

    private var presentStamps: [Int] {
        [file, log].flatMap { descriptor in
            var status = stat()
            return fstat(descriptor, &status) == 0
                ? [status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec] : []
        }
    }

    /// The number of pages that the header states; `nil` if it is damaged.
    var statedCount: Int? { self[1].flatMap { $0.starts(with: Self.magic) ? $0.number(at: 28, bytes: 4) : nil } }

    private static func read(_ descriptor: Int32, at position: Int, count: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        return pread(descriptor, &bytes, count, position) == count ? bytes : nil
    }

    /// A frame counts if it has the header's salts, continues the chain of checksums, and is followed by a commit.
    private func readLog() {
        guard let header = Self.read(log, at: 0, count: Self.logHeaderBytes),
            header.number(at: 0, bytes: 4) & ~1 == 0x377F_0682, header.number(at: 8, bytes: 4) == size
        else { return }
        var checksum = LogChecksum(isBigEndian: header[3] & 1 == 1)
        checksum.add(header[..<24])
        guard checksum.equals(header, at: 24) else { return }
        var uncommitted: [Int: Int] = [:]
        var position = Self.logHeaderBytes
        while let frame = Self.read(log, at: position, count: Self.frameHeaderBytes + size) {
            checksum.add(frame[..<8])
            checksum.add(frame[Self.frameHeaderBytes...])
            guard frame[8..<16] == header[16..<24], checksum.equals(frame, at: 16) else { return }
            uncommitted[frame.number(at: 0, bytes: 4)] = position + Self.frameHeaderBytes
            position += frame.count
            guard case let pages = frame.number(at: 4, bytes: 4), pages > 0 else { continue }
            count = pages
            logged.merge(exchange(&uncommitted, with: [:])) { $1 }
        }
    }
}

private struct LogChecksum {
    let isBigEndian: Bool
    var first: UInt32 = 0
    var second: UInt32 = 0

    mutating func add(_ bytes: ArraySlice<UInt8>) {
        bytes.withUnsafeBytes { bytes in
            for position in stride(from: 0, to: bytes.count, by: 8) {
                first &+= ordered(bytes.loadUnaligned(fromByteOffset: position, as: UInt32.self)) &+ second
                second &+= ordered(bytes.loadUnaligned(fromByteOffset: position + 4, as: UInt32.self)) &+ first
            }
        }
    }

    private func ordered(_ word: UInt32) -> UInt32 { isBigEndian ? word.bigEndian : word.littleEndian }

    func equals(_ bytes: [UInt8], at position: Int) -> Bool {
        bytes.number(at: position, bytes: 4) == first && bytes.number(at: position + 4, bytes: 4) == second
    }
}

extension [UInt8] {
    /// A big-endian number of up to four bytes. Bytes beyond the end count as zero.
    func number(at position: Int, bytes: Int) -> Int {
        (position..<position + bytes).reduce(0) { $0 << 8 | Int($1 < count ? self[$1] : 0) }
    }
}
