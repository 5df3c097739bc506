package import Environment
import LogFormat
import Model

extension RingLog {
    /// Applies the result of a plan. An `id` that is not outstanding is a bug of the caller.
    package mutating func finished(
        _ id: WritePlan.ID, _ result: Result<Void, DiskError>, now: MonotonicInstant
    ) -> [RingEvent] {
        guard let plan = inFlight, plan.id == id else {
            preconditionFailure("plan \(id) is finished, outstanding is \(inFlight.map { "\($0.id)" } ?? "none")")
        }
        inFlight = nil
        switch result {
        case .success where plan.isProbe: return probeSucceeded(plan)
        case .failure(let error) where plan.isProbe: return probeFailed(error, now: now)
        case .success: return succeeded(plan)
        case .failure(let error): return failed(plan, error, now: now)
        }
    }

    private mutating func succeeded(_ plan: InFlight) -> [RingEvent] {
        // Events from building the plan come first: the plan may have restored what was given up then.
        var events = drainEvents()
        if health.memoryOnlyReason != nil { events.append(.durableAgain) }
        health = Health()
        isRecoveryDurable = true
        if plan.hasRolled { isBlank = false }
        counters.commits += 1
        pendingCounts = nil
        counters.bytesWritten += plan.bytes
        if let (unit, block) = plan.block, let segment = hot?.segment {
            for run in block.runs {
                insert(run, segment: segment, unit: unit, units: block.units)
                if run.log == currentLog { durableEnd = max(durableEnd, run.range.upperBound) }
                addCopiedEvent(run, &events)
            }
            if !block.runs.isEmpty {
                hot?.blocks.append(BlockEntry(unit: unit, units: block.units, runs: block.runs))
            }
            counters.readingsStored += plan.items.reduce(0) { $0 + $1.readings.count }
            if plan.endsSnapshot { segments[segment].hasSnapshot = true }
        }
        for item in plan.copies {
            copyQueue.forget(item)
            addRestoredEvent(item, &events)
        }
        waiting.forget(plan.items)
        for item in plan.items {
            if let mark = item.mark { records.remember(mark) }
            if let stamps = item.stamps { records.stamps.remember(stamps) }
        }
        for segment in plan.freedSegments where segments[segment].state == .leaving { segments[segment].state = .free }
        for write in plan.background { completeBackgroundWrite(write) }
        commitColdSegment()
        freeEmpty()
        events.append(.durable(log: currentLog, upTo: durableEnd, stateVersion: plan.version))
        return events + drainEvents()
    }

    /// The medium works again. The next cut is a commit and follows at once. The disk counts as failed until a commit
    /// is durable.
    private mutating func probeSucceeded(_ plan: InFlight) -> [RingEvent] {
        counters.bytesWritten += plan.bytes
        isRecoveryDurable = true
        health.needsProbe = false
        health.probes = 0
        health.retryAt = nil
        return drainEvents()
    }

    private mutating func probeFailed(_ error: DiskError, now: MonotonicInstant) -> [RingEvent] {
        var events: [RingEvent] = [.failed(error)]
        counters.failedCommits += 1
        health.probes += 1
        commitFailed(error, now: now, &events)
        return events + drainEvents()
    }

    private mutating func commitFailed(_ error: DiskError, now: MonotonicInstant, _ events: inout [RingEvent]) {
        health.failuresInRow += 1
        health.retryAt = now.advanced(by: health.pause)
        guard health.memoryOnlyReason == nil else { return }
        guard error.code == .readOnly || health.failuresInRow >= Health.maxFailures else {
            // The first failures are followed by another attempt at once, in another segment.
            health.retryAt = nil
            return
        }
        health.memoryOnlyReason = error.message
        events.append(.memoryOnly(reason: error.message))
    }

    /// Reports a durable run of a copy, and removes it from the log's gaps.
    private mutating func addCopiedEvent(_ run: Run, _ events: inout [RingEvent]) {
        guard let node = indexes[run.log]?.origin.node else { return }
        if indexes[run.log]?.fillGap(run.range) == true { records.forgetGap(of: run.log, run.range) }
        counters.copiesStored += run.count
        events.append(.copied(LogName(node: node, log: run.log), run.range))
    }

    /// Reports damaged readings of an own log that are durable again.
    private mutating func addRestoredEvent(_ item: WaitingCopies.Item, _ events: inout [RingEvent]) {
        guard indexes[item.log]?.origin == .own, indexes[item.log]?.fillGap(item.range) == true else { return }
        records.forgetGap(of: item.log, item.range)
        counters.restored += item.readings.count
        var devices: [DeviceID: Int] = [:]
        for reading in item.readings { devices[reading.series.device, default: 0] += 1 }
        events.append(.restored(item.log, item.range, devices: devices))
    }

    /// Adds a run to the index and to its segment's count.
    mutating func insert(_ run: Run, segment: Int, unit: Int, units: Int) {
        insert(IndexEntry(run, segment: segment, unit: unit, units: units), of: run.log)
    }

    /// Returns the number of readings that were not in the index before.
    @discardableResult
    mutating func insert(_ entry: IndexEntry, of log: LogID) -> Int {
        let added = indexes[log, default: LogIndex()].insert(entry)
        segments[Int(entry.segment)].held += added
        return added
    }

    /// Once all merged blocks are durable, the cold segment continues behind them.
    private mutating func commitColdSegment() {
        guard background.queue.isEmpty, !background.isMerging, let head = background.headAfter else { return }
        if background.sealsCold {
            segments[head.segment].state = .sealed
            closeColdSegment(head)
        } else {
            cold = head
        }
        background = Background()
    }

    private mutating func failed(_ plan: InFlight, _ error: DiskError, now: MonotonicInstant) -> [RingEvent] {
        var events: [RingEvent] = [.failed(error)]
        counters.failedCommits += 1
        waiting.putBack(plan.items)
        copyQueue.putBack(plan.copies)
        records.putBack(plan.records, snapshotToo: true)
        if plan.endsSnapshot { records.snapshotIsOpen = true }
        dropBackground()
        if error.isMediumError {
            health.needsProbe = true
            for segment in plan.writtenSegments {
                segments[segment].state = .retired
                events.append(.retired(segment: segment, reason: error.message))
            }
            // No more blocks are written to this segment, whether the failed one is complete or not. The next commit
            // opens another segment and repeats all records.
            if let hot, plan.writtenSegments.contains(hot.segment) { closeHotSegment() }
            if let cold, plan.writtenSegments.contains(cold.segment) { closeColdSegment(cold) }
        } else {
            // The medium is sound, but does not accept writes.
            if plan.hasRolled, let next = hot?.segment {
                segments[next] = plan.segmentsBefore[next]
                if let old = plan.hotBefore?.segment { segments[old].state = plan.segmentsBefore[old].state }
                // The next segment starts a new snapshot. Until then this one counts as having none.
                records.snapshot = []
                records.snapshotIsOpen = false
            }
            if plan.hasRolled || plan.block == nil || !sealsAfterRefusal {
                // A later attempt writes to the same places from their start. A segment that is opened again then has
                // another generation.
                hot = plan.hotBefore
            } else if let hot {
                segments[hot.segment].state = .sealed
                closeHotSegment()
            }
        }
        commitFailed(error, now: now, &events)
        return events + drainEvents()
    }

    /// `true` if a segment with a refused block is sealed. The block may be on the disk all the same. If the next block
    /// were written in its place and that write went astray, the refused block would remain: valid, of the right
    /// generation, and decoded with series definitions that came later. A ring that is so full that another segment
    /// would cost readings takes this risk.
    private var sealsAfterRefusal: Bool { usable > 2 }

    /// Discards merged blocks that are not durable yet. Their sources still exist.
    private mutating func dropBackground() {
        guard !background.isMerging, let head = background.headAfter else { return }
        let wasWritten = background.hasWritten
        background = Background()
        guard wasWritten else { return }
        // Some of its blocks may have become durable before. The segment keeps them and gets no more.
        segments[head.segment].state = .sealed
        closeColdSegment(head)
    }

    private mutating func closeHotSegment() {
        if let hot { cacheTable(hot.segment, hot.generation, hot.dictionary.table) }
        hot = nil
    }

    private mutating func closeColdSegment(_ head: Head) {
        cacheTable(head.segment, head.generation, head.dictionary.table)
        cold = nil
    }

    /// Events that no step has returned yet, for example those of ``cut(now:using:)``.
    package mutating func drainEvents() -> [RingEvent] {
        defer { pendingEvents = [] }
        return pendingEvents
    }
}

extension DiskError {
    /// `true` if the place that was written to is in doubt; `false` if the disk does not accept writes.
    fileprivate var isMediumError: Bool { code == .failed || code == .outOfRange }
}
