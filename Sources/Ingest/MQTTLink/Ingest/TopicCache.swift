import Glibc
import Model

/// Reuses one `String` for each topic, because a link receives the same few topics again and again.
struct TopicCache {
    /// More topics than a normal link has. At this limit the cache is cleared.
    static let limit = 4096

    private var topics: [UInt64: String] = [:]

    mutating func string(_ topic: UnsafePointer<CChar>) -> String {
        let length = strlen(topic)
        let key = UnsafeRawBufferPointer(start: topic, count: length).stableHash
        if let known = topics[key], known.utf8.count == length, Self.equal(known, topic, length) { return known }
        let string = String(cString: topic)
        if topics.count >= Self.limit { topics.removeAll(keepingCapacity: true) }
        topics[key] = string
        return string
    }

    private static func equal(_ known: String, _ topic: UnsafePointer<CChar>, _ length: Int) -> Bool {
        known.utf8.withContiguousStorageIfAvailable { memcmp($0.baseAddress!, topic, length) == 0 } ?? false
    }
}
