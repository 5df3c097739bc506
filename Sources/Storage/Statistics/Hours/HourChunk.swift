import LogFormat
package import Model

/// A series as the statistics keep it.
package struct StoredSeries: Hashable, Comparable, Sendable {
    /// With the unit of its readings.
    package let series: Series
    /// The gateway whose hardware it is; `nil` if any gateway may store it.
    package let node: NodeID?

    package init(_ series: Series, node: NodeID?) {
        self.series = series
        self.node = node
    }

    package static func < (left: StoredSeries, right: StoredSeries) -> Bool {
        let zero = NodeID(high: 0, low: 0)
        return (left.series, left.node ?? zero) < (right.series, right.node ?? zero)
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(series: series)
        bytes.append(optional: node) { $0.append(node: $1) }
        return bytes
    }

    init(from reader: inout ByteReader) throws {
        series = try reader.series()
        node = try reader.optional { try $0.node() }
    }

    /// For keys of the store. Devices and metrics have no line breaks.
    var name: String {
        [series.device.rawValue, series.metric, series.unit ?? "", node?.description ?? ""].joined(separator: "\n")
    }
}

/// The summaries of one series in one *period* of 1,024 hours, which is one value of the store.
///
/// Its encoding is the byte 1, the ``HourBlock``s as blobs, and the CRC-32C of all that.
struct HourChunk: Sendable {
    private static let blockCount: Int64 = 8
    static let hours = blockCount * HourBlock.hours

    let period: Int64
    private var blocks: [[UInt8]]

    static func period(of hour: Int64) -> Int64 { hour.flooredDivision(by: hours) }
    static func hours(of period: Int64) -> Range<Int64> { period * hours..<(period + 1) * hours }

    init(period: Int64) {
        self.period = period
        blocks = Array(repeating: [], count: Int(Self.blockCount))
    }

    init(_ bytes: [UInt8], period: Int64) throws {
        self.period = period
        var reader = ByteReader(bytes)
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        blocks = try (0..<Self.blockCount).map { _ in try reader.blob(limit: bytes.count, "block") }
        let checksum = CRC32C.checksum(bytes, 0..<reader.position)
        guard try reader.fixed(UInt32.self) == checksum else { throw FormatError.invalid("checksum") }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        for block in blocks { bytes.append(blob: block) }
        bytes.append(fixed: CRC32C.checksum(bytes, 0..<bytes.count))
        return bytes
    }

    func rows(in hours: Range<Int64> = .min ..< .max) throws -> [Summary] {
        var rows: [Summary] = []
        try appendRows(in: hours, to: &rows)
        return rows
    }

    func appendRows(in hours: Range<Int64>, to rows: inout [Summary]) throws {
        for (number, bytes) in zip((period * Self.blockCount)..., blocks)
        where hours.overlaps(number * HourBlock.hours..<(number + 1) * HourBlock.hours) {
            try HourBlock.decode(bytes, block: number, hours: hours, into: &rows)
        }
    }

    /// Returns the first hour from this one on that has a row.
    func nextHour(from hour: Int64) throws -> Int64? {
        for (number, bytes) in zip((period * Self.blockCount)..., blocks) where (number + 1) * HourBlock.hours > hour {
            if let next = try HourBlock.hours(in: bytes).first(where: { $0 >= hour }) { return next }
        }
        return nil
    }

    /// Without the blocks that have none of these hours.
    func keeping(_ hours: Range<Int64>) -> HourChunk {
        var part = self
        for (number, index) in zip((period * Self.blockCount)..., blocks.indices)
        where !hours.overlaps(number * HourBlock.hours..<(number + 1) * HourBlock.hours) {
            part.blocks[index] = []
        }
        return part
    }

    /// Each block begins with its number of rows.
    var rowCount: Int {
        blocks.reduce(0) { sum, bytes in
            var reader = ByteReader(bytes)
            return sum + ((try? reader.count(limit: Int(HourBlock.hours), "rows")) ?? 0)
        }
    }

    /// Replaces the rows of their hours.
    mutating func update(with rows: [Summary]) throws {
        for (number, new) in Dictionary(grouping: rows, by: { $0.hour.flooredDivision(by: HourBlock.hours) }) {
            var all = try self.rows(in: number * HourBlock.hours..<(number + 1) * HourBlock.hours)
            all.replace(with: new)
            blocks[Int(number - period * Self.blockCount)] = HourBlock.encode(all)
        }
    }
}

extension [Summary] {
    /// Each new row replaces that of its hour. The rows stay ascending.
    mutating func replace(with new: [Summary]) {
        guard !new.isEmpty else { return }
        let isContinued: Bool =
            (isEmpty || self[count - 1].hour < new[0].hour)
            && new.indices.dropFirst().allSatisfy { new[$0 - 1].start < new[$0].start }
        guard !isContinued else { return append(contentsOf: new) }
        let hours = Set(new.map(\.hour))
        self = (filter { !hours.contains($0.hour) } + new).sorted { $0.start < $1.start }
    }

    /// Equal on gateways whose rows are equally good.
    var digest: UInt64 {
        reduce(0) { sum, row in
            let parts = [row.start, row.end, Int64(row.count), row.isApproximate ? 1 : 0]
            return sum &+ parts.reduce(0) { ($0 ^ UInt64(bitPattern: $1)).mixed }
        }
    }
}

extension UInt64 {
    /// The finalizer of SplitMix64.
    var mixed: UInt64 {
        let bits = self &+ 0x9E37_79B9_7F4A_7C15
        return bits.avalanched
    }
}
