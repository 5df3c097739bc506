package import Environment
package import Model

/// Decides which readings are sent to one sink, and when. Pure: no clock, no randomness, no I/O.
///
/// - A send is one contiguous run of one log. ``RequestSize`` limits its length. ``SendWindow`` limits length and
///   number to what the link carries, and at most ``UploadSettings/chunksInFlight`` run in parallel.
/// - Fresh readings and back-fill are separate lanes. Each sends in order, except for parallel sends, for chunks that
///   are being split, and after chunks that the sink refuses whole, when the longest run is sent first. The lanes
///   alternate, and back-fill leaves one slot free for fresh readings.
/// - After an outage the fresh lane starts at the newest readings, and the waiting ones become back-fill. Alarms pass
///   both.
/// - A sink that needs order gets the oldest readings first; see `UploadMachine+Order.swift`.
/// - Refused content is split in halves down to single readings, unless the sink names them. ``UploadJob`` describes
///   when such a reading counts as refused. A run that the sink seems to refuse whole waits until nothing else does.
/// - After any other failure, all readings are kept and the sink is paused; see ``Breaker``. If the sink asks for
///   the pause, ``RateLimit`` fills the next requests.
package struct UploadMachine: Sendable {
    package let settings: UploadSettings

    var logs: [LogID: LogUpload] = [:]
    /// Open logs, oldest first.
    var order: [LogID] = []
    /// Limits for single logs. They may be set before the log is opened.
    var gates: [LogID: UploadGate] = [:]
    /// Runs that are being sent, in the order of their start: at most ``UploadSettings/chunksInFlight``, and one that
    /// was postponed.
    var jobs: [UploadJob] = []
    var skippedRanges: [SkippedRange] = []
    package internal(set) var breaker: Breaker
    var outage = Outage()
    /// Number of further refusals that are attributed to the readings alone, because the sink has recently accepted
    /// others.
    var toleratedRefusals = 0
    var size: RequestSize
    var window: SendWindow
    var rateLimit: RateLimit
    /// Increases whenever this gateway or a peer has uploaded readings.
    package private(set) var uploadedRuns: UInt64 = 0
    /// `true` if one send of fresh readings need not wait for the end of the pause, as refusals of others began it.
    var mayProbeEarly = false
    /// `true` if a postponed run is the next that is sent because nothing else is pending. They alternate with short
    /// ones.
    var isPostponedNext = false
    /// Until then, skipped readings are not sent only because nothing else is pending.
    var repetitionsWaitUntil: MonotonicInstant?
    /// See ``UploadEvent/ended(_:)``.
    package private(set) var endedLogs: [LogID] = []
    /// Since when newer logs wait for an older one without progress; `nil` if none does.
    var heldSince: MonotonicInstant?
    /// `true` from the end of that wait until no older log is pending.
    var isOrderGivenUp = false
    var bucket: TokenBucket?
    var lastLane = UploadLane.backFill
    var nextSend: UInt64 = 0
    var wakeAt: MonotonicInstant?
    /// Newest last.
    var recentRefusals: [RefusedReading] = []
    var forgotten = UploadCounts()

    /// Number of refused readings that are kept by name for the status. Their count has no limit.
    static let maxRecentRefusals = 64
    /// Number of refusals in a row after which a run is postponed. If no part of it was accepted, the sink is paused
    /// too, so that splitting does not flood it with requests.
    static let refusalsPerPause = 32
    /// The time between two attempts with skipped readings while the sink does not count as faulty.
    static let repetitionPause = Duration.seconds(10)
    /// Number of refusals after an accepted part that do not yet count as a fault of the sink.
    static let maxToleratedRefusals = 32
    /// Number of runs of a log that are compared to find the longest. Each costs a search through the completed
    /// offsets.
    static let runsCompared = 256
    /// Limit for the text of a sink's answer, which may quote the whole request.
    static let reasonBytes = 200

    package init(settings: UploadSettings = UploadSettings()) {
        precondition(
            settings.chunkReadings > 0 && settings.chunksInFlight > 0,
            "chunks of \(settings.chunkReadings), \(settings.chunksInFlight) in flight")
        self.settings = settings
        breaker = Breaker(settings: settings)
        size = RequestSize(settings)
        window = SendWindow(settings)
        rateLimit = RateLimit(settings)
        bucket = settings.readingsPerSecond.map { TokenBucket(readingsPerSecond: $0) }
    }

    /// The most readings in the next request.
    package var requestLimit: Int { min(size.limit, window.readings, rateLimit.readings) }

    /// `true` if the last send has failed or was deferred.
    package var isPaused: Bool { breaker.failures > 0 || breaker.deferral != nil }

    /// Processes one event and returns the directives to perform now, in order.
    package mutating func step(
        _ event: UploadEvent, now: MonotonicInstant, using rng: inout some RandomNumberGenerator
    ) -> [UploadDirective] {
        var out: [UploadDirective] = []
        switch event {
        case .opened(let log, let end, let ready, let isCurrent):
            open(log, end: end, ready: ready, isCurrent: isCurrent, now: now)
            reportIfFinished(log, &out)
        case .extended(let log, let end, let ready):
            logs[log]?.extend(to: end, ready: ready, now: now)
        case .closed(let log):
            logs[log]?.isClosed = true
            logs[log]?.isCurrent = false
            reportIfFinished(log, &out)
        case .lost(let log, let range, let loss):
            recordLoss(log, range, loss, &out)
        case .restored(let log, let ranges, let lost):
            restore(log, ranges, lost: lost, &out)
        case .sendFinished(let id, let outcome, let first):
            finish(id, outcome, first: first, now: now, using: &rng, &out)
        case .flush(let log, let end):
            logs[log]?.flush(upTo: end)
        case .urgent(let log, let offsets):
            logs[log]?.markUrgent(offsets)
        case .ended(let logs):
            endedLogs = logs
        case .sendAbandoned(let id):
            abandon(id, now: now, using: &rng, &out)
        case .forgotten(let log):
            forget(log)
        case .relayed(let log, let held, let end):
            relay(log, held: held, end: end, now: now, &out)
        case .dropped(let log):
            drop(log, &out)
        case .delivered(let log, let range):
            deliver(log, range, as: .uploaded, &out)
        case .refusedToPeer(let log, let range):
            deliver(log, range, as: .refused, &out)
        case .paused(let log, let isPaused):
            gates[log, default: UploadGate()].isPaused = isPaused
            // The owner may have failed with an alarm in its last readings.
            if let state = logs[log], state.isRelayed, !isPaused { logs[log]?.flush(upTo: state.ready) }
        case .allow(let log, let chunks):
            gates[log, default: UploadGate()].allowance = chunks.map { $0 - jobs.count { $0.log == log } }
        case .limit(let log, let end):
            logs[log]?.limit = end
        case .reachedByPeer:
            breaker.peerSucceeded(now: now)
        case .tick:
            break
        }
        schedule(now: now, &out)
        updateOutage(after: event, now: now)
        return out
    }

    private mutating func open(
        _ log: LogID, end: Offset, ready: Offset, isCurrent: Bool, now: MonotonicInstant
    ) {
        if isCurrent {
            for other in order { logs[other]?.isCurrent = false }
        }
        if !order.contains(log) { order.append(log) }
        var state = logs[log] ?? LogUpload()
        state.isOpen = true
        state.isCurrent = isCurrent
        state.extend(to: end, ready: ready, now: now)
        logs[log] = state
    }

    private mutating func recordLoss(
        _ log: LogID, _ range: Range<Offset>, _ loss: UploadLoss, _ out: inout [UploadDirective]
    ) {
        guard let state = logs[log], !range.isEmpty else { return }
        if state.isRelayed {
            logs[log]?.held = state.held.flatMap { $0.without(range) }
            return
        }
        var rest = [range]
        for index in jobs.indices where jobs[index].log == log && jobs[index].range.overlaps(range) {
            jobs[index].losses.append((range.clamped(to: jobs[index].range), loss))
            rest = rest.flatMap { $0.without(jobs[index].range) }
        }
        var changed = false
        for piece in rest where complete(log, piece, as: UploadResult(loss), &out) { changed = true }
        if changed { reportProgress(log, &out) }
    }

    private mutating func restore(
        _ log: LogID, _ ranges: [Range<Offset>], lost: [LostRange], _ out: inout [UploadDirective]
    ) {
        guard logs[log]?.isRelayed == false else { return }
        for index in jobs.indices where jobs[index].log == log {
            jobs[index].losses = jobs[index].losses.flatMap { known in
                known.range.without(ranges).map { (range: $0, loss: known.loss) }
            }
        }
        let known = knownResults(log, lost)
        if logs[log]?.reopen(ranges, known: known) ?? false { reportProgress(log, &out) }
    }

    /// Completes the pending readings of `range` and reports them. Returns `false` if there were none.
    mutating func complete(
        _ log: LogID, _ range: Range<Offset>, as result: UploadResult, isByPeer: Bool = false,
        _ out: inout [UploadDirective]
    ) -> Bool {
        let isRelayed = logs[log]?.isRelayed ?? false
        let settled = logs[log]?.complete(range, as: result) ?? []
        for run in settled {
            let completed = CompletedRange(
                log: log, range: run.range, result: run.kind, isRelayed: isRelayed, isByPeer: isByPeer)
            out.append(.completed(completed))
        }
        if !settled.isEmpty, result == .uploaded { uploadedRuns += 1 }
        if !settled.isEmpty, isPast(log) { heldSince = nil }
        return !settled.isEmpty
    }

    private mutating func forget(_ log: LogID) {
        guard let state = logs[log], !state.isRelayed else { return }
        precondition(
            state.isFinished && !jobs.contains { $0.log == log },
            "log \(log) forgotten at \(state.completedOffsets.watermark) of \(state.end)")
        forgotten.add(state.counts)
        erase(log)
    }

    mutating func erase(_ log: LogID) {
        logs[log] = nil
        gates[log] = nil
        order.removeAll { $0 == log }
        recentRefusals.removeAll { $0.log == log }
        skippedRanges.removeAll { $0.log == log }
    }

    mutating func reportProgress(_ log: LogID, _ out: inout [UploadDirective]) {
        out.append(.progressChanged(log))
        reportIfFinished(log, &out)
    }

    /// Reports a finished log once, but not before its last send is answered. A peer's delivery may have completed the
    /// log earlier.
    mutating func reportIfFinished(_ log: LogID, _ out: inout [UploadDirective]) {
        guard let state = logs[log], state.isOpen, state.isFinished, !state.isFinishReported,
            !jobs.contains(where: { $0.log == log })
        else { return }
        logs[log]?.isFinishReported = true
        out.append(.logFinished(log))
    }
}

extension Range where Bound == Offset {
    /// The parts of this range below and above `other`.
    func without(_ other: Range<Offset>) -> [Range<Offset>] {
        guard overlaps(other) else { return [self] }
        var pieces: [Range<Offset>] = []
        if lowerBound < other.lowerBound { pieces.append(lowerBound..<other.lowerBound) }
        if other.upperBound < upperBound { pieces.append(other.upperBound..<upperBound) }
        return pieces
    }

    func without(_ others: [Range<Offset>]) -> [Range<Offset>] {
        others.reduce([self]) { rest, other in rest.flatMap { $0.without(other) } }
    }
}
