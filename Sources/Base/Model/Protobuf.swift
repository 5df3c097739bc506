/// The wire format of Protocol Buffers. Sparkplug and Prometheus use a few small, frozen messages, for which generated
/// code and its runtime would add megabytes to every board.
package enum ProtobufValue: Sendable {
    case varint(UInt64)
    case fixed64(UInt64)
    case fixed32(UInt32)
    /// A text, bytes or a nested message.
    case bytes(ByteReader)
}

extension ByteReader {
    /// The next field of a message; `nil` at its end.
    package mutating func protobufField() throws(FormatError) -> (number: UInt64, value: ProtobufValue)? {
        if isAtEnd { return nil }
        let tag = try varint()
        switch tag & 7 {
        case 0: return (tag >> 3, .varint(try varint()))
        case 1: return (tag >> 3, .fixed64(try fixed(UInt64.self)))
        case 2: return (tag >> 3, .bytes(try part(count(limit: end, "length"))))
        case 5: return (tag >> 3, .fixed32(try fixed(UInt32.self)))
        default: throw .invalid("wire type")
        }
    }

    /// The unread bytes as text. Invalid UTF-8 becomes U+FFFD.
    package var remainingText: String { String(decoding: bytes[position..<end], as: UTF8.self) }
}

package struct ProtobufWriter: Sendable {
    package private(set) var bytes: [UInt8] = []

    package init() {}

    package mutating func varint(_ field: UInt64, _ value: UInt64) {
        bytes.append(varint: field << 3)
        bytes.append(varint: value)
    }

    package mutating func double(_ field: UInt64, _ value: Double) {
        bytes.append(varint: field << 3 | 1)
        bytes.append(fixed: value.bitPattern)
    }

    package mutating func text(_ field: UInt64, _ value: String) {
        bytes.append(varint: field << 3 | 2)
        bytes.append(text: value)
    }

    package mutating func message(_ field: UInt64, _ body: (inout ProtobufWriter) -> Void) {
        var nested = ProtobufWriter()
        body(&nested)
        bytes.append(varint: field << 3 | 2)
        bytes.append(blob: nested.bytes)
    }
}
