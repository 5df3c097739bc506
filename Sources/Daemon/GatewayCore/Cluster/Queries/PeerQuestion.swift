package import Model
import Replication
import RingLog

/// Identifies one question for a page. The asking gateway draws it at random, so that it recognizes answers that are
/// not for it.
package struct QuestionID: Hashable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// The filter of a query for stored readings.
package struct QueryWish: Hashable, Sendable {
    /// Readings are included if one of these matches their series, or if there are none. At most ``QueryLimits/globs``.
    package let globs: [Glob]
    /// Inclusive.
    package let from: UnixTime?
    /// Exclusive.
    package let to: UnixTime?
    package let newestFirst: Bool

    package init(globs: [Glob], from: UnixTime?, to: UnixTime?, newestFirst: Bool) {
        self.globs = globs
        self.from = from
        self.to = to
        self.newestFirst = newestFirst
    }

    func matches(_ series: Series) -> Bool { globs.isEmpty || globs.contains { $0.matches(series) } }
}

/// A question to one holder for the next page of its readings of some logs.
struct PeerQuestion: Hashable, Sendable {
    struct Part: Hashable, Sendable {
        let name: LogName
        var ranges: OffsetRanges
    }

    let wish: QueryWish
    /// Each log at most once.
    var parts: [Part]
    /// The last place of the readings that were answered already.
    var after: QueryPlace?
    /// Readings of the page at most.
    var limit: Int
}

/// A message about a question, in a frame of its own. It may be repeated, delayed or lost.
enum QueryFrame: Hashable, Sendable {
    case question(QuestionID, PeerQuestion)
    /// `held`: the ranges of each part that the holder has and answers for. `bytes` is a ``ReadingPage`` with all
    /// matching readings of these ranges up to `end`, or to the end of the ranges if that is `nil`. It is empty if no
    /// reading matches.
    case answer(QuestionID, held: [OffsetRanges], end: QueryPlace?, bytes: [UInt8])
    /// Too many questions wait already. Ask again later, or ask another holder.
    case busy(QuestionID)
    /// The holder cannot answer. Ask another one.
    case refused(QuestionID)
}

/// | field | form |
/// |---|---|
/// | version | one byte, 1 |
/// | kind | one byte: 1 question, 2 answer, 3 busy, 4 refused |
/// | id | 8 bytes |
/// | flags (1) | one byte: 1 newest first, 2 has `from`, 4 has `to`, 8 has `after` |
/// | from, to (1) | signed varint each, Unix milliseconds |
/// | after (1), end (2) | signed varint of Unix milliseconds, log id 8 bytes, varint offset |
/// | limit (1) | varint |
/// | globs (1) | varint count, texts after their length |
/// | parts (1) | varint count; each: node id 16 bytes, log id 8 bytes, ranges: see ``OffsetRanges`` |
/// | flags (2) | one byte: 1 has `end` |
/// | held (2) | varint count; ranges each |
/// | bytes (2) | varint length, bytes |
///
/// Fields that later versions append are ignored.
extension QueryFrame {
    private static let version: UInt8 = 1

    /// `true` for a question, `false` for an answer.
    static func isQuestion(_ bytes: [UInt8]) -> Bool { bytes.count > 1 && bytes[0] == version && bytes[1] == 1 }

    /// The id of a frame of any kind.
    static func id(of bytes: [UInt8]) -> QuestionID? {
        guard bytes.count > 2, bytes[0] == version else { return nil }
        var reader = ByteReader(bytes, 2..<bytes.count)
        guard let id = try? reader.fixed(UInt64.self) else { return nil }
        return QuestionID(id)
    }

    /// At most 66 KiB.
    var encoded: [UInt8] {
        var bytes = [Self.version]
        switch self {
        case .question(let id, let question):
            bytes.append(1)
            bytes.append(fixed: id.rawValue)
            question.append(to: &bytes)
        case .answer(let id, let held, let end, let page):
            bytes.reserveCapacity(page.count + 256)
            bytes.append(2)
            bytes.append(fixed: id.rawValue)
            bytes.append(end == nil ? 0 : 1)
            if let end { bytes.append(end) }
            bytes.append(varint: UInt64(held.count))
            for ranges in held { ranges.append(to: &bytes, limit: QueryLimits.ranges) }
            bytes.append(blob: page)
        case .busy(let id):
            bytes.append(3)
            bytes.append(fixed: id.rawValue)
        case .refused(let id):
            bytes.append(4)
            bytes.append(fixed: id.rawValue)
        }
        return bytes
    }

    init(decoding bytes: [UInt8]) throws(FormatError) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard try reader.byte() == Self.version else { throw .invalid("version of a question") }
        let kind = try reader.byte()
        let id = QuestionID(try reader.fixed(UInt64.self))
        switch kind {
        case 1: self = .question(id, try PeerQuestion(from: &reader))
        case 2:
            let end = try reader.byte() & 1 == 0 ? nil : try reader.place()
            var held: [OffsetRanges] = []
            for _ in 0..<(try reader.count(limit: QueryLimits.parts, "parts")) {
                held.append(try OffsetRanges(from: &reader, limit: QueryLimits.ranges))
            }
            self = .answer(id, held: held, end: end, bytes: try reader.blob(limit: 64 << 10, "page"))
        case 3: self = .busy(id)
        case 4: self = .refused(id)
        default: throw .invalid("kind of a question")
        }
    }
}

extension PeerQuestion {
    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.append(
            (wish.newestFirst ? 1 : 0) | (wish.from == nil ? 0 : 2) | (wish.to == nil ? 0 : 4) | (after == nil ? 0 : 8))
        if let from = wish.from { bytes.append(signed: from.rawValue) }
        if let to = wish.to { bytes.append(signed: to.rawValue) }
        if let after { bytes.append(after) }
        bytes.append(varint: UInt64(limit))
        bytes.append(varint: UInt64(wish.globs.count))
        for glob in wish.globs { bytes.append(text: glob.pattern) }
        bytes.append(varint: UInt64(parts.count))
        for part in parts {
            bytes.append(logName: part.name)
            part.ranges.append(to: &bytes, limit: QueryLimits.ranges)
        }
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        let flags = try reader.byte()
        let from = flags & 2 == 0 ? nil : UnixTime(try reader.signed())
        let to = flags & 4 == 0 ? nil : UnixTime(try reader.signed())
        let after = flags & 8 == 0 ? nil : try reader.place()
        let limit = try reader.count(limit: QueryLimits.pageReadings, "limit")
        guard limit > 0 else { throw .invalid("limit") }
        var globs: [Glob] = []
        for _ in 0..<(try reader.count(limit: QueryLimits.globs, "globs")) {
            globs.append(Glob(try reader.text(limit: QueryLimits.globBytes, "glob")))
        }
        var parts: [Part] = []
        var ranges = 0
        for _ in 0..<(try reader.count(limit: QueryLimits.parts, "parts")) {
            let name = try reader.logName()
            let part = Part(name: name, ranges: try OffsetRanges(from: &reader, limit: QueryLimits.ranges))
            ranges += part.ranges.ranges.count
            guard ranges <= QueryLimits.questionRanges, !parts.contains(where: { $0.name.log == name.log }) else {
                throw .invalid("parts")
            }
            parts.append(part)
        }
        let wish = QueryWish(globs: globs, from: from, to: to, newestFirst: flags & 1 == 1)
        self.init(wish: wish, parts: parts, after: after, limit: limit)
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ place: QueryPlace) {
        append(signed: place.time.rawValue)
        append(fixed: place.log.rawValue)
        append(varint: place.offset.rawValue)
    }
}

extension ByteReader {
    fileprivate mutating func place() throws(FormatError) -> QueryPlace {
        let time = UnixTime(try signed())
        let log = LogID(try fixed(UInt64.self))
        return QueryPlace(time: time, log: log, offset: Offset(try varint()))
    }
}
