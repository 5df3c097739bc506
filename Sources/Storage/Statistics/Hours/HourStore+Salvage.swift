package import KeyValue
package import Model
package import RingLog

extension HourStore {
    /// What a damaged store still knew.
    package struct Salvage: Sendable {
        /// The chunks that only its directory had.
        package let chunks: [DamagedChunk]
        let summarized: [LogID: OffsetRanges]
    }

    private static let chunksAtOnce = 64

    /// Records which of the damaged chunks the ring cannot replace, and returns these.
    ///
    /// - Parameters:
    ///   - salvage: `nil` if only these chunks were damaged.
    ///   - isExact: `false` if further chunks may be lost. Then each that a series lacks until `now` counts as lost.
    ///   - oldestReading: That of the ring.
    package mutating func recordLoss(
        of chunks: [DamagedChunk], in salvage: Salvage?, isExact: Bool, held: [HeldLog], oldestReading: UnixTime?,
        now: UnixTime
    ) -> [DamagedChunk] {
        var damaged = Set(chunks)
        for series in self.series.sorted() where !isExact {
            let present = periods(of: series)
            let last = HourChunk.period(of: Hour.of(now.rawValue))
            let absent = stride(from: (present.first ?? last) - 1, through: last, by: 1).filter {
                !present.contains($0)
            }
            damaged.formUnion(absent.suffix(Self.lostChunkLimit).map { DamagedChunk(series: series, period: $0) })
        }
        let ranges = Dictionary(held.map { ($0.log, $0.ranges) }) { $1 }
        let summarized = salvage?.summarized ?? summarized
        let ringHasAll =
            !summarized.isEmpty && summarized.allSatisfy { $1.subtracting(ranges[$0] ?? OffsetRanges()).isEmpty }
        let lost = damaged.sorted().filter { chunk in
            guard let oldestReading else { return true }
            // Earlier hours came from a peer, or from a ring before this one.
            return !ringHasAll || Hour.times(HourChunk.hours(of: chunk.period)).upperBound <= oldestReading
        }
        lostChunks = Set(lostChunks.union(lost).sorted().suffix(Self.lostChunkLimit))
        return lost
    }

    /// The times in which answers about a series lack lost hours. Each includes the next reading, which has the whole
    /// rise of a counter since the last one.
    func lostTimes(of series: StoredSeries) async throws -> [Range<Int64>] {
        var times: [Range<Int64>] = []
        for chunk in lostChunks.sorted() where chunk.series == series {
            let hours = HourChunk.hours(of: chunk.period)
            // The ring has replaced the newest hours of the period, if any.
            var next: Summary?
            for period in periods(of: series) where period >= chunk.period && next == nil {
                next = try await rows(of: series, in: HourChunk.hours(of: period)).first
            }
            guard next?.hour != hours.lowerBound else { continue }
            times.append(hours.lowerBound * Hour.length..<(next.map { $0.start + 1 } ?? hours.upperBound * Hour.length))
        }
        return times
    }

    /// Makes a store consistent that may have lost any entry, and returns the chunks that only its directory still has.
    ///
    /// The chunks are the truth. Their rows become foreign, like those of a peer, and the progress is dropped. So the
    /// whole ring is summarized again, which fills gaps and counts no reading twice. It may be broken off and repeated.
    func reconcile() async throws(KeyValueError) -> [DamagedChunk] {
        var lost = Set(
            directory.flatMap { series, entries in entries.keys.map { DamagedChunk(series: series, period: $0) } })
        var last: String?
        while case let page = try await store.scan(Self.chunks, prefix: "", after: last, limit: Self.chunksAtOnce),
            !page.isEmpty
        {
            var writes: [KeyValueWrite] = []
            for entry in page {
                let place = DamagedChunk(key: entry.key)
                if let place, Self.rewrite(entry.value, at: place, to: &writes) {
                    lost.remove(place)
                } else {
                    if let place { lost.insert(place) }
                    writes.append(.delete(Self.chunks, key: entry.key))
                }
            }
            try await store.apply(writes)
            last = page.last?.key
        }
        let sorted = lost.sorted()
        var writes = sorted.map { KeyValueWrite.delete(Self.directorySpace, key: Self.key($0.series, $0.period)) }
        writes += [.delete(Self.state, key: "progress"), KeyValueWrite(KeySpace.salvageMark, value: nil)]
        for start in stride(from: 0, to: writes.count, by: KeyValueLimits.batchWrites) {
            try await store.apply(Array(writes[start...].prefix(KeyValueLimits.batchWrites)))
        }
        return sorted
    }

    /// Returns `false` if the chunk cannot be read.
    private static func rewrite(_ bytes: [UInt8], at place: DamagedChunk, to writes: inout [KeyValueWrite]) -> Bool {
        guard var rows = try? HourChunk(bytes, period: place.period).rows(), !rows.isEmpty else { return false }
        for index in rows.indices { rows[index].isForeign = true }
        var chunk = HourChunk(period: place.period)
        guard (try? chunk.update(with: rows)) != nil else { return false }
        write(chunk, rows: rows, of: place.series, to: &writes)
        return true
    }
}

extension HourStore.DamagedChunk: Comparable {
    /// The chunk that a key of the store stands for; `nil` for any other entry.
    package init?(_ key: EntryKey) {
        guard key.space == HourStore.chunks else { return nil }
        self.init(key: key.text)
    }

    fileprivate init?(key: String) {
        let parts = key.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard parts.count >= 5, let period = Int64(parts[0]), period.magnitude < 1 << 26,
            let device = DeviceID(validating: parts[1]), let node = parts.last
        else { return nil }
        let unit = parts[3..<parts.count - 1].joined(separator: "\n")
        let series = Series(device: device, metric: parts[2], unit: unit.isEmpty ? nil : unit)
        self.init(series: StoredSeries(series, node: NodeID(hex: node)), period: period)
    }

    init(from reader: inout ByteReader) throws {
        self.init(series: try StoredSeries(from: &reader), period: try reader.signed())
        guard period.magnitude < 1 << 26 else { throw FormatError.invalid("period") }
    }

    var encoded: [UInt8] {
        var bytes = series.encoded
        bytes.append(signed: period)
        return bytes
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.period, left.series) < (right.period, right.series)
    }

    /// Such as `meter/energy from 2026-01-05 to 2026-02-17`.
    package var text: String {
        let hours = HourChunk.hours(of: period)
        let days = [hours.lowerBound, hours.upperBound - 1].map { UnixTime($0 * Hour.length).iso8601.prefix(10) }
        return "\(series.series) from \(days[0]) to \(days[1])"
    }
}
