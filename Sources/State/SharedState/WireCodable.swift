// Pure.
package import Model

/// A value in a message or a record: its fields in order, numbers as LEB128, texts and lists after their length.
/// Readers ignore bytes after the last field of a message or record, so later versions can add fields there.
package protocol WireCodable {
    init(from reader: inout ByteReader) throws(FormatError)
    func write(to bytes: inout [UInt8])
}

extension WireCodable {
    package init(encoded bytes: [UInt8]) throws(FormatError) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        try self.init(from: &reader)
    }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(96)
        write(to: &bytes)
        return bytes
    }
}

extension ByteReader {
    package mutating func read<Field: WireCodable>() throws(FormatError) -> Field { try Field(from: &self) }
}

extension [UInt8] {
    package mutating func append<each Field: WireCodable>(tag: UInt8? = nil, fields: repeat each Field) {
        if let tag { append(tag) }
        repeat (each fields).write(to: &self)
    }
}

extension UInt64: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) { self = try reader.varint() }
    package func write(to bytes: inout [UInt8]) { bytes.append(varint: self) }
}

extension Int64: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) { self = try reader.signed() }
    package func write(to bytes: inout [UInt8]) { bytes.append(signed: self) }
}

extension Bool: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) { self = try reader.byte() != 0 }
    package func write(to bytes: inout [UInt8]) { bytes.append(self ? 1 : 0) }
}

extension String: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) { self = try reader.text(limit: 1 << 16, "text") }
    package func write(to bytes: inout [UInt8]) { bytes.append(text: self) }
}

extension BucketKey: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try reader.text(limit: StateLimits.keyBytes, "key"))
    }
    package func write(to bytes: inout [UInt8]) { bytes.append(text: description) }
}

extension Optional: WireCodable where Wrapped: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        self = try Bool(from: &reader) ? .some(try Wrapped(from: &reader)) : .none
    }

    package func write(to bytes: inout [UInt8]) {
        (self != nil).write(to: &bytes)
        self?.write(to: &bytes)
    }
}

extension Array: WireCodable where Element: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        self = []
        for _ in 0..<(try reader.varint()) { append(try Element(from: &reader)) }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.append(varint: UInt64(count))
        for element in self { element.write(to: &bytes) }
    }
}

extension Dictionary: WireCodable where Key: WireCodable & Comparable, Value: WireCodable {
    package init(from reader: inout ByteReader) throws(FormatError) {
        self = [:]
        for _ in 0..<(try reader.varint()) {
            let key = try Key(from: &reader)
            self[key] = try Value(from: &reader)
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.append(varint: UInt64(count))
        for (key, value) in sortedByKey { bytes.append(fields: key, value) }
    }
}
