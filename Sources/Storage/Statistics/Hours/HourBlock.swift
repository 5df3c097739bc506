import Catalogue
import History
import LogFormat
import Model

/// The stored form of the summaries of one series in 128 successive hours, without those that have no reading.
///
/// | part | content |
/// |---|---|
/// | head | the number of rows; the decimals of its numbers, or 255 if they are stored as bits; the list of storers |
/// | whole numbers | an ``IntegerColumn`` each: hour, start and end in the hour, marks, recipe, storer, good readings, unknown time, time at zero or less, starts, levels |
/// | numbers | a column each: least; then greatest, opening, closing, sum and area, as distances from what the ones before suggest |
/// | levels | a column of their steps, and one of their flags: bit 0 for a gradual one, and then its origin |
/// | exceptions | for each row with a mark: what its ``Marks`` say |
enum HourBlock {
    static let hours: Int64 = 128
    /// A counter with more of them jitters, and its first and last value say as much.
    static let levelLimit = 96

    private struct Marks: OptionSet {
        let rawValue: Int64

        static let flags = Marks(rawValue: 1)
        static let ended = Marks(rawValue: 2)
        static let severalStorers = Marks(rawValue: 4)
        static let approximate = Marks(rawValue: 8)
        static let foreign = Marks(rawValue: 16)
        /// Followed by the texts' count, the summary of `bad` numbers, the first and last value, and the mean of the
        /// good ones.
        static let irregular = Marks(rawValue: 32)
    }

    /// Turns numbers into integers.
    private struct Scale {
        static let bits: UInt8 = 255
        /// An integral over an hour of such numbers still fits 63 bits.
        private static let largest = 0x1p40

        let decimals: UInt8
        private let factor: Double

        init(decimals: UInt8) {
            self.decimals = decimals
            factor = (0..<min(decimals, 9)).reduce(1) { factor, _ in factor * 10 }
        }

        init(for rows: [Summary]) {
            let scales = (0...9).lazy.map(Scale.init(decimals:))
            self = scales.first { scale in rows.allSatisfy(scale.fits) } ?? Scale(decimals: Self.bits)
        }

        private func fits(_ row: Summary) -> Bool {
            guard row.hasNumbers else { return true }
            let good = row.totals.good
            let values = [good.least, good.greatest, row.opening, row.closing] + row.levels.all.map(\.value)
            return values.allSatisfy {
                ($0 * factor).magnitude < Self.largest && ($0 * factor).rounded() / factor == $0
            }
                && [good.sum, row.time.area].allSatisfy { sum in
                    let scaled = sum * factor
                    return scaled.magnitude < 0x1p62
                        && (scaled - scaled.rounded()).magnitude <= 1e-6 + scaled.magnitude * 1e-13
                }
        }

        func integer(_ number: Double) -> Int64 {
            decimals == Self.bits ? Int64(bitPattern: number.bitPattern) : Int64((number * factor).rounded())
        }

        @inline(__always)
        func number(_ integer: Int64) -> Double {
            decimals == Self.bits ? Double(bitPattern: UInt64(bitPattern: integer)) : Double(integer) / factor
        }

        /// What a sum of `count` numbers is expected to be.
        @inline(__always)
        func expected(_ count: Int64, least: Int64, range: Int64) -> Int64 {
            decimals == Self.bits ? 0 : count &* least &+ count &* range / 2
        }
    }

    private enum Column: Int, CaseIterable {
        case hour, start, end, marks, recipe, storer, count, unknown, off, starts, levels
        case least, range, opening, closing, sum, area

        var isSteady: Bool { [.hour, .start, .end, .least].contains(self) }
    }

    // MARK: Writing

    /// - Parameter rows: Ascending, and of one block.
    static func encode(_ rows: [Summary]) -> [UInt8] {
        guard !rows.isEmpty else { return [] }
        let scale = Scale(for: rows)
        let storers = Set(rows.map(\.storer)).sorted()
        var bytes: [UInt8] = []
        bytes.append(varint: UInt64(rows.count))
        bytes.append(scale.decimals)
        bytes.append(list: storers) { $0.append(node: $1) }
        let cells = rows.map { Self.cells(of: $0, scale, storer: storers.firstIndex(of: $0.storer) ?? 0) }
        for column in Column.allCases {
            IntegerColumn.write(cells.map { $0[column.rawValue] }, isSteady: column.isSteady, to: &bytes)
        }
        let steps = rows.flatMap { row in
            let values = [row.opening] + storedLevels(of: row).map(\.value)
            return zip(values, values.dropFirst()).map { scale.integer($1) &- scale.integer($0) }
        }
        IntegerColumn.write(steps, to: &bytes)
        IntegerColumn.write(
            rows.flatMap { storedLevels(of: $0).map { $0.origin.rawValue << 1 | ($0.isGradual ? 1 : 0) } }, to: &bytes)
        for row in rows { writeExceptions(of: row, to: &bytes) }
        return bytes
    }

    /// `false` if a block may leave out texts or levels of this row.
    static func keepsAll(of row: Summary) -> Bool { row.totals.texts == 0 && row.levels.all.count <= levelLimit }

    private static func storedLevels(of row: Summary) -> ArraySlice<Levels.Level> {
        row.levels.all.count > levelLimit ? [] : row.levels.all
    }

    /// In the order of the columns.
    private static func cells(of row: Summary, _ scale: Scale, storer: Int) -> [Int64] {
        let good = row.totals.good
        let origin = row.hour * Hour.length
        let count = Int64(good.count)
        let known = Int64(row.time.known.rounded())
        let integers = [
            row.hour, row.start - origin, row.end - origin, marks(of: row).rawValue, row.recipe.packed, Int64(storer),
            count,
            row.end - row.start - known, known - Int64(row.time.on.rounded()), Int64(row.totals.starts),
            Int64(storedLevels(of: row).count),
        ]
        guard row.hasNumbers else { return integers + [0, 0, 0, 0, 0, 0] }
        let least = scale.integer(good.least)
        let greatest = scale.integer(good.greatest)
        let range = greatest &- least
        return integers + [
            least, range, scale.integer(row.opening) &- least, greatest &- scale.integer(row.closing),
            scale.integer(good.sum) &- scale.expected(count, least: least, range: range),
            scale.integer(row.time.area) &- expectedArea(scale.integer(good.sum), count: count, known: known, scale),
        ]
    }

    /// The mean is a good guess of the average.
    @inline(__always)
    private static func expectedArea(_ sum: Int64, count: Int64, known: Int64, _ scale: Scale) -> Int64 {
        guard scale.decimals != Scale.bits else { return 0 }
        let (product, isTooLarge) = sum.multipliedReportingOverflow(by: known)
        return isTooLarge ? Int64(truncatingIfNeeded: Int128(sum) * Int128(known) / Int128(count)) : product / count
    }

    private static func marks(of row: Summary) -> Marks {
        let good = row.totals.good
        let isRegular =
            row.count == good.count && good.sum.isFinite
            && row.first == Summary.plain(row.opening, isFlag: good.areFlags)
            && row.last == Summary.plain(row.closing, isFlag: good.areFlags)
        let all: [(Marks, Bool)] = [
            (.flags, good.areFlags), (.ended, !row.holds), (.severalStorers, row.hasSeveralStorers),
            (.approximate, row.isApproximate), (.foreign, row.isForeign), (.irregular, !isRegular),
        ]
        return Marks(all.filter(\.1).map(\.0))
    }

    @inline(__always)
    /// Texts are left out, as some series have a new one in each message.
    private static func writeExceptions(of row: Summary, to bytes: inout [UInt8]) {
        if row.recipe.keepsDirection {
            for part in [row.time.direction.north, row.time.direction.east] { bytes.append(double: part) }
        }
        guard marks(of: row).contains(.irregular) else { return }
        let bad = row.totals.bad
        bytes.append(varint: UInt64(row.totals.texts))
        bytes.append(varint: UInt64(bad.count))
        if let mean = bad.mean {
            for number in [bad.least, bad.greatest, mean] { bytes.append(double: number) }
            bytes.append(flag: bad.areFlags)
        }
        for value in [row.first, row.last] {
            bytes.append(optional: value?.asNumber == nil ? nil : value) { $0.append(value: $1) }
        }
        if let mean = row.totals.good.mean, !row.totals.good.sum.isFinite { bytes.append(double: mean) }
    }

    // MARK: Reading

    /// Returns the hours that have rows, ascending.
    static func hours(in bytes: [UInt8]) throws -> [Int64] {
        guard !bytes.isEmpty else { return [] }
        var reader = ByteReader(bytes)
        let count = try head(from: &reader).count
        return try IntegerColumn.read(count, from: &reader)
    }

    private static func head(from reader: inout ByteReader) throws -> (count: Int, scale: Scale, storers: [NodeID]) {
        let count = try reader.count(limit: Int(hours), "rows")
        let scale = Scale(decimals: try reader.byte())
        let storers = try reader.list(limit: count, "storers") { try $0.node() }
        guard count > 0 else { throw FormatError.invalid("rows") }
        return (count, scale, storers)
    }

    /// Appends the rows of these hours.
    ///
    /// - Parameter block: Its number, which is its first hour divided by ``hours``.
    static func decode(_ bytes: [UInt8], block: Int64, hours wanted: Range<Int64>, into rows: inout [Summary]) throws {
        guard !bytes.isEmpty else { return }
        var reader = ByteReader(bytes)
        let (count, scale, storers) = try head(from: &reader)
        var table: [Int64] = []
        table.reserveCapacity(count * Column.allCases.count)
        for _ in Column.allCases { table += try IntegerColumn.read(count, from: &reader) }
        let levelCounts = table[(Column.levels.rawValue * count)...].prefix(count)
        guard levelCounts.allSatisfy((0...Int64(levelLimit)).contains) else { throw FormatError.invalid("levels") }
        // An empty column is written like one with a zero.
        let total = max(1, Int(levelCounts.reduce(0, +)))
        let steps = try IntegerColumn.read(total, from: &reader)
        let flags = try IntegerColumn.read(total, from: &reader)
        var levels: [Levels.Level] = []
        levels.reserveCapacity(total)
        for (index, levelCount) in levelCounts.enumerated() {
            var level = table[Column.opening.rawValue * count + index] &+ table[Column.least.rawValue * count + index]
            for place in levels.count..<levels.count + Int(levelCount) {
                level &+= steps[place]
                let origin = Levels.Origin(rawValue: flags[place] >> 1) ?? .live
                levels.append(
                    Levels.Level(value: scale.number(level), isGradual: flags[place] & 1 != 0, origin: origin))
            }
        }
        var firstLevel = 0
        var nextHour = block * hours
        for index in 0..<count {
            func cell(_ column: Column) -> Int64 { table[column.rawValue * count + index] }
            guard cell(.hour) >= nextHour, cell(.hour) < (block + 1) * hours else { throw FormatError.invalid("hour") }
            nextHour = cell(.hour) + 1
            guard cell(.hour) < wanted.upperBound else { return }
            defer { firstLevel += Int(cell(.levels)) }
            // The exceptions of an earlier row must be read, as they have no length.
            let hasExceptions =
                Marks(rawValue: cell(.marks)).contains(.irregular) || Recipe(packed: cell(.recipe)).keepsDirection
            guard cell(.hour) >= wanted.lowerBound || hasExceptions else { continue }
            // The row is completed in its place, as it is large.
            let place = rows.count
            rows.append(try row(cell, scale, storers))
            if cell(.levels) > 0 { rows[place].levels = Levels(levels[firstLevel..<firstLevel + Int(cell(.levels))]) }
            guard hasExceptions else { continue }
            try readExceptions(of: &rows[place], Marks(rawValue: cell(.marks)), from: &reader)
            if !wanted.contains(cell(.hour)) { rows.removeLast() }
        }
    }

    @inline(__always)
    private static func row(_ cell: (Column) -> Int64, _ scale: Scale, _ storers: [NodeID]) throws -> Summary {
        let start = cell(.start)
        let end = cell(.end)
        let count = cell(.count)
        guard 0 <= start, start <= end, end < Hour.length, (0..<1 << 32).contains(count),
            (0...count).contains(cell(.starts)), (0...end - start).contains(cell(.unknown)),
            (0..<Int64(storers.count)).contains(cell(.storer))
        else { throw FormatError.invalid("row") }
        let origin = cell(.hour) * Hour.length
        var row = Summary(
            start: origin + start, end: origin + end, recipe: Recipe(packed: cell(.recipe)),
            storer: storers[Int(cell(.storer))])
        let marks = Marks(rawValue: cell(.marks))
        row.holds = !marks.contains(.ended)
        row.hasSeveralStorers = marks.contains(.severalStorers)
        row.isApproximate = marks.contains(.approximate)
        row.isForeign = marks.contains(.foreign)
        guard count > 0 else { return row }
        let least = cell(.least)
        let range = cell(.range)
        let known = end - start - cell(.unknown)
        let sum = cell(.sum) &+ scale.expected(count, least: least, range: range)
        let low = scale.number(least)
        let high = scale.number(least &+ range)
        row.opening = scale.number(least &+ cell(.opening))
        row.closing = scale.number(least &+ range &- cell(.closing))
        guard low <= high, low.isFinite, high.isFinite, row.opening.isFinite, row.closing.isFinite else {
            throw FormatError.invalid("numbers")
        }
        row.totals.good = NumberSummary(
            count: Int(count), least: low, greatest: high, sum: scale.number(sum), areFlags: marks.contains(.flags))
        row.totals.starts = Int(cell(.starts))
        row.first = Summary.plain(row.opening, isFlag: marks.contains(.flags))
        row.last = Summary.plain(row.closing, isFlag: marks.contains(.flags))
        row.time.known = Double(known)
        row.time.on = Double(known &- cell(.off))
        row.time.area = scale.number(cell(.area) &+ expectedArea(sum, count: count, known: known, scale))
        return row
    }

    private static func readExceptions(of row: inout Summary, _ marks: Marks, from reader: inout ByteReader) throws {
        if row.recipe.keepsDirection {
            row.time.direction.north = try reader.double()
            row.time.direction.east = try reader.double()
        }
        guard marks.contains(.irregular) else { return }
        row.totals.texts = try reader.count(limit: 1 << 32, "texts")
        let bad = try reader.count(limit: 1 << 32, "bad readings")
        if bad > 0 {
            row.totals.bad = NumberSummary(
                count: bad, least: try reader.double(), greatest: try reader.double(), mean: try reader.double(),
                areFlags: try reader.flag())
        }
        row.first = try reader.optional { try $0.value() }
        row.last = try reader.optional { try $0.value() }
        let good = row.totals.good
        guard !good.sum.isFinite else { return }
        row.totals.good = NumberSummary(
            count: good.count, least: good.least, greatest: good.greatest, mean: try reader.double(), areFlags: false)
    }
}
