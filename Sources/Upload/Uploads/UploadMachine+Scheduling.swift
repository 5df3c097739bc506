import Environment
import Model

/// Selects the next send.
extension UploadMachine {
    private enum Choice {
        case run(LogID, Range<Offset>)
        /// A partial chunk waits for more readings until this time.
        case later(MonotonicInstant)
        case none
    }

    mutating func schedule(now: MonotonicInstant, _ out: inout [UploadDirective]) {
        var deadline: MonotonicInstant?
        skipToLiveEnd(now: now)
        while hasWork {
            guard breaker.permits(at: now) else {
                deadline = breaker.retryAt
                break
            }
            if let wait = bucket?.waitUntil(now) {
                deadline = wait
                break
            }
            if let index = resumable {
                send(index, &out)
                continue
            }
            guard jobs.count < settings.chunksInFlight else { break }
            switch nextChunk(now: now) {
            case .run(let log, let range):
                let isFresh = logs[log].map { $0.isCurrent && range.lowerBound >= $0.laneCut } ?? false
                lastLane = isFresh ? .fresh : .backFill
                let refusedBefore = skippedRanges.filter { $0.log == log && $0.canRetry }.map(\.range)
                jobs.append(UploadJob(log: log, range: range, lane: lastLane, refusedBefore: refusedBefore))
                gates[log]?.allowance? -= 1
                send(jobs.count - 1, &out)
                continue
            case .later(let instant): deadline = instant
            case .none: break
            }
            break
        }
        scheduleWake(deadline, now: now, &out)
    }

    private var hasWork: Bool {
        jobs.contains { $0.current == nil }
            || order.contains { log in
                logs[log].map { mayBegin(log, $0) && $0.firstSendable(from: .zero) != nil } ?? false
            }
    }

    private func mayBegin(_ log: LogID, _ state: LogUpload) -> Bool {
        let gate = gates[log] ?? UploadGate()
        return !(gate.isPaused ?? state.isRelayed) && gate.allowance ?? 1 > 0
    }

    private mutating func send(_ index: Int, _ out: inout [UploadDirective]) {
        let id = SendID(nextSend)
        nextSend += 1
        breaker.began(id)
        let range = jobs[index].begin(id, epoch: breaker.epoch)
        bucket?.spend(range.count)
        out.append(.send(SendRequest(id: id, log: jobs[index].log, range: range, lane: jobs[index].lane)))
    }

    private mutating func scheduleWake(
        _ deadline: MonotonicInstant?, now: MonotonicInstant, _ out: inout [UploadDirective]
    ) {
        if let told = wakeAt, told <= now { wakeAt = nil }
        guard let deadline, deadline != wakeAt else { return }
        wakeAt = deadline
        out.append(.wake(at: deadline))
    }

    /// Index of a started chunk with parts to send. In each lane only the first chunk that is being split continues,
    /// because parallel splits would multiply the requests to a faulty sink.
    private var resumable: Int? {
        jobs.indices.first { index in
            let job = jobs[index]
            guard job.current == nil else { return false }
            return !job.isSplitting || !jobs[..<index].contains { $0.isSplitting && $0.lane == job.lane }
        }
    }

    /// Moves the fresh lane to the newest readings. This leaves a gap, so it happens only if stored progress has room
    /// for another completed range.
    private mutating func skipToLiveEnd(now: MonotonicInstant) {
        guard let current = order.last(where: { logs[$0]?.isCurrent == true }), let state = logs[current],
            state.completedOffsets.islands + settings.chunksInFlight < ProgressCodec.islands - 2
        else { return }
        logs[current]?.skipToLiveEnd(settings: settings, now: now)
    }

    /// The lanes alternate, so that neither starves, and back-fill leaves one slot free for fresh readings.
    private func nextChunk(now: MonotonicInstant) -> Choice {
        for skipping in [true, false] {
            // If there is no other chunk to try, try the skipped ones again.
            if !skipping, skippedRanges.allSatisfy(\.canRetry) || !jobs.isEmpty { break }
            var deadline: MonotonicInstant?
            for lane in lastLane == .fresh ? [UploadLane.backFill, .fresh] : [.fresh, .backFill] where hasSlot(lane) {
                switch candidate(lane, skippingSuspects: skipping, now: now) {
                case .run(let log, let range): return .run(log, range)
                case .later(let instant): deadline = min(deadline ?? instant, instant)
                case .none: continue
                }
            }
            if let deadline { return .later(deadline) }
        }
        return .none
    }

    private func hasSlot(_ lane: UploadLane) -> Bool {
        let limit = settings.chunksInFlight
        guard lane == .backFill, limit > 1, order.contains(where: { logs[$0]?.isCurrent == true }) else { return true }
        return jobs.count { $0.lane == .backFill } < limit - 1
    }

    /// `true` if it is unclear whether the sink or the readings are at fault. Then the longest run is sent next,
    /// because it probably contains a good reading. Peers may have left only single bad readings here, and each of them
    /// would cost a pause.
    private var isFaultUnclear: Bool { toleratedRefusals == 0 && skippedRanges.contains { !$0.canRetry } }

    /// The next run of one lane.
    private func candidate(_ lane: UploadLane, skippingSuspects: Bool, now: MonotonicInstant) -> Choice {
        var deadline: MonotonicInstant?
        var best: (log: LogID, run: Range<Offset>)?
        let isFaultUnclear = isFaultUnclear
        for log in order {
            guard let state = logs[log], state.completedOffsets.watermark < state.ready, mayBegin(log, state) else {
                continue
            }
            if lane == .fresh, !state.isCurrent { continue }
            let bounds = lane == .fresh ? state.laneCut..<state.ready : Offset.zero..<state.laneCut
            let compared = isFaultUnclear ? Self.runsCompared : 1
            let found = run(of: log, state, in: bounds, skippingSuspects: skippingSuspects, longestOf: compared)
            guard let run = found else { continue }
            guard state.isPartial(run, chunk: settings.chunkReadings),
                let since = state.readySince(run.lowerBound), since.advanced(by: settings.linger) > now
            else {
                guard isFaultUnclear else { return .run(log, run) }
                if best.map({ $0.run.count < run.count }) ?? true { best = (log, run) }
                continue
            }
            let due = since.advanced(by: settings.linger)
            deadline = min(deadline ?? due, due)
        }
        if let best { return .run(best.log, best.run) }
        return deadline.map { .later($0) } ?? .none
    }

    private func run(
        of log: LogID, _ state: LogUpload, in bounds: Range<Offset>, skippingSuspects: Bool, longestOf compared: Int
    ) -> Range<Offset>? {
        var busy = jobs.filter { $0.log == log }.map(\.range)
        let room = ProgressCodec.islands - busy.count
        if skippingSuspects {
            busy += skippedRanges.filter { $0.log == log && !$0.canRetry }.map(\.range)
        }
        busy.sort { $0.lowerBound < $1.lowerBound }
        var lower = bounds.lowerBound
        var longest: Range<Offset>?
        var seen = 0
        while let run = state.nextRun(in: lower..<bounds.upperBound, busy: busy, chunk: settings.chunkReadings) {
            // The number of completed ranges in a peer's log depends on the gaps in its held ranges, which the owner
            // limits.
            if state.isRelayed || state.completedOffsets.islands < room
                || state.completedOffsets.adjoins(run.lowerBound)
            {
                if longest.map({ $0.count < run.count }) ?? true { longest = run }
                seen += 1
                if seen >= compared || run.count >= settings.chunkReadings { break }
            }
            lower = run.upperBound
        }
        return longest
    }
}
