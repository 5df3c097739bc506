package import Model

/// One applied site file, with the passwords, tokens and certificates that it names.
///
/// | field | form |
/// |---|---|
/// | format | the byte 1 |
/// | number, id | varint; 8 bytes |
/// | author, time | text; signed varint, milliseconds of Unix time |
/// | predecessors | varint count; 8 bytes of id each |
/// | text | varint count; bytes |
/// | files | varint count; each: its name as text, then varint count and bytes |
/// | hash | 8 bytes, FNV-1a of all bytes before |
package struct SiteVersion: Hashable, Sendable {
    /// Orders versions. Gateways that are separated may give out the same number, and then the id decides.
    package struct Key: Hashable, Comparable, Sendable, CustomStringConvertible {
        package let number: Int
        /// Random.
        package let id: UInt64

        package init(number: Int, id: UInt64) {
            self.number = number
            self.id = id
        }

        package static func < (left: Key, right: Key) -> Bool { (left.number, left.id) < (right.number, right.id) }

        /// `7-3fa2`.
        package var description: String { "\(number)-" + [UInt8(id >> 56), UInt8(id >> 48 & 0xFF)].hexText }
    }

    /// All but the contents.
    package struct Header: Hashable, Sendable {
        package let key: Key
        /// The gateway on which it was applied.
        package let author: String
        package let time: UnixTime
        /// The ids of the versions that its author had.
        let predecessors: [UInt64]
    }

    package static let textLimit = 256 << 10
    /// Bytes of all files together. A bundle of all public authorities has 220 KiB.
    package static let fileBytesLimit = 512 << 10
    package static let fileLimit = 128
    package static let fileNameBytes = 4096
    static let numberLimit = 1 << 48

    package let header: Header
    package let text: [UInt8]
    /// By their names as the text has them.
    package let files: [String: [UInt8]]

    package init(_ header: Header, text: [UInt8], files: [String: [UInt8]]) {
        self.header = header
        self.text = text
        self.files = files
    }

    /// ``files`` without the generated passwords, which a rollback leaves as they are.
    package var namedFiles: [String: [UInt8]] { files.filter { !$0.key.hasPrefix("(") } }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        bytes.append(key: header.key)
        bytes.append(text: header.author)
        bytes.append(signed: header.time.rawValue)
        bytes.append(list: header.predecessors) { $0.append(fixed: $1) }
        bytes.append(blob: text)
        bytes.append(list: files.sorted { $0.key < $1.key }) { bytes, file in
            bytes.append(text: file.key)
            bytes.append(blob: file.value)
        }
        bytes.append(fixed: bytes.stableHash)
        return bytes
    }

    package init(encoded: [UInt8]) throws {
        var tail = ByteReader(encoded, (encoded.count - 8)..<encoded.count)
        var reader = ByteReader(encoded, 0..<max(0, encoded.count - 8))
        guard try tail.fixed(UInt64.self) == encoded.dropLast(8).stableHash else { throw FormatError.invalid("hash") }
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        header = Header(
            key: try reader.key(), author: try reader.text(limit: 256, "author"),
            time: UnixTime(try reader.signed()),
            predecessors: try reader.list(limit: VersionMachine.listLimit, "predecessors") { try $0.fixed(UInt64.self) }
        )
        text = try reader.blob(limit: Self.textLimit, "text")
        let entries = try reader.list(limit: Self.fileLimit, "files") {
            (try $0.text(limit: Self.fileNameBytes, "name"), try $0.blob(limit: Self.fileBytesLimit, "file"))
        }
        guard entries.reduce(0, { $0 + $1.1.count }) <= Self.fileBytesLimit else { throw FormatError.invalid("files") }
        files = Dictionary(entries) { first, _ in first }
    }
}

extension ByteReader {
    mutating func key() throws(FormatError) -> SiteVersion.Key {
        SiteVersion.Key(number: try count(limit: SiteVersion.numberLimit, "number"), id: try fixed(UInt64.self))
    }
}

extension [UInt8] {
    mutating func append(key: SiteVersion.Key) {
        append(varint: UInt64(key.number))
        append(fixed: key.id)
    }
}
