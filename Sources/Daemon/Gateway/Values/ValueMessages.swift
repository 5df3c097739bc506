import Environment
import GatewayCore
import Model

/// The moment at which a gateway has read its tables. Only the process that made it can interpret it.
struct ValueCursor: Sendable {
    let process: UInt64
    let time: MonotonicInstant
}

/// Asks a peer for its newest readings. The fields are encoded in this order, and further bytes are ignored.
struct ValueQuestion: Sendable {
    /// Of the last complete answer; `nil` asks for all series.
    var since: ValueCursor?
    /// The first row of this page.
    var place = 0
    /// The gateways that answer for themselves. Of all others, the peer reports its copies.
    var answering: [String]
}

/// One page of newest readings. The fields are encoded in this order, and further bytes are ignored.
///
/// An entry is a ``StoredReadingRecord``, the optional age of its arrival, its interval or 0, and its last values.
struct ValueAnswer: Sendable {
    /// Some 200 kB.
    static let entryLimit = 1000

    let cursor: ValueCursor
    /// The first row of the next page; `nil` after the last.
    var next: Int?
    var entries: [LatestTable.Entry] = []
}

extension ValueCursor {
    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.append(fixed: process)
        bytes.append(signed: time.nanoseconds)
    }

    fileprivate init(_ reader: inout ByteReader) throws {
        process = try reader.fixed(UInt64.self)
        time = MonotonicInstant(nanoseconds: try reader.signed())
    }
}

extension ValueQuestion {
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(optional: since) { $1.append(to: &$0) }
        bytes.append(varint: UInt64(place))
        bytes.append(list: answering) { $0.append(text: $1) }
        return bytes
    }

    init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        since = try reader.optional { try ValueCursor(&$0) }
        place = try reader.count(limit: 2 * Limits.series, "place")
        answering = try reader.list(limit: encoded.count, "gateways") { try $0.text(limit: encoded.count, "gateway") }
    }
}

extension ValueAnswer {
    init(to question: ValueQuestion, from core: GatewayCore, owners: LogOwners, at cursor: ValueCursor) {
        self.init(cursor: cursor)
        let since = question.since?.process == cursor.process ? question.since?.time : nil
        // Between evictions the tables only grow, so a later page may repeat a row, but skips none.
        for place in (0..<core.latest.count + core.copiedLatest.count).dropFirst(question.place) {
            guard entries.count < Self.entryLimit else {
                next = place
                return
            }
            let isOwn = place < core.latest.count
            let table = isOwn ? core.latest : core.copiedLatest
            let row = isOwn ? place : place - core.latest.count
            if let since, !table.hasChanged(at: row, since: since) { continue }
            let entry = table.entry(at: row, values: Limits.historyValues)
            let owner = owners[entry]
            // A replaced card had the same name, and its successor lacks its readings.
            let isAnswering =
                question.answering.contains(owner.name) && core.isPresent(owner.node)
            guard isOwn || !isAnswering else { continue }
            entries.append(
                LatestTable.Entry(
                    stored: entry.stored, owner: owner.node, arrival: entry.arrival, history: entry.history,
                    interval: entry.interval))
        }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        cursor.append(to: &bytes)
        bytes.append(optional: next) { $0.append(varint: UInt64($1)) }
        bytes.append(list: entries) { bytes, entry in
            bytes.append(blob: StoredReadingRecord(stored: entry.stored, owner: entry.owner).encoded)
            bytes.append(optional: entry.arrival) { $0.append(duration: $1.duration(to: cursor.time)) }
            bytes.append(varint: UInt64((entry.interval ?? .zero).nanoseconds / 1_000_000))
            bytes.append(list: entry.history) { $0.append(fixed: $1.bitPattern) }
        }
        return bytes
    }

    init(encoded: [UInt8], now: MonotonicInstant) throws {
        var reader = ByteReader(encoded)
        cursor = try ValueCursor(&reader)
        next = try reader.optional { try $0.count(limit: 2 * Limits.series, "place") }
        entries = try reader.list(limit: Self.entryLimit, "entries") { try Self.entry(&$0, now: now) }
    }

    private static func entry(_ reader: inout ByteReader, now: MonotonicInstant) throws -> LatestTable.Entry {
        let record = StoredReadingRecord(encoded: try reader.blob(limit: 1 << 16, "reading"))
        let age = try reader.optional { try $0.duration() }
        let interval = UInt32(clamping: try reader.varint())
        let history = try reader.list(limit: Limits.historyValues, "values") {
            Float(bitPattern: try $0.fixed(UInt32.self))
        }
        // The sum of the two parts of a stamp must not overflow.
        guard let record, record.owner != nil, case let timestamp = record.stored.reading.timestamp,
            max(timestamp.uptime.rawValue.magnitude, timestamp.wallOffset.rawValue.magnitude) < 1 << 60
        else { throw FormatError.invalid("reading") }
        return LatestTable.Entry(
            stored: record.stored, owner: record.owner, arrival: age.map { now.advanced(by: .zero - $0) },
            history: history, interval: interval > 0 ? .milliseconds(interval) : nil)
    }
}
