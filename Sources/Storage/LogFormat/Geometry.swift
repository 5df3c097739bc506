/// Division of a ring into segments and blocks. Real rings always use ``standard``; tests use smaller ones.
package struct Geometry: Hashable, Sendable {
    /// Size of a segment in bytes, a multiple of ``unit``.
    package let segmentBytes: Int
    /// Maximum size of a block in bytes, a multiple of ``unit`` and at least two units.
    package let blockBytes: Int

    /// Every position and length in a segment is a multiple of this: the page size of the kernel and of most flash.
    package static let unit = 4096
    /// Two copies of the segment header, one unit each.
    package static let headerBytes = 2 * unit
    /// A ring needs one open hot segment, the hot segment before it, one open cold segment, two free ones, and some for
    /// data.
    package static let fewestSegments = 8
    /// The index stores segment numbers in 16 bits.
    package static let maxSegments = 65_535
    /// The geometry of rings that Covey creates: 4 MiB segments, 64 KiB blocks.
    package static let standard = Geometry(segmentBytes: 4 << 20, blockBytes: 64 << 10)

    package init(segmentBytes: Int, blockBytes: Int) {
        precondition(
            segmentBytes % Self.unit == 0 && blockBytes % Self.unit == 0 && blockBytes >= 2 * Self.unit
                && segmentBytes >= Self.headerBytes + 2 * blockBytes && segmentBytes <= 65_535 * Self.unit,
            "segments of \(segmentBytes) bytes, blocks of \(blockBytes)")
        self.segmentBytes = segmentBytes
        self.blockBytes = blockBytes
    }

    /// `bytes` rounded up to whole units.
    package static func units(covering bytes: Int) -> Int { (bytes + unit - 1) / unit }

    /// Units of one segment, headers included.
    package var segmentUnits: Int { segmentBytes / Self.unit }
    /// The first unit that may hold a block.
    package static var firstUnit: Int { headerBytes / unit }
}

/// Identifies a ring: 16 random bytes, generated when a ring is created on a blank disk.
package struct StoreID: Hashable, Sendable {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    package init(using generator: inout some RandomNumberGenerator) {
        self.init(high: generator.next(), low: generator.next())
    }

    /// The part that every block header contains.
    package var bits: UInt32 { UInt32(truncatingIfNeeded: low) }
}

/// Use of a segment. Raw values are part of the stored format.
package enum SegmentKind: UInt8, Hashable, Sendable {
    /// Receives commits, one block each.
    case hot = 1
    /// Receives merged, dense blocks.
    case cold = 2
}
