package import Model

/// | field | form |
/// |---|---|
/// | number of ranges | varint |
/// | per range: distance from the end of the previous one (first: from 0) | varint, 1 or more (first: 0 or more) |
/// | per range: length | varint, 1 or more |
extension OffsetRanges {
    /// Highest offset that is accepted. No log grows this long, and the sum of three such values fits into 64 bits.
    package static let greatest: UInt64 = 1 << 62

    /// Appends at most `limit` of the ranges, see ``bounded(to:)``, in at most 2 + 18 × `limit` bytes.
    package func append(to bytes: inout [UInt8], limit: Int) {
        let kept = bounded(to: limit)
        bytes.append(varint: UInt64(kept.ranges.count))
        var end: UInt64 = 0
        for range in kept.ranges {
            bytes.append(varint: range.lowerBound.rawValue - end)
            bytes.append(varint: range.length)
            end = range.upperBound.rawValue
        }
    }

    /// Reads ranges that ``append(to:limit:)`` wrote. More than `limit` ranges are an error.
    package init(from reader: inout ByteReader, limit: Int) throws(FormatError) {
        let count = try reader.count(limit: limit, "ranges")
        var ranges: [Range<Offset>] = []
        ranges.reserveCapacity(count)
        var end: UInt64 = 0
        for index in 0..<count {
            let gap = try reader.varint()
            let length = try reader.varint()
            guard gap <= Self.greatest, length <= Self.greatest, length > 0, index == 0 || gap > 0,
                end + gap + length <= Self.greatest
            else { throw .invalid("range") }
            ranges.append(Offset(end + gap)..<Offset(end + gap + length))
            end += gap + length
        }
        self.init(unchecked: ranges)
    }
}
