import Devices
import Model

extension JSONValue {
    /// Reads CBOR (RFC 8949). Integer keys become their digits, byte strings hexadecimal text, and NaN `null`.
    init(cbor bytes: [UInt8]) throws(Rejection) {
        var reader = ByteReader(bytes, bytes.indices)
        do throws(FormatError) {
            self = try reader.cborItem(depth: 0)
            guard reader.isAtEnd else { throw .invalid("trailing bytes") }
        } catch {
            throw Rejection(.malformed, "byte \(reader.position): not CBOR")
        }
    }
}

extension ByteReader {
    fileprivate mutating func cborItem(depth: Int) throws(FormatError) -> JSONValue {
        guard depth < Limits.jsonDepth else { throw .invalid("depth") }
        let head = try byte()
        let major = head >> 5
        let size = head & 31
        var argument = UInt64(size)
        switch size {
        case ..<24: break
        case 24...27:
            argument = 0
            for _ in 0..<1 << Int(size - 24) { argument = try argument << 8 | UInt64(byte()) }
        case 31 where major == 4 || major == 5: argument = .max
        default: throw .invalid("length")
        }
        switch major {
        case 0: return .number(String(argument))
        case 1: return .number(String(-1 - Int128(argument)))
        case 2:
            let data = try part(Int(clamping: argument))
            return .text(bytes[data.position..<data.end].map { String(Int($0) + 256, radix: 16).dropFirst() }.joined())
        case 3: return .text(try part(Int(clamping: argument)).remainingText)
        case 4, 5:
            var elements = [JSONValue]()
            var members = [JSONValue.Member]()
            for _ in 0..<argument {
                if size == 31, !isAtEnd, bytes[position] == 0xFF {
                    _ = try byte()
                    break
                }
                let item = try cborItem(depth: depth + 1)
                if major == 4 {
                    elements.append(item)
                } else {
                    members.append(.init(name: item.plain, value: try cborItem(depth: depth + 1)))
                }
            }
            return major == 4 ? .array(elements) : .object(members)
        case 6:
            let item = try cborItem(depth: depth + 1)
            // Tag 4 is a decimal fraction: exponent and mantissa.
            guard argument == 4, item.elements.count == 2 else { return item }
            return .number("\(item.elements[1].plain)e\(item.elements[0].plain)")
        default:
            let number: Double
            switch size {
            case 20, 21: return .flag(size == 21)
            case 25: number = Double(Float16(bitPattern: UInt16(argument)))
            case 26: number = Double(decimal: Float(bitPattern: UInt32(argument)))
            case 27: number = Double(bitPattern: argument)
            default: return .null
            }
            return number.isNaN ? .null : .number(number.description)
        }
    }
}
