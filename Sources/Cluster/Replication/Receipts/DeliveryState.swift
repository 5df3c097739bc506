import Environment
package import Model

/// What a gateway has heard about the readings of one log at one sink. It serves for counting alone: no reading is
/// released because of it, so it needs no proof.
struct DeliveryState: Sendable {
    /// Readings that were on some card while the sink was configured. Never shrinks.
    var owed = OffsetRanges()
    /// Readings that the sink has accepted or refused, and all of the ``past``. Never shrinks.
    var delivered = OffsetRanges()
    /// Readings that this gateway's upload counts as lost, because its own ring lost them. Those that were gone
    /// before the sink was configured are not ``owed``, unless a peer has had them.
    var counted = OffsetRanges()
    /// Undelivered readings that this gateway has lost, or lacked at the last check already. The others are probably
    /// being copied.
    var overdue = OffsetRanges()
    var past = DeliveryPast()
    /// The state on the card and in the claim; `nil` if there is nothing that a restart could not find out again.
    var record: DeliveryRecord?
    /// Time of the next comparison with ``record``; `nil` if nothing has changed since the last.
    var checkDue: MonotonicInstant?

    /// Returns `true` if any of them is new.
    @discardableResult
    mutating func addOwed(_ ranges: OffsetRanges) -> Bool {
        guard !owed.contains(ranges) else { return false }
        owed.formUnion(ranges)
        overdue.formUnion(counted.intersection(ranges))
        return true
    }

    /// Notes readings that this gateway's upload counts as lost.
    ///
    /// - Parameter isOwed: `false` if the ring lost them before it had the sink. They matter only if a peer has them.
    mutating func addCounted(_ ranges: OffsetRanges, isOwed: Bool) {
        if isOwed { owed.formUnion(ranges) }
        // A restart reports some losses again, and the past has them already.
        let recent = ranges.intersection(past.sum.end..<Offset(.max))
        counted.formUnion(recent)
        overdue.formUnion(recent)
    }

    /// The record for peers. It has the newest ranges, and the sum of those that do not fit a claim.
    func claimed(unsettled: @autoclosure () -> OffsetRanges) -> DeliveryRecord? {
        guard let record else { return nil }
        var short = self
        short.sumUpOldRanges(unsettled: unsettled(), limit: UploadClaim.maxCompletedRanges)
        return DeliveryRecord(
            missing: OffsetRanges(Array(record.missing.ranges.suffix(UploadClaim.maxCompletedRanges))),
            delivered: delivered.intersection(past.sum.end..<Offset(.max)), past: DeliveryPast(sum: short.past.sum))
    }

    /// Moves the oldest ranges into the ``past`` until `limit` are left. An uplink that is too slow makes a range with
    /// each eviction.
    ///
    /// - Parameter unsettled: Readings that may still be uploaded. They stay, unless they are delivered.
    mutating func sumUpOldRanges(unsettled: OffsetRanges, limit: Int = DeliveryRecord.ranges) {
        let excess = [delivered, counted].compactMap { $0.ranges.dropLast(limit - 2).last?.upperBound }
        guard let wanted = excess.max() else { return }
        sumUp(below: min(wanted, unsettled.subtracting(delivered).lowest ?? wanted))
    }

    /// Takes over a peer's sum if it knows more, as this gateway was away while claims had the ranges. Both numbers of
    /// a sum are lower bounds, so the greater ones hold.
    mutating func adopt(_ sum: DeliverySum, unsettled: OffsetRanges) {
        guard sum.end >= past.sum.end, unsettled.subtracting(delivered).lowest ?? sum.end >= sum.end else { return }
        var summed = self
        summed.sumUp(below: sum.end)
        let own = summed.past.sum
        guard sum.known > own.known || sum.delivered > own.delivered else { return }
        self = summed
        past.sum.known = max(own.known, sum.known)
        past.sum.delivered = max(own.delivered, sum.delivered)
        let uncounted = past.uncounted + past.sum.lost
        past.revived += own.lost - min(own.lost, uncounted)
        past.uncounted = uncounted - min(own.lost, uncounted)
    }

    private mutating func sumUp(below end: Offset) {
        guard end > past.sum.end else { return }
        let old = past.sum.end..<end
        past.sum.end = end
        past.sum.known += owed.union(delivered).intersection(old).readings
        past.sum.delivered += delivered.intersection(old).readings
        past.revived += counted.intersection(delivered).intersection(old).readings
        past.uncounted += owed.subtracting(delivered).subtracting(counted).intersection(old).readings
        delivered.insert(old)
        counted.remove(old)
        overdue.remove(old)
    }
}

/// The fate of the readings below ``end``, as far as one gateway knows it.
struct DeliverySum: Hashable, Sendable {
    var end: Offset = .zero
    /// Readings that were owed to the sink, or that it has.
    var known: UInt64 = 0
    var delivered: UInt64 = 0

    var lost: UInt64 { known - delivered }
}

/// | field | form |
/// |---|---|
/// | end, known, delivered | varint each |
extension DeliverySum {
    func append(to bytes: inout [UInt8]) {
        for number in [end.rawValue, known, delivered] { bytes.append(varint: number) }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        end = try reader.offset()
        known = try reader.varint()
        delivered = try reader.varint()
        guard delivered <= known, known <= end.rawValue else { throw .invalid("sum of deliveries") }
    }
}

/// The oldest readings, of which only numbers are kept. A gateway that returns with some of them changes nothing.
struct DeliveryPast: Hashable, Sendable {
    var sum: DeliverySum = DeliverySum()
    /// Readings that this gateway's upload counts as lost, and that a peer has delivered.
    var revived: UInt64 = 0
    /// Lost readings that this gateway's upload does not count.
    var uncounted: UInt64 = 0
}

/// The part of a gateway's knowledge about one log at one sink that must outlast its restart, and its peers.
package struct DeliveryRecord: Hashable, Sendable {
    /// Readings that neither the sink nor this gateway has.
    var missing = OffsetRanges()
    /// Readings that the sink has accepted or refused.
    var delivered = OffsetRanges()
    /// See ``DeliveryState/counted``. Claims leave out this, and have only the sum of the past.
    var counted = OffsetRanges()
    var past = DeliveryPast()
}

/// | field | form |
/// |---|---|
/// | missing, delivered, counted | see ``OffsetRanges`` |
/// | past: sum | see ``DeliverySum`` |
/// | past: revived, uncounted | varint each |
/// | more | ignored: fields of later versions |
extension DeliveryRecord {
    /// Ranges of each set. A log gets one or two in each outage that loses readings. Three such sets fit into a record
    /// of the ring, and shorter ranges beyond the limit are left out.
    static let ranges: Int = 32

    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for set in [missing, delivered, counted] { set.append(to: &bytes, limit: Self.ranges) }
        past.sum.append(to: &bytes)
        for number in [past.revived, past.uncounted] { bytes.append(varint: number) }
        return bytes
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        missing = try OffsetRanges(from: &reader, limit: Self.ranges)
        delivered = try OffsetRanges(from: &reader, limit: Self.ranges)
        counted = try OffsetRanges(from: &reader, limit: Self.ranges)
        past = DeliveryPast(
            sum: try DeliverySum(from: &reader), revived: try reader.varint(), uncounted: try reader.varint())
    }
}
