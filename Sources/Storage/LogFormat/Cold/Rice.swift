import Model

/// Golomb-Rice codes whose parameter follows the mean of the latest values, so that quiet and busy parts of a column
/// both get short codes. A value is stored as `value >> shift` zeros, a one, and its lowest `shift` bits. Values far
/// above the mean are stored with their length.
struct Rice {
    /// About 32 times the mean of the last 32 values.
    private var sum: UInt64

    /// This many leading zeros mean that a length and all bits of the value follow.
    private static let escape = 20
    /// Larger values count as this one, so that the sum fits 64 bits.
    private static let most: UInt64 = 1 << 57
    static let startBits = 6

    /// `start`: the initial shift, 0 to 63.
    init(start: Int) {
        sum = 32 << UInt64(min(start, 56))
    }

    /// The best shift for values of this mean, assuming a geometric distribution.
    static func start(sum: UInt64, count: Int) -> Int {
        let mean = sum / UInt64(max(count, 1))
        let raised = min(mean, most) * 11 / 8
        return raised == 0 ? 0 : 63 - raised.leadingZeroBitCount
    }

    @inline(__always)
    private var shift: Int {
        let raised = (sum &+ sum >> 1 &- sum >> 3) >> 5
        return raised == 0 ? 0 : 63 - raised.leadingZeroBitCount
    }

    @inline(__always)
    private mutating func note(_ value: UInt64) { sum = sum &- sum >> 5 &+ min(value, Self.most) }

    @inline(__always)
    mutating func write(_ value: UInt64, to sink: inout some BitSink) {
        let shift = shift
        let zeros = value &>> shift
        if zeros < UInt64(Self.escape) {
            sink.append(1, bits: Int(zeros) + 1)
            sink.append(value, bits: shift)
        } else {
            let length = 64 - value.leadingZeroBitCount
            sink.append(0, bits: Self.escape)
            sink.append(UInt64(length - 1), bits: 6)
            sink.append(value, bits: length)
        }
        note(value)
    }

    @inline(__always)
    mutating func read(from reader: inout BitReader) -> UInt64 {
        let shift = shift
        let zeros = reader.zeros(limit: Self.escape)
        let value: UInt64
        if zeros < Self.escape {
            value = UInt64(zeros) &<< shift | reader.read(shift)
        } else {
            value = reader.read(Int(reader.read(6)) + 1)
        }
        note(value)
        return value
    }
}
