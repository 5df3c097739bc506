import Model

/// The member that tells an object from the others of its list. Sensors on a bus, or stations that received a message,
/// may change their position in a list, but not this member.
package struct ElementName: Hashable, Sendable {
    /// The kinds of such members, the best first.
    enum Rank: Comparable {
        case id, name
        /// Such as `gatewayId` or `sensor_id`.
        case otherID
        case valueType
        /// One of ``senderKeys``, or an address.
        case sender
    }

    let key: String
    /// A short text or a whole number.
    let value: String
    let rank: Rank

    /// Members that say whose values an element has.
    static let senderKeys = Set(
        "sensor channel ch device node mac serial sn probe location room zone phase port pin".split(separator: " ").map(
            String.init))

    /// `true` if the decoder `json` puts the value into the names of series, in place of the position.
    var isInSeriesNames: Bool { rank != .sender }

    /// As a part of a path: `channel=2`.
    var selector: String { key + "=" + value }

    init?(key: String, value: String) {
        guard let rank = Self.rank(ArraySlice(key.utf8)), (1...Self.lengthLimit).contains(value.utf8.count) else {
            return nil
        }
        self.key = key
        self.value = value
        self.rank = rank
    }

    init?(of element: JSONValue) {
        let names = element.members.compactMap {
            $0.value.scalar == nil ? nil : Self(key: $0.name, value: $0.value.plain)
        }
        guard let best = names.min(by: { $0.rank < $1.rank }) else { return nil }
        self = best
    }

    /// Longer values are not names.
    private static let lengthLimit = 64

    /// Searches the direct members of the object that begins at `start`. Accepts any bytes, as the scanner reports
    /// malformed JSON.
    static func find(in bytes: [UInt8], at start: Int) -> ElementName? {
        var best: ElementName?
        var position = start + 1
        var depth = 1
        /// The last text, if it can be a key.
        var key: ArraySlice<UInt8>?
        while position < bytes.count, depth > 0 {
            switch bytes[position] {
            case UInt8(ascii: "\""):
                guard let text = text(in: bytes, at: &position) else { return nil }
                key = depth == 1 ? text : nil
                continue
            case UInt8(ascii: ":") where depth == 1:
                position += 1
                if let key, let rank = rank(key), best.map({ rank < $0.rank }) != false,
                    let name = value(in: bytes, at: position)
                {
                    best = Self(key: String(decoding: key, as: UTF8.self), value: String(decoding: name, as: UTF8.self))
                }
                continue
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            default: break
            }
            position += 1
        }
        return best
    }

    private static func rank(_ key: ArraySlice<UInt8>) -> Rank? {
        let lowered = key.count <= 8 ? String(decoding: key, as: UTF8.self).lowercased() : ""
        if lowered == "id" { return .id }
        if lowered == "name" { return .name }
        if key.elementsEqual("value_type".utf8) { return .valueType }
        if ["Id", "ID", "_id"].contains(where: { key.suffix($0.utf8.count).elementsEqual($0.utf8) }) {
            return .otherID
        }
        return senderKeys.contains(lowered) || ["address", "addr", "lsid"].contains(lowered) ? .sender : nil
    }

    /// Returns the bytes between the quotes, and moves `position` behind the closing quote.
    private static func text(in bytes: [UInt8], at position: inout Int) -> ArraySlice<UInt8>? {
        let start = position + 1
        position = start
        while position < bytes.count, bytes[position] != UInt8(ascii: "\"") {
            position += bytes[position] == UInt8(ascii: "\\") ? 2 : 1
        }
        guard position < bytes.count else { return nil }
        position += 1
        return bytes[start..<position - 1]
    }

    private static func value(in bytes: [UInt8], at place: Int) -> ArraySlice<UInt8>? {
        var start = place
        while start < bytes.count, bytes[start] <= 0x20 { start += 1 }
        guard start < bytes.count else { return nil }
        if bytes[start] == UInt8(ascii: "\"") {
            var position = start
            // Names with escapes are rare. Their elements use the index instead, which saves unescaping the name.
            guard let name = text(in: bytes, at: &position), (1...lengthLimit).contains(name.count),
                !name.contains(UInt8(ascii: "\\"))
            else { return nil }
            return name
        }
        let digits = bytes[start...].prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        guard (1...lengthLimit).contains(digits.count), digits.endIndex < bytes.count,
            !".eE".utf8.contains(bytes[digits.endIndex])
        else { return nil }
        return digits
    }
}

/// An element of a list that has a name of its own, but whose series are named by its position.
package struct ListElement: Hashable, Sendable {
    /// The beginning of the metrics of the list's elements: `probes.`
    var list: String
    let position: Int
    let name: ElementName
}
