// Pure.
import LogFormat
import Model

/// The set of durable messages, its limits, and the changes that the ring has yet to learn.
struct StoredStamps: Sendable {
    private(set) var set: StampSet
    var unsaved = StampUpdate()
    private let expiryHours: UInt32
    /// Their number after the last trim.
    private var trimmedStreams = 0

    /// So many streams are kept however old they are: a board may return after months, with the queue of its broker.
    /// They take 12 KiB.
    private static let lastingStreams = 1024
    /// A gateway has at most as many series.
    private static let streamLimit = Limits.series

    init(_ saved: StampSet, sessionExpiry: Duration) {
        set = saved
        expiryHours = UInt32(clamping: sessionExpiry.components.seconds / 3600 + 1)
    }

    mutating func addOwn(_ marks: StampSet) { set.formUnion(marks) }

    mutating func merge(_ marks: StampSet) {
        let news = marks.subtracting(set)
        set.formUnion(news)
        unsaved.merged.formUnion(news)
    }

    mutating func limitRanges(of stream: StampStream) { set.limitRanges(of: stream) }

    /// Forgets the streams that no session can still have messages of, and the oldest beyond the limit. Returns them.
    mutating func trim() -> [StampStream] {
        guard set.parts.count > max(Self.lastingStreams, trimmedStreams) + Self.lastingStreams / 8 else { return [] }
        let streams = set.streamsByAge
        let newest = streams[streams.count - 1].hour
        let expired = streams.dropLast(Self.lastingStreams).count { newest - $0.hour > expiryHours }
        let forgotten = streams.prefix(max(expired, streams.count - Self.streamLimit)).map(\.stream)
        set.forget(forgotten)
        unsaved.forgotten += forgotten
        trimmedStreams = set.parts.count
        return forgotten
    }
}
