import Environment
import Model

/// Handles the answers of the sink.
///
/// | answer | part of one reading | larger part |
/// |---|---|---|
/// | accepted, omitted | uploaded | uploaded |
/// | refused, too large | counted for this reading, which is refused after the second time | split in halves |
/// | partial | the named readings are refused, or counted if the verdict is not final; the others are uploaded | the same |
/// | unavailable, deferred | kept, and the sink is paused | kept, and the sink is paused |
///
/// | readings of a chunk that were refused once | result at the end of the chunk |
/// |---|---|
/// | others were accepted since | sent alone once more |
/// | none was accepted since | pending, and skipped until another chunk is accepted |
/// | the whole chunk | the same, and the sink is paused for a fault of its own, unless it accepted readings recently |
///
/// A run is postponed after ``UploadMachine/refusalsPerPause`` refusals in a row.
extension UploadMachine {
    mutating func finish(
        _ id: SendID, _ outcome: SendOutcome, first: RefusalSubject?, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        guard let index = jobs.firstIndex(where: { $0.current?.id == id }), let part = jobs[index].current else {
            return
        }
        breaker.ended(id)
        // Any of the paths below may pause the sink.
        let log = jobs[index].log
        let epoch = breaker.epoch
        defer { if breaker.epoch != epoch { outage.failed(log, part.range) } }
        if jobs[index].isDropped {
            return finishDropped(jobs.remove(at: index), part.range, outcome, now: now, using: &rng, &out)
        }
        if let mark = jobs[index].mark { window.record(outcome, of: mark, now: now) }
        switch outcome {
        case .accepted:
            if jobs[index].isOversized, jobs[index].accepted.isEmpty { size.learn(part.range.count) }
            jobs[index].partAccepted()
            sinkHasJudged(part.range, of: index)
            closeBreaker(epoch: part.epoch, &out)
            if isTooLong(jobs[index]) { return finish(jobs.remove(at: index), &out) }
        case .omitted: jobs[index].partOmitted()
        case .partial(let verdict):
            if jobs[index].isOversized, jobs[index].accepted.isEmpty, verdict.hasStored { size.learn(part.range.count) }
            jobs[index].partAnswered(verdict)
            if verdict.isFinal {
                sinkHasJudged(part.range, of: index)
                closeBreaker(epoch: part.epoch, &out)
            } else {
                toleratedRefusals = max(toleratedRefusals - 1, 0)
            }
        case .refused(let reason), .tooLarge(let reason):
            let words = cut(reason, toBytes: Self.reasonBytes)
            let isTooLarge = outcome == .tooLarge(reason: reason)
            // Such a request is usually not sent at all.
            if isTooLarge { bucket?.spend(-part.range.count) }
            jobs[index].partRefused(words, isTooLarge: isTooLarge, first: first)
            toleratedRefusals = max(toleratedRefusals - 1, 0)
            let job = jobs[index]
            guard !job.isDone, job.refusalsInRow > 0, job.refusalsInRow.isMultiple(of: Self.refusalsPerPause) else {
                break
            }
            // Once readings count as refused, another run has been accepted, and each answer completes a reading.
            if job.isUnexplained {
                let text = "the sink refuses everything so far: \(words)"
                pause(forRefusals: text, epoch: part.epoch, now: now, using: &rng, &out)
            }
            guard job.isPostponed else { return end(jobs.remove(at: index), &out) }
        case .unavailable, .deferred:
            jobs[index].partFailed()
            // Older logs cannot make progress either.
            heldSince = nil
            pause(after: outcome, epoch: part.epoch, now: now, using: &rng, &out)
            // Without a refusal the run can be formed again, as it may have grown.
            if !jobs[index].isSplitting { return finish(jobs.remove(at: index), &out) }
        }
        if let completedOffsets = logs[jobs[index].log]?.completedOffsets { jobs[index].trim(to: completedOffsets) }
        if jobs[index].isDone { conclude(jobs.remove(at: index), epoch: part.epoch, now: now, using: &rng, &out) }
    }

    /// `true` if the rest of a split run needs several requests, and can be formed into new runs. Progress counts only
    /// when a run ends, and its lane waits until then, which may take many minutes on a slow link.
    private func isTooLong(_ job: UploadJob) -> Bool {
        job.unsentCount > requestLimit && job.firstRefusal == nil && !skippedRanges.contains { $0.overlaps(job) }
    }

    /// The sink has stored readings, or called them late. So it does not refuse everything alike.
    private mutating func sinkHasJudged(_ part: Range<Offset>, of index: Int) {
        toleratedRefusals = Self.maxToleratedRefusals
        repetitionsWaitUntil = nil
        rateLimit.accepted(part.count)
        if !jobs[index].isSplitting { size.accepted(part.count) }
        for suspect in skippedRanges.indices
        where !skippedRanges[suspect].overlaps(jobs[index]) || skippedRanges[suspect].isPostponed {
            skippedRanges[suspect].canRetry = true
        }
        for other in jobs.indices where other != index && jobs[other].isPostponed { jobs[other].sinkHasAccepted() }
    }

    mutating func closeBreaker(epoch: UInt64, _ out: inout [UploadDirective]) {
        if epoch == breaker.epoch { outage = Outage() }
        if breaker.accepted(epoch: epoch) { out.append(.recovered("the sink accepts again")) }
    }

    mutating func abandon(
        _ id: SendID, now: MonotonicInstant, using rng: inout some RandomNumberGenerator,
        _ out: inout [UploadDirective]
    ) {
        guard let index = jobs.firstIndex(where: { $0.current?.id == id }), let part = jobs[index].current else {
            return
        }
        breaker.ended(id)
        jobs[index].partFailed()
        let job = jobs.remove(at: index)
        finish(job, &out)
        guard let first = logs[job.log]?.firstSendable(from: part.range.lowerBound), part.range.contains(first),
            !job.isDropped
        else { return }
        // No loss was reported, so the same range would be read again at once. Pause first.
        outage.failed(job.log, part.range)
        let text = "log \(job.log) could not be read at \(part.range.lowerBound)"
        pause(text, retryAfter: nil, epoch: part.epoch, opens: false, now: now, using: &rng, &out)
    }

    private mutating func conclude(
        _ job: UploadJob, epoch: UInt64, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        end(job, &out)
        guard job.isRefusedWhole else { return }
        guard toleratedRefusals == 0 else {
            if job.isRepetition { repetitionsWaitUntil = now.advanced(by: max(Self.repetitionPause, settings.linger)) }
            return
        }
        let reason = job.firstRefusal?.reason ?? "no reason"
        let series = job.firstRefusal?.subject.map(\.series.description).flatMap {
            reason.contains($0) ? nil : ", such as \($0)"
        }
        pause(
            forRefusals: "the sink refuses every reading\(series ?? ""): \(reason)", epoch: epoch, now: now,
            using: &rng, &out)
    }

    /// Completes what is known, and skips the readings whose refusal is unexplained.
    private mutating func end(_ job: UploadJob, _ out: inout [UploadDirective]) {
        skippedRanges.conclude(job)
        finish(job, &out)
    }

    private mutating func pause(
        forRefusals reason: String, epoch: UInt64, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        pause(reason, retryAfter: nil, epoch: epoch, opens: true, now: now, using: &rng, &out)
        mayProbeEarly = true
        // The logs of peers are resumed only after the pause, and may have the good reading that ends the doubt.
        if logs.values.contains(where: { $0.isRelayed && $0.firstSendable(from: .zero) != nil }) {
            repetitionsWaitUntil = breaker.retryAt?.advanced(by: settings.pauseAfterPeerSuccess)
        }
    }

    /// Completes the readings whose result is known when a job ends. The others are pending again.
    mutating func finish(_ job: UploadJob, _ out: inout [UploadDirective]) {
        var changed = false
        for range in job.accepted + job.omitted where complete(job.log, range, as: .uploaded, &out) { changed = true }
        // Return the chunk to the allowance if a peer had delivered all of it, because no `completed` directive does
        // so.
        if !changed { gates[job.log]?.allowance? += 1 }
        if refuse(job, &out) { changed = true }
        for (range, loss) in job.losses where complete(job.log, range, as: UploadResult(loss), &out) { changed = true }
        if changed { reportProgress(job.log, &out) } else { reportIfFinished(job.log, &out) }
    }

    /// Completes the readings that the job found to be bad, with adjacent ones in one range.
    private mutating func refuse(_ job: UploadJob, _ out: inout [UploadDirective]) -> Bool {
        var runs: [[RefusedReading]] = []
        for refused in job.confirmedRefusals.sorted(by: { $0.offset < $1.offset }) {
            let offset = refused.offset
            let isPending =
                logs[job.log]?.completedOffsets.pending(in: offset..<offset.advanced(by: 1)).isEmpty == false
            guard isPending else { continue }
            if let last = runs.last?.last, last.offset.advanced(by: 1) == offset {
                runs[runs.count - 1].append(refused)
            } else {
                runs.append([refused])
            }
        }
        var givenUp: [RefusedReading] = []
        for run in runs
        where complete(job.log, run[0].offset..<run[0].offset.advanced(by: run.count), as: .refused, &out) {
            givenUp += run
        }
        for refused in givenUp.suffix(Self.maxRecentRefusals) { remember(refused) }
        if !givenUp.isEmpty { out.append(.refused(givenUp)) }
        return !runs.isEmpty
    }

    mutating func remember(_ refused: RefusedReading) {
        recentRefusals.append(refused)
        if recentRefusals.count > Self.maxRecentRefusals { recentRefusals.removeFirst() }
    }

    /// - Parameter outcome: One that needs a retry.
    mutating func pause(
        after outcome: SendOutcome, epoch: UInt64, now: MonotonicInstant, using rng: inout some RandomNumberGenerator,
        _ out: inout [UploadDirective]
    ) {
        let reason = cut(outcome.failure ?? "", toBytes: Self.reasonBytes)
        guard case .unavailable(_, let retryAfter) = outcome else {
            mayProbeEarly = false
            if epoch == breaker.epoch { outage = Outage() }
            if breaker.deferred(reason, epoch: epoch, now: now) { out.append(.recovered(reason)) }
            return
        }
        pause(reason, retryAfter: retryAfter, epoch: epoch, opens: false, now: now, using: &rng, &out)
        if retryAfter != nil {
            rateLimit.paused(until: breaker.retryAt ?? now, failures: breaker.failures, using: &rng)
        }
    }

    private mutating func pause(
        _ reason: String, retryAfter: Duration?, epoch: UInt64, opens: Bool, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        mayProbeEarly = false
        let isNews = breaker.failed(
            reason, retryAfter: retryAfter, epoch: epoch, opens: opens, now: now, using: &rng)
        if isNews { out.append(.alarm(reason)) }
    }
}
