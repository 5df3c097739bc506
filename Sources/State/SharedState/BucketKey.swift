/// A key of a bucket or of a store. Keys are compared by their UTF-8 bytes, as stores and MQTT compare them; `String`
/// would take two spellings of `é` for one key.
public struct BucketKey: Hashable, Comparable, Sendable, ExpressibleByStringInterpolation, CustomStringConvertible {
    /// The key as text.
    public let description: String

    /// Makes a key. A ``Replica`` refuses requests whose keys are beyond ``StateLimits``.
    public init(_ text: String) { description = text }

    /// Makes a key from a literal.
    public init(stringLiteral text: String) { description = text }

    /// `true` if the key's bytes begin with those of `prefix`.
    public func hasPrefix(_ prefix: BucketKey) -> Bool { description.utf8.starts(with: prefix.description.utf8) }

    /// The rest of the key after `prefix`; `nil` if it has another prefix.
    public func removingPrefix(_ prefix: BucketKey) -> BucketKey? {
        guard hasPrefix(prefix) else { return nil }
        return BucketKey(String(decoding: description.utf8.dropFirst(prefix.byteCount), as: UTF8.self))
    }

    /// Compares bytes.
    public static func == (left: BucketKey, right: BucketKey) -> Bool {
        left.description.utf8.elementsEqual(right.description.utf8)
    }

    /// Orders by bytes.
    public static func < (left: BucketKey, right: BucketKey) -> Bool {
        left.description.utf8.lexicographicallyPrecedes(right.description.utf8)
    }

    var byteCount: Int { description.utf8.count }
}

extension Dictionary where Key: Comparable {
    /// The elements in an order that is the same in every process.
    package var sortedByKey: [Element] { sorted { $0.key < $1.key } }
}
