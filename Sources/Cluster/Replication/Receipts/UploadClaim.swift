package import Model

/// States that a sink accepted or refused a range of readings of a log, and identifies the readings by their digest.
package struct UploadReceipt: Hashable, Sendable {
    /// Not empty.
    package let range: Range<Offset>
    /// The run digest of all readings of the range.
    package let digest: UInt64
    /// The sink refused every reading of the range for its content, and has none of them.
    package let isRefused: Bool

    package init(range: Range<Offset>, digest: UInt64, isRefused: Bool = false) {
        self.range = range
        self.digest = digest
        self.isRefused = isRefused
    }

    /// `true` if `part` is a receipt for the beginning or the end of this one.
    func extends(_ part: UploadReceipt) -> Bool {
        isRefused == part.isRefused && part.range.length < range.length
            && (range.lowerBound == part.range.lowerBound || range.upperBound == part.range.upperBound)
    }

    /// The receipt for the readings that this one adds to `part`, which it ``extends(_:)``. A merged receipt grows with
    /// every claim, and would otherwise be read from its beginning each time.
    func subtracting(_ part: UploadReceipt) -> UploadReceipt {
        let rest =
            range.lowerBound == part.range.lowerBound
            ? part.range.upperBound..<range.upperBound : range.lowerBound..<part.range.lowerBound
        return UploadReceipt(range: rest, digest: digest &- part.digest, isRefused: isRefused)
    }
}

/// The upload state of one log at one sink, as a gateway publishes it.
///
/// Only the receipts prove anything, and only if their digest matches the readings that the recipient holds itself. The
/// other fields coordinate which gateway uploads.
package struct UploadClaim: Hashable, Sendable {
    /// No reading below this offset needs an upload from this gateway: the sink has it or refused it, or it is gone.
    /// Decreases only when readings that were gone are restored.
    package var watermark: Offset = .zero
    /// Further such ranges above the watermark, at most ``maxCompletedRanges``; may be incomplete.
    package var completed = OffsetRanges()
    /// Receipts of this gateway's own uploads, and those that it publishes again; oldest first. At most
    /// ``maxReceipts`` accepted and ``maxRefusals`` refused ranges.
    package var receipts: [UploadReceipt] = []
    /// Increases with every claim that the gateway publishes while it uploads.
    package var heartbeat: UInt64 = 0
    /// Seconds that the sink asked the gateway to wait, counted from the publication of the claim; 0 for no wait.
    package var waitSeconds: UInt32 = 0
    /// The gateway uploads the log to the sink, or announces that it takes over the upload.
    package var isWorking = false
    /// Set if the gateway misses readings that the sink lacks, or if some completed readings are not delivered.
    var record: DeliveryRecord?

    package init() {}

    /// All ranges that need no upload according to the claim.
    package var ranges: OffsetRanges {
        var ranges = completed
        ranges.insert(.zero..<watermark)
        return ranges
    }

    /// The ranges that the sink has accepted or refused according to the claim.
    var delivered: OffsetRanges { record?.delivered ?? ranges }
}

/// | field | form |
/// |---|---|
/// | version | one byte, 1 |
/// | flags | one byte: 1 ``isWorking``, 2 with a record; the other bits are ignored |
/// | heartbeat, seconds to wait, watermark | varint each |
/// | completed ranges | see ``OffsetRanges``; at most 16 |
/// | number of receipts | varint, at most 48 |
/// | per receipt: start, relative to the end of the previous one (first: to 0) | signed varint |
/// | per receipt: length and kind | varint, 2·(length - 1), plus 1 if refused |
/// | per receipt: digest | 8 bytes |
/// | with a record: missing and delivered ranges | see ``OffsetRanges``; at most 16 each |
/// | with a record: the sum of older readings | see ``DeliverySum`` |
/// | more | ignored: fields of later versions |
extension UploadClaim {
    static let version: UInt8 = 1
    /// Ranges above the watermark in one claim: as many as the stored upload progress has.
    package static let maxCompletedRanges = 16
    /// Receipts of accepted ranges in one claim, which must fit into a datagram.
    package static let maxReceipts = 32
    /// Receipts of refused ranges in one claim. They have their own limit: refusals are short and many, and must not
    /// displace the receipts of accepted ranges.
    package static let maxRefusals = 16
    /// Readings of one receipt: older receipts are merged up to this size, and a peer must compute the digest in one
    /// read.
    package static let receiptReadings = 16 * Limits.chunkReadings
    /// Seconds that a sink can hold up an upload at most.
    package static let maxWait: UInt32 = 3600
    /// Highest offset in a claim. No log has this many readings, and the limit keeps claims below ``maxBytes``.
    package static let greatest: UInt64 = 1 << 48
    /// The limit of a replicated value.
    package static let maxBytes = 900

    /// Leaves out the oldest receipts if the claim would exceed ``maxBytes``. This happens only if most of them are
    /// more than 2^20 readings apart.
    package func encode() -> [UInt8] {
        let kept = receipts.suffix(Self.maxReceipts + Self.maxRefusals)
        for count in stride(from: kept.count, to: 0, by: -1) {
            let bytes = encode(kept.suffix(count))
            if bytes.count <= Self.maxBytes { return bytes }
        }
        return encode([])
    }

    private func encode(_ kept: ArraySlice<UploadReceipt>) -> [UInt8] {
        var bytes: [UInt8] = [Self.version, (isWorking ? 1 : 0) | (record == nil ? 0 : 2)]
        bytes.append(varint: heartbeat)
        bytes.append(varint: UInt64(min(waitSeconds, Self.maxWait)))
        bytes.append(varint: watermark.rawValue)
        completed.append(to: &bytes, limit: Self.maxCompletedRanges)
        bytes.append(varint: UInt64(kept.count))
        var end: UInt64 = 0
        for receipt in kept {
            bytes.append(signed: Int64(receipt.range.lowerBound.rawValue) - Int64(end))
            bytes.append(varint: (receipt.range.length - 1) * 2 + (receipt.isRefused ? 1 : 0))
            bytes.append(fixed: receipt.digest)
            end = receipt.range.upperBound.rawValue
        }
        record?.missing.append(to: &bytes, limit: Self.maxCompletedRanges)
        record?.delivered.append(to: &bytes, limit: Self.maxCompletedRanges)
        record?.past.sum.append(to: &bytes)
        return bytes
    }

    package init(bytes: [UInt8]) throws(FormatError) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard try reader.byte() == Self.version else { throw .invalid("version of a claim") }
        let flags = try reader.byte()
        isWorking = flags & 1 != 0
        heartbeat = try reader.varint()
        waitSeconds = UInt32(try reader.count(limit: Int(Self.maxWait), "wait"))
        watermark = Offset(UInt64(try reader.count(limit: Int(Self.greatest), "watermark")))
        completed = try OffsetRanges(from: &reader, limit: Self.maxCompletedRanges)
        guard completed.end.rawValue <= Self.greatest, completed.lowest ?? watermark >= watermark else {
            throw .invalid("completed ranges")
        }
        var end: Int64 = 0
        for _ in 0..<(try reader.count(limit: Self.maxReceipts + Self.maxRefusals, "receipts")) {
            let (start, isOver) = end.addingReportingOverflow(try reader.signed())
            let length = try reader.count(limit: 2 * Self.receiptReadings - 1, "readings of a receipt")
            guard !isOver, start >= 0, start <= Int64(Self.greatest) else { throw .invalid("receipt") }
            end = start + Int64(length / 2 + 1)
            let range = Offset(UInt64(start))..<Offset(UInt64(end))
            let digest = try reader.fixed(UInt64.self)
            receipts.append(UploadReceipt(range: range, digest: digest, isRefused: length & 1 != 0))
        }
        guard flags & 2 != 0 else { return }
        record = DeliveryRecord(
            missing: try OffsetRanges(from: &reader, limit: Self.maxCompletedRanges),
            delivered: try OffsetRanges(from: &reader, limit: Self.maxCompletedRanges),
            past: DeliveryPast(sum: try DeliverySum(from: &reader)))
    }
}
