import Model

/// Receives bits, most significant first.
protocol BitSink {
    /// Appends the lowest `bits` bits of `value`, 0 to 64; the others are ignored.
    mutating func append(_ value: UInt64, bits: Int)
}

/// Counts the bits that a ``BitWriter`` would write.
struct BitCounter: BitSink {
    private(set) var bits = 0

    @inline(__always)
    mutating func append(_ value: UInt64, bits: Int) { self.bits += bits }
}

struct BitWriter: BitSink {
    private(set) var bytes: [UInt8] = []
    private var open: UInt64 = 0
    private var count = 0

    @inline(__always)
    mutating func append(_ value: UInt64, bits: Int) {
        if bits > 32 {
            put(value >> 32, bits - 32)
            put(value, 32)
        } else {
            put(value, bits)
        }
    }

    @inline(__always)
    private mutating func put(_ value: UInt64, _ bits: Int) {
        open = open << UInt64(bits) | value & (1 << UInt64(bits) - 1)
        count += bits
        while count >= 8 {
            count -= 8
            bytes.append(UInt8(truncatingIfNeeded: open >> UInt64(count)))
        }
    }

    /// Fills the last byte with zeros. Call once, at the end.
    mutating func flush() {
        if count > 0 { put(0, 8 - count) }
    }
}

/// Reads zeros beyond the end, and reports that afterwards, so that the loops of a column need no checks.
struct BitReader {
    private let bytes: [UInt8]
    private var position: Int
    private let end: Int
    /// Bits that were loaded from the array and not yet read, the next one on top; zeros below them.
    private var window: UInt64 = 0
    private var count = 0

    init(_ reader: ByteReader) {
        bytes = reader.bytes
        position = reader.position
        end = reader.end
    }

    /// The first byte of which nothing has been read.
    var nextByte: Int {
        get throws(FormatError) {
            guard count >= 0 else { throw .truncated }
            return position - count / 8
        }
    }

    @inline(never)
    private mutating func refill() {
        while count <= 56, position < end {
            window |= UInt64(bytes[position]) &<< (56 - count)
            position += 1
            count += 8
        }
    }

    /// At most 32 bits.
    @inline(__always)
    private mutating func drop(_ bits: Int) {
        window &<<= bits
        count -= bits
    }

    /// Reads 0 to 64 bits.
    @inline(__always)
    mutating func read(_ bits: Int) -> UInt64 {
        if bits > 32 {
            let high = readBits(bits - 32)
            return high << 32 | readBits(32)
        }
        return readBits(bits)
    }

    @inline(__always)
    private mutating func readBits(_ bits: Int) -> UInt64 {
        guard bits > 0 else { return 0 }
        if count < bits { refill() }
        let value = window &>> (64 - bits)
        drop(bits)
        return value
    }

    /// Reads zeros up to and including the next one bit, and returns their number. After `limit` zeros, at most 32, it
    /// stops without reading a one bit.
    @inline(__always)
    mutating func zeros(limit: Int) -> Int {
        if count <= limit { refill() }
        let zeros = min(window.leadingZeroBitCount, limit)
        let taken = zeros < limit ? zeros + 1 : zeros
        drop(taken)
        return zeros
    }
}
