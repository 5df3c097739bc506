package import Environment
package import LogFormat
import Model

extension RingLog {
    /// `true` if ``cut(now:using:)`` has something to write.
    package var hasWork: Bool {
        !isReadOnly && inFlight == nil
            && (hasContent || hasBackgroundWork)
    }

    /// `true` if the last plan failed or was only a test of the disk, and the next cut should follow at once.
    package var isRetrying: Bool { health.failuresInRow > 0 && health.retryAt == nil }

    /// `true` if a small record has changed and is in no plan yet.
    package var hasUnplannedRecords: Bool { records.hasDirty }

    /// The changed small records in the plan under way, with the values that it writes.
    package var plannedStates: [(key: StateKey, value: [UInt8])] {
        guard let planned = inFlight?.records else { return [] }
        return zip(planned.states, planned.values).map { ($0.key, $1) }
    }

    /// Time of the next attempt while commits are suspended, else `nil`.
    package var retryAt: MonotonicInstant? { health.retryAt }

    /// `true` if readings or small records wait for a plan.
    private var hasContent: Bool {
        !waiting.isEmpty || !copyQueue.isEmpty || records.hasDirty || !records.snapshot.isEmpty
    }

    /// Builds the next commit: at most one block, and background writes. `nil` while a plan is outstanding or a pause
    /// after failures lasts, and if there is nothing to write or no space for it.
    package mutating func makeWritePlan(
        now: MonotonicInstant, using random: inout some RandomNumberGenerator
    ) -> WritePlan? {
        guard hasWork, health.retryAt.map({ now >= $0 }) ?? true else { return nil }
        beginLogIfNeeded(using: &random)
        if health.needsProbe, let segment = probed { return probe(segment) }
        makeRoom()
        let before = (hot: hot, segments: segments)
        var writes: [(position: Int, bytes: [UInt8])] = []
        var content = Content()
        if hasContent {
            // A full ring may not commit for days. A sync alone lets peers learn of its readings, and copy them.
            guard let made = commitBlock(&writes, now: now) else { return isRecoveryDurable ? nil : probe([]) }
            content = made
        }
        let background = nextBackgroundWrites()
        for write in background { writes.append((write.position, write.bytes)) }
        guard !writes.isEmpty else { return nil }
        return send(writes, content, background, before: before)
    }

    /// The content of a commit's block, and whether a segment was opened for it.
    struct Content {
        var block: (unit: Int, block: EncodedBlock)?
        var items: [WaitingEntries.Item] = []
        var copies: [WaitingCopies.Item] = []
        var records = RecordTable.BlockRecords()
        var endsSnapshot = false
        var hasRolled = false
    }

    private mutating func beginLogIfNeeded(using random: inout some RandomNumberGenerator) {
        guard currentLog == nil, hasWork, !waiting.isEmpty else { return }
        var log = LogID(site: site, using: &random)
        while indexes[log] != nil { log = LogID(site: site, using: &random) }
        currentLog = log
        logOrder.append(log)
        indexes[log] = LogIndex()
        indexes[log]?.isClosed = false
        indexes[log]?.origin = .own
        for known in logOrder.filter({ indexes[$0]?.origin == .own }).suffix(2) {
            guard let index = indexes[known] else { continue }
            let record = LogRecord(log: known, end: Offset(index.end), isClosed: index.isClosed)
            records.dirty.append(.log(record))
        }
    }

    private mutating func send(
        _ writes: [(position: Int, bytes: [UInt8])], _ content: Content, _ background: [BackgroundWrite],
        before: (hot: Head?, segments: [Segment])
    ) -> WritePlan {
        // An evicted segment may be overwritten once all records of its eviction are durable. This plan achieves that
        // if it leaves no record for a later one.
        let frees = records.dirty.isEmpty ? segments.indices.filter { segments[$0].state == .leaving } : []
        var touches = Set(background.map { $0.segment })
        if content.block != nil || content.hasRolled, let hot { touches.insert(hot.segment) }
        let plan = WritePlan(
            id: newPlanID(), writes: writes, readings: content.items.reduce(0) { $0 + $1.readings.count },
            blockBytes: content.block?.block.bytes.count ?? 0,
            fingerprint: health.memoryOnlyReason == nil ? nil : fingerprint
        )
        inFlight = InFlight(
            id: plan.id, block: content.block, items: content.items, copies: content.copies, records: content.records,
            endsSnapshot: content.endsSnapshot, background: background, freedSegments: frees,
            version: records.plannedVersion,
            writtenSegments: touches.sorted(), hotBefore: before.hot, segmentsBefore: before.segments,
            hasRolled: content.hasRolled, bytes: plan.bytes)
        return plan
    }

    /// The segment in which the medium is tested: no block can follow there, and no footer counts.
    private var probed: Int? {
        let unused = segments.indices.filter { segments[$0].state.isUnused }
        let retired = segments.indices.filter { segments[$0].state == .retired }
        let candidates = unused + retired
        return candidates.isEmpty ? nil : candidates[health.probes % candidates.count]
    }

    /// A harmless write and sync that test the medium: zeros in the last unit of a segment, which only a footer could
    /// have used.
    private mutating func probe(_ segment: Int) -> WritePlan {
        let place = segmentStart(segment) + options.geometry.segmentBytes - Geometry.unit
        return probe([(place, [UInt8](repeating: 0, count: Geometry.unit))])
    }

    private mutating func probe(_ writes: [(position: Int, bytes: [UInt8])]) -> WritePlan {
        let plan = WritePlan(id: newPlanID(), writes: writes, readings: 0, blockBytes: 0, fingerprint: fingerprint)
        inFlight = InFlight(
            id: plan.id, block: nil, items: [], copies: [], records: RecordTable.BlockRecords(), endsSnapshot: false,
            background: [], freedSegments: [], version: 0, writtenSegments: [], hotBefore: hot, segmentsBefore: [],
            hasRolled: false,
            bytes: plan.bytes, isProbe: true)
        return plan
    }

    /// Builds the block in the open segment, or in the next one if it does not fit. `nil` if there is no space.
    private mutating func commitBlock(
        _ writes: inout [(position: Int, bytes: [UInt8])], now: MonotonicInstant
    ) -> Content? {
        var content = Content()
        if hot == nil {
            if !canRoll, rollIntoEvicted(&writes, now: now) { return Content(hasRolled: true) }
            guard roll(&writes, now: now) else { return nil }
            content.hasRolled = true
        }
        if isBlank, let head = hot {
            writes.append((segmentStart(head.segment), header(for: head, kind: .hot).encoded()))
            hot?.hasHeader = true
            return content
        }
        if fillBlock(&content, &writes, spare: 1) { return content }
        if canRoll {
            guard !content.hasRolled, roll(&writes, now: now) else { return nil }
            content.hasRolled = true
            return fillBlock(&content, &writes, spare: 1) ? content : nil
        }
        // No segment becomes free before the records of its eviction are durable. The spare unit is reserved for these
        // records.
        if !records.dirty.isEmpty, fillBlock(&content, &writes, spare: 0, recordsOnly: true) { return content }
        if !content.hasRolled, rollIntoEvicted(&writes, now: now) { return Content(hasRolled: true) }
        if options.retention.mayDrop, !segments.contains(where: { $0.state == .leaving }) {
            enterMemoryOnly("no usable segment is left", now: now)
        }
        return nil
    }

    /// Returns `false` and takes no entry if a mandatory one does not fit.
    private mutating func fillBlock(
        _ content: inout Content, _ writes: inout [(position: Int, bytes: [UInt8])], spare: Int,
        recordsOnly: Bool = false
    ) -> Bool {
        guard var head = hot else { return false }
        let geometry = options.geometry
        guard head.room(geometry) >= (spare + 2) * Geometry.unit else { return false }
        var builder = head.builder(geometry, spare: spare)
        var items: [WaitingEntries.Item] = []
        let mustFit = !recordsOnly && !waiting.isEmpty
        // A large entry may not fit beside records. Then it goes first, and the records get the rest of the block.
        var taken = records.fill(&builder, share: mustFit ? 0.5 : 1)
        fillBlock(&builder, &items, recordsOnly)
        if mustFit, items.isEmpty {
            records.putBack(taken, snapshotToo: true)
            builder = head.builder(geometry, spare: spare)
            fillBlock(&builder, &items, recordsOnly)
            guard !items.isEmpty else { return false }
            taken = records.fill(&builder, share: 1)
        }
        if waiting.isEmpty, !recordsOnly { addCopies(&builder, &content.copies) }
        guard !builder.isEmpty else { return false }
        content.endsSnapshot = records.snapshotIsComplete
        if content.endsSnapshot { records.snapshotIsOpen = false }
        if !head.hasHeader {
            writes.append((segmentStart(head.segment), header(for: head, kind: .hot).encoded()))
            head.hasHeader = true
        }
        let place = head.finishBlock(builder, endsSnapshot: content.endsSnapshot, store: store)
        writes.append((segmentStart(head.segment) + place.unit * Geometry.unit, place.block.bytes))
        content.block = place
        content.items = items
        content.records = taken
        hot = head
        return true
    }

    private mutating func fillBlock(
        _ builder: inout BlockBuilder, _ items: inout [WaitingEntries.Item], _ recordsOnly: Bool
    ) {
        guard !recordsOnly, let currentLog else { return }
        while let item = waiting.first,
            builder.add(item.readings, log: currentLog, first: item.first, mark: item.mark, stamps: item.stamps)
        {
            items.append(waiting.removeFirst())
        }
    }

    /// Seals the open segment and opens another; the plan writes both. `false` if no segment is usable.
    private mutating func roll(
        _ writes: inout [(position: Int, bytes: [UInt8])], now: MonotonicInstant
    ) -> Bool {
        guard let next = openSegment(kind: .hot) else {
            if options.retention.mayDrop { enterMemoryOnly("no usable segment is left", now: now) }
            return false
        }
        if let old = hot {
            let footer = Footer(blocks: old.blocks, table: old.dictionary.table).encoded(
                store: store, generation: old.generation, geometry: options.geometry)
            precondition(
                footer.position >= old.unit * Geometry.unit,
                "a footer from \(footer.position) on would overwrite blocks up to unit \(old.unit)")
            writes.append((segmentStart(old.segment) + footer.position, footer.bytes))
            segments[old.segment].state = .sealed
            cacheTable(old.segment, old.generation, old.dictionary.table)
        }
        forgetFinishedBackfill()
        forgetFinishedLogs()
        forgetFinishedCopies()
        pendingCounts = nil
        hot = Head(segment: next, generation: segments[next].generation)
        startSnapshot()
        return true
    }

    /// Opens an evicted segment although no block had space for the records of its eviction. Crashes use up the
    /// segments that are reserved for small records, and a ring could then stay full forever. The plan writes only the
    /// header, which lists the evictions: after a power cut a start finds either them or all the readings.
    private mutating func rollIntoEvicted(
        _ writes: inout [(position: Int, bytes: [UInt8])], now: MonotonicInstant
    ) -> Bool {
        let leaving = segments.indices.filter { segments[$0].state == .leaving }
        guard let oldest = leaving.min(by: { segments[$0].generation < segments[$1].generation }) else { return false }
        // Copies may be missing without a record.
        var evictions: [Gap] = []
        for case .gap(let gap) in records.dirty where gap.reason != .damaged && isOwn(gap.log) { evictions.append(gap) }
        segments[oldest].state = .free
        guard roll(&writes, now: now), let head = hot else { return false }
        writes.append((segmentStart(head.segment), header(for: head, kind: .hot, evictions: evictions).encoded()))
        hot?.hasHeader = true
        return true
    }

    func header(for head: Head, kind: SegmentKind, evictions: [Gap] = []) -> SegmentHeader {
        SegmentHeader(
            store: store, kind: kind, generation: head.generation, index: head.segment, segments: segments.count,
            geometry: options.geometry, log: currentLog ?? LogID(0), next: nextOffset,
            mayHoldCopies: hasCopies, mayHoldGroups: kind == .cold, mayHoldPacked: kind == .hot, evictions: evictions)
    }

    func segmentStart(_ segment: Int) -> Int { segment * options.geometry.segmentBytes }

    mutating func startSnapshot() {
        var logRecords: [LogRecord] = []
        var gaps: [Gap] = []
        for log in logOrder {
            guard let index = indexes[log] else { continue }
            gaps.append(contentsOf: index.gaps)
            // Logs of unknown origin are left out, because their blocks may still name the owner.
            guard index.origin != .unknown else { continue }
            let end = log == currentLog ? durableEnd.rawValue : index.end
            let isClosed = index.origin == .own && index.isClosed
            logRecords.append(
                LogRecord(log: log, end: Offset(end), isClosed: isClosed, node: index.origin.node))
        }
        records.startSnapshot(logs: logRecords, gaps: gaps, anchors: clocks.anchors, stampBytes: segmentBytes / 8)
    }

    /// Forgets logs that hold nothing, except the newest of them.
    private mutating func forgetFinishedLogs() {
        let finished = logOrder.filter { log in
            log != currentLog && (indexes[log].map { $0.origin == .own && $0.entries.isEmpty } ?? true)
        }
        forget(finished.dropLast(Self.finishedLogsKept))
    }

    /// The same for logs of other gateways. Once a ring has had copies, it always remembers some of them, because
    /// recovery depends on that: see the table in `RingLog+Open.swift`.
    private mutating func forgetFinishedCopies() {
        let finished = logOrder.filter { log in
            guard let index = indexes[log], index.origin != .own else { return false }
            return index.entries.isEmpty && !copyQueue.contains(log)
        }
        forget(finished.dropLast(Self.finishedCopiesKept))
    }

    private mutating func forget(_ logs: ArraySlice<LogID>) {
        guard !logs.isEmpty else { return }
        let gone = Set(logs)
        logOrder.removeAll { gone.contains($0) }
        for log in logs { indexes[log] = nil }
    }

    mutating func cacheTable(_ segment: Int, _ generation: UInt64, _ table: SeriesTable) {
        tables.removeAll { $0.segment == segment }
        tables.append((segment, generation, table))
        if tables.count > Self.tablesKept { tables.removeFirst() }
    }

    /// Suspends commits, because no segment is usable or, since the start, no disk is writable. The next attempt
    /// follows soon, as after any failure.
    package mutating func enterMemoryOnly(_ reason: String, now: MonotonicInstant) {
        if health.memoryOnlyReason == nil {
            health.memoryOnlyReason = reason
            pendingEvents.append(.memoryOnly(reason: reason))
        }
        health.failuresInRow += 1
        health.retryAt = now.advanced(by: health.pause)
    }
}
