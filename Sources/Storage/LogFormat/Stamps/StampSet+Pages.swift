package import Model

// A set is stored and sent in pages, each of which is a set by itself. A page is a sequence of these:
//
// | field  | form                                                                     | present                         |
// |--------|--------------------------------------------------------------------------|---------------------------------|
// | flags  | bit 0: run; bit 1: route; bit 2: hour; bits 4 to 7: count of ranges - 1  | always                          |
// | run    | 8 bytes                                                                  | if it differs from the previous |
// | route  | 4 bytes                                                                  | the same                        |
// | hour   | varint                                                                   | the same                        |
// | birth  | varint: the difference from the previous, unless run or route is present | always                          |
// | ranges | varint each: the distance from the previous range or from 0, the length  | always                          |
extension StampSet {
    private static let rangesAtOnce = 16
    private static let (hasRun, hasRoute, hasHour): (UInt8, UInt8, UInt8) = (1, 2, 4)

    /// Each fits a small record of the ring. Equal sets have equal pages.
    package var pages: [[UInt8]] {
        var pages: [[UInt8]] = []
        var page: [UInt8] = []
        var previous: (stream: StampStream, hour: UInt32)?
        for (stream, part) in parts.sorted(by: { $0.key < $1.key }) {
            for start in stride(from: 0, to: part.rangeCount, by: Self.rangesAtOnce) {
                let ranges = start..<min(start + Self.rangesAtOnce, part.rangeCount)
                let end = page.count
                Self.write(stream, part, ranges, after: previous, to: &page)
                if page.count > StateKey.valueBytes {
                    pages.append(Array(page[..<end]))
                    page = []
                    Self.write(stream, part, ranges, after: nil, to: &page)
                }
                previous = (stream, part.hour)
            }
        }
        return page.isEmpty ? pages : pages + [page]
    }

    private static func write(
        _ stream: StampStream, _ part: Part, _ ranges: Range<Int>,
        after previous: (stream: StampStream, hour: UInt32)?, to page: inout [UInt8]
    ) {
        var flags = UInt8(ranges.count - 1) << 4
        if stream.run != previous?.stream.run { flags |= hasRun }
        if stream.route != previous?.stream.route { flags |= hasRoute }
        if part.hour != previous?.hour { flags |= hasHour }
        page.append(flags)
        if flags & hasRun != 0 { page.append(fixed: stream.run) }
        if flags & hasRoute != 0 { page.append(fixed: stream.route) }
        if flags & hasHour != 0 { page.append(varint: UInt64(part.hour)) }
        page.append(varint: stream.birth - (flags & (hasRun | hasRoute) == 0 ? previous?.stream.birth ?? 0 : 0))
        var end: UInt64 = 0
        for index in ranges {
            let range = part.range(at: index)
            page.append(varint: range.lowerBound.rawValue - end)
            page.append(varint: range.length)
            end = range.upperBound.rawValue
        }
    }

    /// Arbitrary bytes give a set or an error, and never trap.
    package init(page: [UInt8]) throws(FormatError) {
        var reader = ByteReader(page, 0..<page.count)
        var stream = StampStream(run: 0, route: 0, birth: 0)
        var hour: UInt32 = 0
        while !reader.isAtEnd {
            let flags = try reader.byte()
            let run = flags & Self.hasRun == 0 ? stream.run : try reader.fixed(UInt64.self)
            let route = flags & Self.hasRoute == 0 ? stream.route : try reader.fixed(UInt32.self)
            if flags & Self.hasHour != 0 { hour = UInt32(try reader.count(limit: Int(Self.lastHour), "hour")) }
            let base = flags & (Self.hasRun | Self.hasRoute) == 0 ? stream.birth : 0
            stream = StampStream(run: run, route: route, birth: try Self.number(after: base, &reader))
            var part = Part()
            var end: UInt64 = 0
            for _ in 0...flags >> 4 {
                let first = try Self.number(after: end, &reader)
                end = try Self.number(after: first, &reader)
                guard first < end else { throw .invalid("range of stamps") }
                part.insert(Offset(first)..<Offset(end), hour: hour)
            }
            parts[stream, default: Part()].formUnion(part)
        }
    }

    private static func number(after base: UInt64, _ reader: inout ByteReader) throws(FormatError) -> UInt64 {
        let step = try reader.varint()
        guard step <= BrokerStamp.numberLimit - base else { throw .invalid("number of a stamp") }
        return base + step
    }
}

extension StateKey {
    /// Name: broker. A page of a ``StampSet``. Unlike other records, each adds to the earlier ones. Versions that do
    /// not know stamps keep the last page, which is still true.
    package static let stampsKind: UInt8 = 18
}

extension StampSet {
    package func records(of broker: String) -> [Record] {
        pages.map { .state(StateKey(StateKey.stampsKind, broker), $0) }
    }
}

/// Collects the stamps of the entries of one block, and knows a limit for their size.
struct StampWriter {
    private var sets: [(broker: String, set: StampSet)] = []
    private var lastRun: UInt64?
    /// Without the framing of pages.
    private var bytes = 0
    private var nameBytes = 0

    /// The most that one mark adds.
    private static let markBytes = 40
    /// The framing of a record, and the fields that its page repeats.
    private static let pageBytes = 40

    var isEmpty: Bool { sets.isEmpty }

    /// Maximum encoded size in bytes. A page that is followed by another is more than half full.
    var count: Int { bytes + (bytes / (StateKey.valueBytes / 2) + sets.count) * (Self.pageBytes + nameBytes) }

    /// The most that ``append(_:)`` adds to ``count``.
    func maxBytes(_ stamps: EntryStamps) -> Int {
        let name = stamps.broker.utf8.count
        let pages = name > nameBytes ? bytes / (StateKey.valueBytes / 2) + sets.count + 2 : 2
        return stamps.marks.count * Self.markBytes + (isEmpty ? 1 : pages) * (Self.pageBytes + max(name, nameBytes))
    }

    mutating func append(_ stamps: EntryStamps) {
        let index = sets.firstIndex { $0.broker == stamps.broker } ?? sets.count
        if index == sets.count {
            sets.append((stamps.broker, StampSet()))
            nameBytes = max(nameBytes, stamps.broker.utf8.count)
            lastRun = nil
        }
        for mark in stamps.marks {
            let streams = sets[index].set.parts.count
            let newRanges = sets[index].set.insert(mark)
            guard newRanges > 0 else { continue }
            // A range: its number, its length, and its share of the fields that follow every sixteenth range.
            bytes += Self.varintBytes(mark.number) + 3 + 1
            guard sets[index].set.parts.count > streams else { continue }
            // A stream: flags, route, hour and birth.
            bytes += 1 + 4 + 3 + Self.varintBytes(mark.stream.birth)
            if exchange(&lastRun, with: mark.stream.run) != mark.stream.run || sets.count > 1 { bytes += 8 }
        }
    }

    var records: [Record] { sets.flatMap { $0.set.records(of: $0.broker) } }

    private static func varintBytes(_ value: UInt64) -> Int { max(1, (70 - value.leadingZeroBitCount) / 7) }
}
