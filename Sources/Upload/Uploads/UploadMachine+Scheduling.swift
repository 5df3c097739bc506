import Environment
import Model

/// Selects the next send.
extension UploadMachine {
    private enum Choice: Equatable {
        case run(LogID, Range<Offset>)
        /// A partial chunk waits for more readings until this time.
        case later(MonotonicInstant)
        case none
    }

    mutating func schedule(now: MonotonicInstant, _ out: inout [UploadDirective]) {
        var deadline: MonotonicInstant?
        skipToLiveEnd(now: now)
        let holdEnd = updateHold(now: now)
        if let until = repetitionsWaitUntil, until <= now || skippedRanges.isEmpty { repetitionsWaitUntil = nil }
        while hasWork {
            let isPaused = !breaker.permits(at: now)
            if isPaused { deadline = breaker.retryAt }
            if isPaused, !mayProbeEarly { break }
            if let wait = bucket?.waitUntil(now) {
                deadline = wait
                break
            }
            let isSerial = rateLimit.applies(at: now) || breaker.deferral != nil
            guard jobs.count(where: { $0.current != nil }) < (isSerial ? 1 : settings.chunksInFlight) else { break }
            if !isPaused, let index = resumable {
                send(index, now: now, &out)
                continue
            }
            let hasSlot = jobs.count { !$0.isPostponed } < settings.chunksInFlight
            let choice =
                !hasSlot ? .none : isPaused ? earlyProbe(now: now) : nextRun(now: now)
            if case .run(let log, let range) = choice {
                mayProbeEarly = mayProbeEarly && !isPaused
                begin(log, fitted(range), isPostponed: false, now: now, &out)
                continue
            }
            if case .later(let instant) = choice { deadline = deadline.orEarlier(instant) }
            guard !isPaused, sendPostponed(isIdle: choice == .none, now: now, &out) else { break }
        }
        scheduleWake(deadline.orEarlier(holdEnd).orEarlier(repetitionsWaitUntil), now: now, &out)
    }

    /// The beginning of a run that the link carries in time, and that a rate limit may allow.
    private func fitted(_ run: Range<Offset>) -> Range<Offset> {
        let limit = min(window.readings, rateLimit.readings)
        guard run.count > limit else { return run }
        let end = LogUpload.end(ofRunFrom: run.lowerBound, chunk: settings.chunkReadings, limit: limit)
        return run.lowerBound..<end
    }

    /// The readings that are being sent, in one lane or in both.
    private func load(of lane: UploadLane? = nil) -> Int {
        jobs.reduce(0) { $0 + (lane ?? $1.lane == $1.lane ? $1.current?.range.count ?? 0 : 0) }
    }

    private mutating func begin(
        _ log: LogID, _ range: Range<Offset>, isPostponed: Bool, now: MonotonicInstant, _ out: inout [UploadDirective]
    ) {
        let isFresh = logs[log].map { $0.isCurrent && range.lowerBound >= $0.laneCut } ?? false
        let lane = isFresh ? UploadLane.fresh : .backFill
        if !isPostponed { lastLane = lane }
        let refusedBefore = skippedRanges.filter { $0.log == log && $0.canRetry }.map(\.range)
        jobs.append(
            UploadJob(log: log, range: range, lane: lane, refusedBefore: refusedBefore, isPostponed: isPostponed))
        jobs[jobs.count - 1].isRepetition = skippedRanges.contains {
            !$0.canRetry && $0.log == log && $0.range.overlaps(range)
        }
        if jobs[jobs.count - 1].isRepetition { isPostponedNext = !isPostponed }
        gates[log]?.allowance? -= 1
        send(jobs.count - 1, now: now, &out)
    }

    /// Goes on with the search of a postponed run, or begins one. Returns `false` if there is nothing to send.
    ///
    /// - Parameter isIdle: `true` if no other run will show whether the sink works.
    private mutating func sendPostponed(isIdle: Bool, now: MonotonicInstant, _ out: inout [UploadDirective]) -> Bool {
        if let index = jobs.firstIndex(where: \.isPostponed) {
            guard jobs[index].current == nil, !jobs[index].isDone else { return false }
            send(index, now: now, &out)
            return true
        }
        let postponed = skippedRanges.filter(\.isPostponed)
        let untried =
            isIdle && jobs.isEmpty
            ? postponed.filter { !$0.isSearched } + (repetitionsWaitUntil == nil ? postponed : []) : []
        for skipped in postponed.filter(\.canRetry) + untried {
            let chunk = settings.chunkReadings
            guard let state = logs[skipped.log], mayBegin(skipped.log, state),
                let run = state.nextRun(
                    in: skipped.range, busy: busyRanges(of: skipped.log), chunk: chunk, limit: min(size.limit, chunk))
            else { continue }
            begin(skipped.log, run, isPostponed: true, now: now, &out)
            return true
        }
        return false
    }

    /// The send that need not wait for the end of a pause for refusals. It is the newest reading, as that is the least
    /// likely to share the fault of the refused ones.
    private func earlyProbe(now: MonotonicInstant) -> Choice {
        let choice = candidate(.fresh, skippingSuspects: true, now: now)
        guard !settings.isOrdered, case .run(let log, _) = choice, let state = logs[log] else { return choice }
        let newest = Offset(state.ready.rawValue - 1)..<state.ready
        return run(of: log, state, in: newest, skippingSuspects: true, longestOf: 1).map { .run(log, $0) } ?? .none
    }

    /// The ranges of the log's jobs, ascending.
    private func busyRanges(of log: LogID) -> [Range<Offset>] {
        jobs.filter { $0.log == log }.map(\.range).sorted { $0.lowerBound < $1.lowerBound }
    }

    var hasWork: Bool {
        jobs.contains { $0.current == nil }
            || order.contains { log in
                logs[log].map { mayBegin(log, $0) && $0.firstSendable(from: .zero) != nil } ?? false
            }
    }

    private func mayBegin(_ log: LogID, _ state: LogUpload) -> Bool {
        let gate = gates[log] ?? UploadGate()
        return !(gate.isPaused ?? state.isRelayed) && gate.allowance ?? 1 > 0
    }

    private mutating func send(_ index: Int, now: MonotonicInstant, _ out: inout [UploadDirective]) {
        let id = SendID(nextSend)
        nextSend += 1
        breaker.began(id)
        let range = jobs[index].begin(id, epoch: breaker.epoch, isOrdered: settings.isOrdered, limit: requestLimit)
        jobs[index].mark = window.mark(load: load(), now: now)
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
            guard job.current == nil, !job.isPostponed else { return false }
            return !job.isSplitting
                || !jobs[..<index].contains { $0.isSplitting && $0.lane == job.lane && !$0.isPostponed }
        }
    }

    /// Moves the fresh lane to the newest readings. This leaves a gap, so it happens only if stored progress has room
    /// for another completed range.
    private mutating func skipToLiveEnd(now: MonotonicInstant) {
        guard !settings.isOrdered, let current = order.last(where: { logs[$0]?.isCurrent == true }),
            let state = logs[current],
            state.completedOffsets.islands + settings.chunksInFlight < ProgressCodec.islands - 2
        else { return }
        let limit = min(settings.chunkReadings * settings.chunksPerRequest, window.readings)
        logs[current]?.skipToLiveEnd(settings: settings, limit: limit, now: now)
    }

    /// The lanes alternate, so that neither starves, and back-fill leaves one slot free for fresh readings.
    private func nextRun(now: MonotonicInstant) -> Choice {
        if let urgent = urgentRun { return urgent }
        for skipping in [true, false] {
            // If there is no other chunk to try, try the skipped ones again.
            if !skipping,
                skippedRanges.allSatisfy({ $0.canRetry || $0.isPostponed }) || !jobs.isEmpty || prefersPostponed
                    || repetitionsWaitUntil != nil
            {
                break
            }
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

    /// The newest urgent readings that are not in the next request of the fresh lane anyway.
    private var urgentRun: Choice? {
        guard !settings.isOrdered, let log = order.last(where: { logs[$0]?.isCurrent == true }), let state = logs[log],
            !state.urgent.isEmpty, mayBegin(log, state)
        else { return nil }
        let next = state.completedOffsets.firstPending(from: state.laneCut)
        for range in state.urgent.reversed() where range.upperBound <= state.ready {
            let isNext = range.lowerBound >= next && next.distance(to: range.upperBound) <= requestLimit
            if !isNext, let run = run(of: log, state, in: range, skippingSuspects: true, longestOf: 1) {
                return .run(log, run)
            }
        }
        return nil
    }

    /// `true` if a postponed run can be sent, and comes before the repetition of a short one.
    private var prefersPostponed: Bool {
        skippedRanges.contains { skipped in
            guard skipped.isPostponed, skipped.canRetry || !skipped.isSearched || isPostponedNext,
                let state = logs[skipped.log]
            else {
                return false
            }
            return mayBegin(skipped.log, state)
                && state.firstSendable(from: skipped.range.lowerBound).map(skipped.range.contains) ?? false
        }
    }

    private func hasSlot(_ lane: UploadLane) -> Bool {
        let load = load(of: lane)
        // Small requests cost a slow link more in headers than they gain.
        let mayOverlap = window.hasSpareTime || window.readings > size.limit
        guard load == 0 || mayOverlap && load < window.readings else { return false }
        let limit = settings.chunksInFlight
        guard lane == .backFill, limit > 1, order.contains(where: { logs[$0]?.isCurrent == true }) else { return true }
        return jobs.count { $0.lane == .backFill && !$0.isPostponed } < limit - 1
    }

    /// `true` if it is unclear whether the sink or the readings are at fault. Then the longest run is sent next,
    /// because it probably contains a good reading. Peers may have left only single bad readings here, and each of them
    /// would cost a pause.
    private var isFaultUnclear: Bool {
        !settings.isOrdered && toleratedRefusals == 0 && skippedRanges.contains { !$0.canRetry }
    }

    /// The next run of one lane.
    private func candidate(_ lane: UploadLane, skippingSuspects: Bool, now: MonotonicInstant) -> Choice {
        var deadline: MonotonicInstant?
        var best: (log: LogID, run: Range<Offset>)?
        let isFaultUnclear = isFaultUnclear
        let linger = rateLimit.applies(at: now) ? max(settings.linger, RateLimit.linger) : settings.linger
        for log in order {
            guard let state = logs[log], state.completedOffsets.watermark < state.ready, mayBegin(log, state) else {
                continue
            }
            if lane == .fresh && !state.isCurrent || isHeldBack(log) { continue }
            let bounds = lane == .fresh ? state.laneCut..<state.ready : Offset.zero..<state.laneCut
            let compared = isFaultUnclear ? Self.runsCompared : 1
            let found = run(of: log, state, in: bounds, skippingSuspects: skippingSuspects, longestOf: compared)
            guard let run = found else { continue }
            guard state.isPartial(run, chunk: settings.chunkReadings, limit: size.limit),
                let since = state.readySince(run.lowerBound), since.advanced(by: linger) > now
            else {
                guard isFaultUnclear else { return .run(log, run) }
                if best.map({ $0.run.count < run.count }) ?? true { best = (log, run) }
                continue
            }
            let due = since.advanced(by: linger)
            deadline = min(deadline ?? due, due)
        }
        if let best { return .run(best.log, best.run) }
        return deadline.map { .later($0) } ?? .none
    }

    private func run(
        of log: LogID, _ state: LogUpload, in bounds: Range<Offset>, skippingSuspects: Bool, longestOf compared: Int
    ) -> Range<Offset>? {
        var busy = busyRanges(of: log)
        let room = ProgressCodec.islands - busy.count
        busy += skippedRanges.filter { $0.log == log && ($0.isPostponed || skippingSuspects && !$0.canRetry) }.map(
            \.range)
        busy.sort { $0.lowerBound < $1.lowerBound }
        var lower = bounds.lowerBound
        var longest: Range<Offset>?
        var seen = 0
        let chunk = settings.chunkReadings
        let limit = size.limit
        while let run = state.nextRun(in: lower..<bounds.upperBound, busy: busy, chunk: chunk, limit: limit) {
            // The number of completed ranges in a peer's log depends on the gaps in its held ranges, which the owner
            // limits. A postponed range may need an accepted run behind it to be decided.
            if state.isRelayed || state.completedOffsets.islands < room
                || state.completedOffsets.adjoins(run.lowerBound)
                || skippedRanges.contains(where: {
                    $0.isPostponed && $0.log == log && $0.range.upperBound == run.lowerBound
                })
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
