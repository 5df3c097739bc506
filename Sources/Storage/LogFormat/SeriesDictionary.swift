package import Model

/// A series in the dictionary of a segment.
package struct SeriesDefinition: Hashable, Sendable {
    package let series: Series
    /// Decimal places that a block assumes for the first number of the series, 0 to ``DecimalScale/most``.
    package let scale: UInt8

    package init(series: Series, scale: UInt8) {
        self.series = series
        self.scale = scale
    }

    /// Maximum encoded size in a block in bytes, including the index.
    package static func maxBytes(of series: Series) -> Int {
        5 + 1 + 6 + series.device.rawValue.utf8.count + series.metric.utf8.count + (series.unit?.utf8.count ?? 0)
    }

    static func isReadable(_ series: Series) -> Bool {
        series.device.rawValue.utf8.count <= textLimit && series.metric.utf8.count <= textLimit
            && (series.unit?.utf8.count ?? 0) <= textLimit
    }

    func write(to bytes: inout [UInt8], index: Int) {
        bytes.append(varint: UInt64(index))
        bytes.append(scale | (series.unit == nil ? 0 : 0x80))
        bytes.append(text: series.device.rawValue)
        bytes.append(text: series.metric)
        if let unit = series.unit { bytes.append(text: unit) }
    }

    static func read(from reader: inout ByteReader) throws(FormatError) -> (index: Int, definition: SeriesDefinition) {
        let index = try reader.count(limit: Limits.series - 1, "series index")
        let byte = try reader.byte()
        guard byte & 0x7F <= DecimalScale.maxPlaces else { throw .invalid("decimal places") }
        let device = try reader.text(limit: textLimit, "device name")
        let metric = try reader.text(limit: textLimit, "metric name")
        let unit = byte & 0x80 == 0 ? nil : try reader.text(limit: textLimit, "unit")
        let series = Series(device: DeviceID(device), metric: metric, unit: unit)
        return (index, SeriesDefinition(series: series, scale: byte & 0x7F))
    }

    /// Twice the longest name that is allowed, so that longer names of newer versions can be read.
    private static let textLimit = 256
}

/// The series definitions of a segment, as far as a reader has them. A definition that is lost to damage is `nil`.
package struct SeriesTable: Sendable {
    package private(set) var definitions: [SeriesDefinition?] = []
    /// Checksum of each definition and its index.
    private var checks: [UInt32?] = []

    package init() {}

    /// Checksum of the definition. A block stores the sum of those of all its series. `nil` if the definition is
    /// unknown.
    func check(of index: Int) -> UInt32? { index < checks.count ? checks[index] : nil }

    package subscript(index: Int) -> SeriesDefinition? { index < definitions.count ? definitions[index] : nil }

    /// `index` must be below ``Limits/series``; the decoder of definitions checks that.
    package mutating func define(_ index: Int, _ definition: SeriesDefinition) {
        if definitions.count <= index {
            definitions.append(contentsOf: repeatElement(nil, count: index + 1 - definitions.count))
            checks.append(contentsOf: repeatElement(nil, count: index + 1 - checks.count))
        }
        definitions[index] = definition
        var bytes: [UInt8] = []
        bytes.reserveCapacity(SeriesDefinition.maxBytes(of: definition.series))
        definition.write(to: &bytes, index: index)
        checks[index] = CRC32C.checksum(bytes, 0..<bytes.count)
    }
}

/// The series definitions of a segment, for its writer. Each series is written out once or twice in a segment, and
/// otherwise referenced by its index.
package struct SeriesDictionary: Sendable {
    package private(set) var table = SeriesTable()
    private var indexes: [Series: Int] = [:]
    /// Index of the next new series. It is higher than any index that a damaged part of the segment may have used.
    private var next = 0
    /// Maximum size of all definitions in a footer, in bytes.
    package private(set) var bytes = 0
    /// Series that the last block defined first. The next block defines them again, so that no single bad block loses a
    /// definition.
    var repeats: [Int] = []

    package init() {}

    /// Continues with the definitions that a reader found. New series get indexes from `floor` on.
    package init(continuing table: SeriesTable, floor: Int) {
        for case (let index, let definition?) in table.definitions.enumerated() {
            self.table.define(index, definition)
            indexes[definition.series] = index
            bytes += SeriesDefinition.maxBytes(of: definition.series)
        }
        next = max(floor, table.definitions.count)
    }

    func index(of series: Series) -> Int? { indexes[series] }
    /// Number of series that still fit.
    var room: Int { Limits.series - next }

    /// Adds a series. ``room`` must not be 0.
    mutating func define(_ series: Series, scale: UInt8) -> Int {
        let index = next
        precondition(index < Limits.series, "a dictionary of \(index) series is full")
        next += 1
        indexes[series] = index
        table.define(index, SeriesDefinition(series: series, scale: scale))
        bytes += SeriesDefinition.maxBytes(of: series)
        repeats.append(index)
        return index
    }
}

/// Numbers as integer multiples of a power of ten. Sensors that send decimal text send exactly such numbers.
enum DecimalScale {
    /// Sensors send few decimal places. A higher limit would only slow down the search for numbers that are not
    /// decimals.
    static let maxPlaces: UInt8 = 9
    /// Integers up to this one are exact in a `Double`.
    static let maxMantissa = 9_007_199_254_740_992.0
    static let powers: [Double] = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9]

    /// The mantissa if `number` is exactly mantissa ÷ `power`, including the sign of zero; else `nil`.
    @inline(__always)
    static func mantissa(of number: Double, power: Double) -> Int64? {
        let scaled = (number * power).rounded()
        guard scaled.magnitude <= maxMantissa else { return nil }
        let mantissa = Int64(scaled)
        return (Double(mantissa) / power).bitPattern == number.bitPattern ? mantissa : nil
    }

    /// The fewest decimal places that represent `number` exactly; `nil` if there are none.
    static func minPlaces(for number: Double) -> UInt8? {
        for scale in 0...Int(maxPlaces) where mantissa(of: number, power: powers[scale]) != nil { return UInt8(scale) }
        return nil
    }
}
