import CCovey

/// CRC-32C (Castagnoli). Uses the CPU's instruction if there is one.
package enum CRC32C {
    /// Implementation to use. All give the same result.
    package enum Path: Sendable, CaseIterable {
        case table
        case hardware
    }

    /// `true` if this CPU has a CRC-32C instruction. Without it ``Path/hardware`` uses the table.
    package static var hasHardware: Bool { covey_crc32c_has_hardware() != 0 }

    /// The checksum of `range` of `bytes`. The range must lie within the array.
    package static func checksum(_ bytes: [UInt8], _ range: Range<Int>, by path: Path = .hardware) -> UInt32 {
        precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count, "\(range) of \(bytes.count) bytes")
        let way = path == .hardware ? COVEY_CRC32C_HARDWARE : COVEY_CRC32C_TABLE
        return bytes.withUnsafeBytes { all in
            covey_crc32c_by(way, 0, all.baseAddress.map { $0 + range.lowerBound }, range.count)
        }
    }
}
