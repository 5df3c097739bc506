import Model

/// Writes delivery marks. Consecutive marks share the session name, and usually have consecutive message ids: then a
/// mark takes some 4 bytes.
///
/// | field   | encoding | present                                                                            |
/// |---------|----------|------------------------------------------------------------------------------------|
/// | step    | unsigned | always: zigzag of message id - previous id, times 2; plus 1 if the session changes |
/// | session | text     | if the session changes                                                             |
/// | count   | unsigned | always, at least 1: number of marks with consecutive message ids                   |
/// | hashes  | 4 bytes  | for each of these marks                                                            |
struct MarkWriter {
    /// The finished runs; complete after ``flush()``.
    private(set) var bytes: [UInt8] = []
    private var session: String?
    private var message: UInt16 = 0
    /// The open run: the bytes before its count, and its hashes.
    private var head: [UInt8] = []
    private var hashes: [UInt8] = []

    private static let maxCountBytes = 3

    var isEmpty: Bool { bytes.isEmpty && hashes.isEmpty }
    /// Maximum encoded size in bytes.
    var count: Int { bytes.count + head.count + Self.maxCountBytes + hashes.count }

    mutating func append(_ mark: DeliveryMark) {
        let isNew = mark.session != session
        let step = Int16(bitPattern: mark.message &- message)
        if isNew || step != 1 || hashes.isEmpty {
            flush()
            head.append(varint: Int64(step).zigzagged << 1 | (isNew ? 1 : 0))
            if isNew { head.append(text: mark.session) }
        }
        hashes.append(fixed: UInt32(truncatingIfNeeded: mark.hash))
        session = mark.session
        message = mark.message
    }

    /// Call once, at the end.
    mutating func flush() {
        guard !hashes.isEmpty else { return }
        bytes.append(contentsOf: head)
        bytes.append(varint: UInt64(hashes.count / 4))
        bytes.append(contentsOf: hashes)
        head = []
        hashes = []
    }
}

enum MarkReader {
    static func read(from reader: inout ByteReader) throws(FormatError) -> [DeliveryMark] {
        var marks: [DeliveryMark] = []
        var place = MarkPlace()
        while !reader.isAtEnd {
            let session = try place.move(&reader)
            let count = try reader.varint()
            guard count > 0 else { throw .invalid("count of marks") }
            for index in 0..<count {
                if index > 0 { place.message &+= 1 }
                let hash = UInt64(try reader.fixed(UInt32.self))
                marks.append(DeliveryMark(session: session, message: place.message, hash: hash))
            }
        }
        return marks
    }

    /// Reads the marks of blocks before format 4 (``SegmentHeader/packedVersion``). Each has a step of its own and 40
    /// bits of its hash.
    static func readSingle(from reader: inout ByteReader) throws(FormatError) -> [DeliveryMark] {
        var marks: [DeliveryMark] = []
        var place = MarkPlace()
        while !reader.isAtEnd {
            let session = try place.move(&reader)
            let low = UInt64(try reader.fixed(UInt32.self))
            let high = UInt64(try reader.byte())
            marks.append(DeliveryMark(session: session, message: place.message, hash: high << 32 | low))
        }
        return marks
    }
}

/// Session and message id of the previous mark, from which both forms continue.
private struct MarkPlace {
    var session: String?
    var message: UInt16 = 0

    mutating func move(_ reader: inout ByteReader) throws(FormatError) -> String {
        let token = try reader.varint()
        guard token >> 1 <= UInt64(UInt16.max) else { throw .invalid("message id step") }
        if token & 1 == 1 { session = try reader.text(limit: DeliveryMark.sessionBytes, "session") }
        guard let session else { throw .invalid("session") }
        message &+= UInt16(truncatingIfNeeded: (token >> 1).unzigzagged)
        return session
    }
}
