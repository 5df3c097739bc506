import Environment
import Model

/// Limits for one log, set by the owner of the machine.
struct UploadGate: Hashable, Sendable {
    /// `nil` uses the default: relayed logs are paused, others are not.
    var isPaused: Bool?
    /// Number of chunks that may still begin: none below 1, any number if `nil`.
    var allowance: Int?
}

/// Handles the logs of peers, and deliveries by peers.
///
/// | outcome of a send whose log was dropped | result |
/// |---|---|
/// | accepted | reported as completed, once; counted if the log is relayed again |
/// | refused, partial, abandoned | ignored: the gateway that sends the log now will find out |
/// | unavailable | the sink is paused as usual |
extension UploadMachine {
    mutating func relay(
        _ log: LogID, held: [Range<Offset>], end: Offset, now: MonotonicInstant, _ out: inout [UploadDirective]
    ) {
        var state = logs[log] ?? LogUpload()
        precondition(state.isRelayed || !state.isOpen, "own log \(log) relayed")
        if !order.contains(log) { order.append(log) }
        state.isOpen = true
        state.relay(held, end: end, now: now)
        logs[log] = state
        reportIfFinished(log, &out)
    }

    mutating func drop(_ log: LogID, _ out: inout [UploadDirective]) {
        guard logs[log]?.isRelayed == true else { return }
        for index in jobs.indices.reversed() where jobs[index].log == log {
            for range in jobs[index].accepted + jobs[index].omitted { _ = complete(log, range, as: .uploaded, &out) }
            if jobs[index].current == nil { jobs.remove(at: index) } else { jobs[index].drop() }
        }
        erase(log)
    }

    mutating func finishDropped(
        _ job: UploadJob, _ range: Range<Offset>, _ outcome: SendOutcome, now: MonotonicInstant,
        using rng: inout some RandomNumberGenerator, _ out: inout [UploadDirective]
    ) {
        guard let epoch = job.current?.epoch else { return }
        var isReported = false
        defer { if !isReported { gates[job.log]?.allowance? += 1 } }
        switch outcome {
        case .accepted, .omitted:
            if outcome == .accepted { closeBreaker(epoch: epoch, &out) }
            if logs[job.log] == nil {
                out.append(.completed(CompletedRange(log: job.log, range: range, result: .uploaded, isRelayed: true)))
            } else if complete(job.log, range, as: .uploaded, &out) {
                isReported = true
                reportProgress(job.log, &out)
            }
        case .refused, .tooLarge, .partial: break
        case .unavailable, .deferred: pause(after: outcome, epoch: epoch, now: now, using: &rng, &out)
        }
    }

    mutating func deliver(
        _ log: LogID, _ range: Range<Offset>, as result: UploadResult, _ out: inout [UploadDirective]
    ) {
        guard let end = logs[log]?.end, range.lowerBound < end, !range.isEmpty else { return }
        let known = range.lowerBound..<min(range.upperBound, end)
        let pending = logs[log]?.completedOffsets.pending(in: known) ?? []
        guard complete(log, known, as: result, isByPeer: true, &out), let state = logs[log] else { return }
        if result == .refused {
            // A peer has confirmed that this refusal is no fault of the sink, and may confirm the next.
            toleratedRefusals = max(toleratedRefusals, 2)
            for range in pending.suffix(Self.maxRecentRefusals) {
                for place in max(range.count - Self.maxRecentRefusals, 0)..<range.count {
                    let offset = range.lowerBound.advanced(by: place)
                    remember(RefusedReading(log: log, offset: offset, reason: "refused to a peer"))
                }
            }
        }
        for index in jobs.indices.reversed() where jobs[index].log == log && jobs[index].range.overlaps(known) {
            jobs[index].trim(to: state.completedOffsets)
            if jobs[index].isDone { finish(jobs.remove(at: index), &out) }
        }
        skippedRanges.removeAll { $0.log == log && state.completedOffsets.pending(in: $0.range).isEmpty }
        reportProgress(log, &out)
    }
}
