package import LogFormat
package import Model

extension RingLog {
    /// Stores readings of a log that this ring did not create: a peer's, or this gateway's own from an earlier ring.
    /// They are stored unchanged, and are durable when ``RingEvent/copied(_:_:)`` reports them. Each block gets own
    /// readings first, then fresh copies, then the others.
    ///
    /// Readings that are already held or waiting are skipped: the first version stays. Readings that were lost here are
    /// accepted, and then are not lost any more. Of a log that this ring created, only readings that were lost to
    /// damage are accepted. They are durable when ``RingEvent/restored(_:_:devices:)`` reports them. An anchor counts
    /// only if its boot has none yet.
    ///
    /// - Returns: The ranges that are new. There is no event for the others.
    /// - Throws: ``RingError/readOnly``, ``RingError/notACopy(_:)``, ``RingError/entryTooLarge(bytes:)``,
    ///   ``RingError/bufferFull``, ``RingError/copiesFull`` or ``RingError/backfillTooOld``; then nothing was stored.
    @discardableResult
    package mutating func store(
        _ name: LogName, first: Offset, readings: [Reading], anchors: [ClockAnchor], as kind: CopyKind = .fresh
    ) throws(RingError) -> [Range<Offset>] {
        guard !isReadOnly else { throw .readOnly }
        if case .copy(let node)? = indexes[name.log]?.origin, node != name.node { throw .notACopy(name.log) }
        let missing = try missing(name.log, first: first, count: readings.count)
        // A log without an owner, as after damage, gets one even if no reading is new.
        if indexes[name.log]?.origin == .unknown { records.dirty.append(.log(adopt(name))) }
        guard !missing.isEmpty else { return [] }
        var items: [WaitingCopies.Item] = []
        for range in missing {
            let part = first.distance(to: range.lowerBound)..<first.distance(to: range.upperBound)
            try pieces(readings[part], of: name.log, at: range.lowerBound, into: &items)
        }
        let offer = CopyOffer(kind, log: name.log, first: first, readings: readings)
        try admit(offer, bytes: items.reduce(0) { $0 + $1.bytes })
        if indexes[name.log]?.origin != .own { _ = adopt(name) }
        for anchor in anchors where clocks.adopt(anchor) { records.dirty.append(.anchor(anchor)) }
        copyQueue.append(items, isFresh: kind == .fresh)
        if kind != .fresh { for range in missing { markBackfilled(range, of: name.log) } }
        return missing
    }

    /// The parts of the range that are neither held nor waiting. Of a log that this ring created, only the damaged
    /// parts.
    private func missing(_ log: LogID, first: Offset, count: Int) throws(RingError) -> [Range<Offset>] {
        guard first.rawValue <= LogChunk.maxOffset, count <= Self.maxStored else { throw .entryTooLarge(bytes: .max) }
        let range = first..<first.advanced(by: count)
        guard !range.isEmpty else { return [] }
        guard let index = indexes[log] else { return copyQueue.missing(log, in: range) }
        let absent = index.origin == .own ? index.damaged(in: range) : index.ranges.missing(in: range)
        return absent.flatMap { copyQueue.missing(log, in: $0) }
    }

    /// Maximum number of readings in one call: those of the fullest chunk.
    private static let maxStored = 65_536

    /// Splits readings into pieces, each of which fits a block beside the record that names their log.
    private func pieces(
        _ readings: ArraySlice<Reading>, of log: LogID, at first: Offset, into items: inout [WaitingCopies.Item]
    ) throws(RingError) {
        if readings.count <= WaitingCopies.pieceReadings {
            let piece = Array(readings)
            let bytes = BlockBuilder.maxStandaloneBytes(piece, mark: nil)
            if bytes <= options.geometry.blockBytes - 1024 {
                items.append(WaitingCopies.Item(log: log, first: first, readings: piece, bytes: bytes))
                return
            }
            guard piece.count > 1, bytes < .max else { throw .entryTooLarge(bytes: bytes) }
        }
        let half = readings.count > WaitingCopies.pieceReadings ? WaitingCopies.pieceReadings : readings.count / 2
        var rest = readings
        var place = first
        while !rest.isEmpty {
            try pieces(rest.prefix(half), of: log, at: place, into: &items)
            place = place.advanced(by: min(half, rest.count))
            rest = rest.dropFirst(half)
        }
    }

    /// Assigns the log to its node. From then on every block with readings of the log, and every new segment, states
    /// the node.
    private mutating func adopt(_ name: LogName) -> LogRecord {
        if indexes[name.log] == nil {
            indexes[name.log] = LogIndex()
            logOrder.append(name.log)
        }
        indexes[name.log]?.origin = .copy(name.node)
        return LogRecord(log: name.log, end: Offset(indexes[name.log]?.end ?? 0), isClosed: false, node: name.node)
    }

    /// Fills the rest of a block with copies.
    mutating func addCopies(_ builder: inout BlockBuilder, _ items: inout [WaitingCopies.Item]) {
        var named: [LogID] = []
        while let item = copyQueue.first, let index = indexes[item.log] {
            if !named.contains(item.log) {
                let record = LogRecord(
                    log: item.log, end: Offset(index.end), isClosed: false, node: index.origin.node)
                guard builder.add(.log(record)) else { return }
                named.append(item.log)
            }
            guard builder.add(item.readings, log: item.log, first: item.first) else { return }
            items.append(copyQueue.removeFirst())
        }
    }
}

/// A log of another ring, as far as this ring holds it.
package struct CopiedLog: Hashable, Sendable {
    package let log: LogID
    /// The owner; `nil` if damage destroyed all records that name it. The readings are kept, and get an owner when a
    /// peer names it.
    package let node: NodeID?
    /// Durable readings that are held: sorted, neither overlapping nor touching. A range that is missing here need not
    /// be lost.
    package let ranges: [Range<Offset>]
    /// Readings in ``ranges``.
    package let stored: Int
    /// One past the last offset known here to have been used.
    package let end: Offset
    /// Everything below may be overwritten, as ``RingLog/setReleased(_:upTo:)`` stated in this process.
    package let released: Offset
    /// Ranges that were held here and are not held any more; sorted.
    package let lost: [Gap]

    package var name: LogName? { node.map { LogName(node: $0, log: log) } }
}

extension RingLog {
    /// All known logs that this ring did not create, in the order of their arrival.
    package var copies: [CopiedLog] { logOrder.compactMap { copiedLog($0) } }

    /// One of ``copies``; `nil` if the log is unknown or was created by this ring.
    package func copiedLog(_ log: LogID) -> CopiedLog? {
        guard let index = indexes[log], index.origin != .own else { return nil }
        return CopiedLog(
            log: log, node: index.origin.node, ranges: ranges(of: log), stored: Int(index.ranges.readings),
            end: Offset(index.end), released: Offset(index.released), lost: index.gaps)
    }

    /// `true` if this ring created the log.
    package func isOwn(_ log: LogID) -> Bool { indexes[log]?.origin == .own }

    /// `true` if the log is one of ``copies``.
    package func isCopy(_ log: LogID) -> Bool { indexes[log].map { $0.origin != .own } ?? false }

    /// The owner of one of ``copies``; `nil` if damage left it without one, and for any other log.
    package func owner(ofCopy log: LogID) -> NodeID? { indexes[log]?.origin.node }

    /// The durable readings that are held of any log: sorted, neither overlapping nor touching. Cheap, because callers
    /// need it after every commit.
    package func ranges(of log: LogID) -> [Range<Offset>] {
        indexes[log]?.ranges.ranges ?? []
    }

    /// `true` if accepted copies are in no plan yet.
    package var hasUnplannedCopies: Bool { !copyQueue.isEmpty }

    /// `true` if so many copies wait that further ones could soon be refused.
    package var isCopyBufferFilling: Bool { copyQueue.bytes >= options.pendingBytes / 8 }

    /// Readings of ``copies`` that have been accepted and are not yet durable.
    package var waitingCopiedReadings: Int {
        copyQueue.readings + (inFlight?.copies.reduce(0) { $0 + $1.readings.count } ?? 0)
    }
}
