import Model

/// The packed form of a commit's payload, used if the block then takes at least one unit less on the card. Large
/// blocks, as under full load, stay plain: time is short then, and a unit is a small part of them.
///
/// | sections of the plain form | in the packed form                                                             |
/// |----------------------------|--------------------------------------------------------------------------------|
/// | marks                      | unchanged, because hashes do not compress                                      |
/// | series, times              | an ``IntegerColumn`` each, if that is smaller                                  |
/// | definitions, records       | deflated together, if that is smaller: names repeat                            |
/// | all others                 | deflated in a stream of their own: readings stay in memory longer than records |
enum PackedPayload {
    typealias Part = (section: Section, bytes: [UInt8])

    /// Larger blocks are not packed. To pack a thousand readings takes some tenths of a millisecond.
    static let maxReadings = 4096
    /// Upper limit for a block's payload, compressed or not.
    static let maxBytes = 1 << 20

    /// - Parameter bytes: Size of the plain block, including its header.
    /// - Returns: `nil` if the block should stay plain.
    static func packed(_ plain: [Part], readings: Int, bytes: Int) -> [UInt8]? {
        let units = Geometry.units(covering: bytes)
        guard units > 1, readings <= maxReadings else { return nil }
        var payload: [UInt8] = []
        var records: [UInt8] = []
        var columns: [UInt8] = []
        for part in plain {
            switch part.section {
            case .marks, .repeatedMarks: BlockPayload.append(part.section, part.bytes, to: &payload)
            case .definitions, .records: BlockPayload.append(part.section, part.bytes, to: &records)
            case .seriesColumn, .timeColumn:
                let column = column(part, readings)
                if column.count < part.bytes.count {
                    BlockPayload.append(
                        part.section == .timeColumn ? .packedTimes : .packedSeries, column, to: &payload)
                } else {
                    BlockPayload.append(part.section, part.bytes, to: &columns)
                }
            default: BlockPayload.append(part.section, part.bytes, to: &columns)
            }
        }
        for (section, bytes) in [(Section.compressedRecords, records), (.compressedColumns, columns)] {
            if let compressed = Deflate.compressed(bytes), compressed.count < bytes.count {
                BlockPayload.append(section, compressed, to: &payload)
            } else {
                payload.append(contentsOf: bytes)
            }
        }
        return Geometry.units(covering: BlockHeader.bytes + payload.count) < units ? payload : nil
    }

    /// Decodes the numbers from the plain column. The builder does not keep them, because most blocks need them in no
    /// other form.
    private static func column(_ part: Part, _ readings: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        do {
            let reader = ByteReader(part.bytes, 0..<part.bytes.count)
            IntegerColumn.write(
                part.section == .timeColumn
                    ? try times(try TimeReader(reader), readings) : try indexes(DeltaReader(reader), readings),
                mayRise: true, to: &bytes)
        } catch {
            preconditionFailure("a column of this block cannot be read: \(error)")
        }
        return bytes
    }

    private static func times(_ reader: consuming TimeReader, _ count: Int) throws(FormatError) -> [Int64] {
        var numbers: [Int64] = []
        numbers.reserveCapacity(count)
        for _ in 0..<count { numbers.append(try reader.next()) }
        return numbers
    }

    private static func indexes(_ reader: consuming DeltaReader, _ count: Int) throws(FormatError) -> [Int64] {
        var numbers: [Int64] = []
        numbers.reserveCapacity(count)
        for _ in 0..<count { numbers.append(Int64(try reader.next(limit: Limits.series))) }
        return numbers
    }
}
