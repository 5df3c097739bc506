import CZlib
import Console
import Glibc

// A backup is a tar file in the format of POSIX (ustar), compressed by gzip, so that people can look into it. It has
// only regular files. A later entry replaces an earlier one of the same name.

private let blockBytes = 512
private let checksumField = 148..<156
private let magic = Array("ustar\u{0}00".utf8)

private func checksum(of header: [UInt8]) -> Int {
    header.indices.reduce(0) { $0 + (checksumField.contains($1) ? 0x20 : Int(header[$1])) }
}

private func padding(after size: Int) -> Int { -size & (blockBytes - 1) }

final class ArchiveWriter {
    private let file: gzFile
    private let name: String

    /// It writes to a copy of the descriptor.
    init(descriptor: Int32, name: String) throws {
        // The quickest level, as readings are compressed already.
        guard let file = gzdopen(dup(descriptor), "wb1") else { throw Failure(.unhealthy, "\(name) cannot be written") }
        self.file = file
        self.name = name
    }

    deinit { gzclose(file) }

    func add(_ path: String, _ bytes: [UInt8]) throws { try add(path, size: bytes.count) { Array(bytes[$0]) } }

    /// - Parameter read: Returns exactly the bytes of a range.
    func add(_ path: String, size: Int, read: (Range<Int>) throws -> [UInt8]) throws {
        let slash = path.lastIndex(of: "/")
        let (folder, name) = slash.map { (path[..<$0], path[$0...].dropFirst()) } ?? ("", path[...])
        guard name.utf8.count <= 100, folder.utf8.count <= 155, size < 1 << 33 else {
            throw Failure(.unhealthy, "\(path) is too large for a backup, or its name is too long")
        }
        var header = [UInt8](repeating: 0, count: blockBytes)
        func put(_ bytes: some Collection<UInt8>, at start: Int) {
            header.replaceSubrange(start..<start + bytes.count, with: bytes)
        }
        func put(_ number: Int, at start: Int, digits: Int) {
            put((String(repeating: "0", count: digits) + String(number, radix: 8)).utf8.suffix(digits), at: start)
        }
        put(name.utf8, at: 0)
        put(0o600, at: 100, digits: 7)
        for owner in [108, 116] { put(0, at: owner, digits: 7) }
        put(size, at: 124, digits: 11)
        put(time(nil), at: 136, digits: 11)
        put("0".utf8, at: 156)
        put(magic, at: 257)
        put(folder.utf8, at: 345)
        put(checksum(of: header), at: checksumField.lowerBound, digits: 7)
        try write(header)
        for start in stride(from: 0, to: size, by: 1 << 20) { try write(read(start..<min(size, start + (1 << 20)))) }
        try write([UInt8](repeating: 0, count: padding(after: size)))
    }

    func finish() throws {
        try write([UInt8](repeating: 0, count: 2 * blockBytes))
        guard gzflush(file, Z_FINISH) == Z_OK else { throw failure }
    }

    private func write(_ bytes: [UInt8]) throws {
        guard bytes.isEmpty || gzwrite(file, bytes, UInt32(bytes.count)) > 0 else { throw failure }
    }

    private var failure: Failure { Failure(.unhealthy, "\(name): \(String(cString: strerror(errno)))") }
}

final class ArchiveReader {
    private let file: gzFile
    private let name: String
    /// The bytes of the present entry that are not read yet, and the padding after them.
    private var rest = 0
    private var gap = 0
    private var isAtStart = true

    /// It reads a copy of the descriptor, from its beginning.
    init(descriptor: Int32, name: String) throws {
        guard lseek(descriptor, 0, SEEK_SET) == 0, let file = gzdopen(dup(descriptor), "rb") else {
            throw Failure(.usage, "\(name) must be a file, as it is read twice")
        }
        self.file = file
        self.name = name
    }

    deinit { gzclose(file) }

    var foreign: Failure { Failure(.usage, "\(name) is not a backup of Covey; nothing was changed") }

    /// Skips the rest of the present entry. Returns `nil` at the end, once gzip's checksum has been found right.
    func next() throws -> (path: String, size: Int)? {
        while try read() != nil {}
        _ = try take(gap)
        // Only gzip has a checksum of the contents.
        guard gzdirect(file) == 0 else { throw foreign }
        let header = try take(blockBytes)
        if header.allSatisfy({ $0 == 0 }) {
            var buffer = header
            while gzread(file, &buffer, UInt32(blockBytes)) > 0 {}
            var code = Z_OK
            gzerror(file, &code)
            guard code == Z_OK else { throw damaged }
            return nil
        }
        func text(_ field: Range<Int>) -> String { String(decoding: header[field].prefix { $0 != 0 }, as: UTF8.self) }
        guard Array(header[257..<265]) == magic, Int(text(checksumField), radix: 8) == checksum(of: header),
            header[156] == UInt8(ascii: "0"), let size = Int(text(124..<136), radix: 8), size >= 0
        else { throw isAtStart ? foreign : damaged }
        isAtStart = false
        rest = size
        gap = padding(after: size)
        return ([text(345..<500), text(0..<100)].filter { !$0.isEmpty }.joined(separator: "/"), size)
    }

    /// The next bytes of the present entry; `nil` at its end.
    func read() throws -> [UInt8]? {
        guard rest > 0 else { return nil }
        let bytes = try take(min(rest, 1 << 20))
        rest -= bytes.count
        return bytes
    }

    func readAll(limit: Int) throws -> [UInt8] {
        guard rest <= limit else { throw foreign }
        var bytes: [UInt8] = []
        while let more = try read() { bytes += more }
        return bytes
    }

    private func take(_ count: Int) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        guard count == 0 || gzread(file, &bytes, UInt32(count)) == count else { throw damaged }
        return bytes
    }

    private var damaged: Failure { Failure(.usage, "\(name) is cut off or damaged; nothing was changed") }
}
