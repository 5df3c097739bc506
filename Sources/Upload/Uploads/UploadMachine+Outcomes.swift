import Environment
import Model

/// Handles the answers of the sink.
///
/// | answer | part of one reading | larger part |
/// |---|---|---|
/// | accepted, omitted | uploaded | uploaded |
/// | refused | counted for this reading, which is refused after the second time | split in halves |
/// | unavailable | kept, and the sink is paused | kept, and the sink is paused |
///
/// | readings of a chunk that were refused once | result at the end of the chunk |
/// |---|---|
/// | others were accepted since | sent alone once more |
/// | none was accepted since | pending, and skipped until another chunk is accepted |
/// | the whole chunk | the same, and the sink is paused for a fault of its own, unless it accepted readings recently |
extension UploadMachine {
    mutating func finish(
        _ id: SendID, _ outcome: SendOutcome, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        guard let index = jobs.firstIndex(where: { $0.current?.id == id }), let part = jobs[index].current else {
            return
        }
        breaker.ended(id)
        if jobs[index].isDropped {
            return finishDropped(jobs.remove(at: index), part.range, outcome, now: now, using: &rng, &out)
        }
        switch outcome {
        case .accepted:
            jobs[index].partAccepted()
            toleratedRefusals = Self.maxToleratedRefusals
            for suspect in skippedRanges.indices where !skippedRanges[suspect].overlaps(jobs[index]) {
                skippedRanges[suspect].canRetry = true
            }
            if breaker.accepted(epoch: part.epoch) { out.append(.recovered("the sink accepts again")) }
        case .omitted: jobs[index].partOmitted()
        case .refused(let reason):
            jobs[index].partRefused(cut(reason, toBytes: Self.reasonBytes))
            toleratedRefusals = max(toleratedRefusals - 1, 0)
            let job = jobs[index]
            // Once readings count as refused, another chunk has been accepted, and each answer completes a reading.
            let isUnexplained = job.accepted.isEmpty && job.confirmedRefusals.isEmpty && !job.isDone
            if isUnexplained, job.refusedAnswers.isMultiple(of: Self.refusalsPerPause) {
                let words = cut(reason, toBytes: Self.reasonBytes)
                let text = "the sink refuses everything so far of \(name(job)): \(words)"
                pause(text, retryAfter: nil, epoch: part.epoch, opens: true, now: now, using: &rng, &out)
            }
        case .unavailable(let reason, let retryAfter):
            jobs[index].partFailed()
            let text = cut(reason, toBytes: Self.reasonBytes)
            pause(text, retryAfter: retryAfter, epoch: part.epoch, opens: false, now: now, using: &rng, &out)
            // Without a refusal the chunk can be formed again, as it may have grown.
            if !jobs[index].isSplitting { return finish(jobs.remove(at: index), &out) }
        }
        if let completedOffsets = logs[jobs[index].log]?.completedOffsets { jobs[index].trim(to: completedOffsets) }
        if jobs[index].isDone { conclude(jobs.remove(at: index), epoch: part.epoch, now: now, using: &rng, &out) }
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
        let text = "log \(job.log) could not be read at \(part.range.lowerBound)"
        pause(text, retryAfter: nil, epoch: part.epoch, opens: false, now: now, using: &rng, &out)
    }

    private mutating func conclude(
        _ job: UploadJob, epoch: UInt64, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        skippedRanges.removeAll { $0.overlaps(job) }
        finish(job, &out)
        guard let doubtful = job.unexplainedRange else { return }
        skippedRanges.append(SkippedRange(log: job.log, range: doubtful))
        if skippedRanges.count > Self.maxSkippedRanges { skippedRanges.removeFirst() }
        guard job.isRefusedWhole, toleratedRefusals == 0 else { return }
        let text = "the sink refuses every reading of \(name(job)): \(job.refusals.first?.reason ?? "no reason")"
        pause(text, retryAfter: nil, epoch: epoch, opens: true, now: now, using: &rng, &out)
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
            let isPending = logs[job.log]?.completedOffsets.firstPending(from: offset) == offset
            guard isPending else { continue }
            if let last = runs.last?.last, last.offset.advanced(by: 1) == offset {
                runs[runs.count - 1].append(refused)
            } else {
                runs.append([refused])
            }
        }
        for run in runs {
            let range = run[0].offset..<run[0].offset.advanced(by: run.count)
            guard complete(job.log, range, as: .refused, &out) else { continue }
            for refused in run {
                remember(refused)
                out.append(.refused(refused.log, refused.offset, reason: refused.reason))
            }
        }
        return !runs.isEmpty
    }

    mutating func remember(_ refused: RefusedReading) {
        recentRefusals.append(refused)
        if recentRefusals.count > Self.maxRecentRefusals { recentRefusals.removeFirst() }
    }

    mutating func pause(
        _ reason: String, retryAfter: Duration?, epoch: UInt64, opens: Bool, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        let isNews = breaker.failed(
            reason, retryAfter: retryAfter, epoch: epoch, opens: opens, now: now, using: &rng)
        if isNews { out.append(.alarm(reason)) }
    }

    private func name(_ job: UploadJob) -> String {
        "\(job.log)/\(job.range.lowerBound)-\(job.range.count)"
    }
}
