import Environment

/// Learns the sender's in-flight limit from the batches so far. Part of ``BatchPolicy``; pure.
///
/// | observation | conclusion |
/// |---|---|
/// | QoS 1 messages arrived before the batch's PUBACKs were sent | the limit is higher than that batch |
/// | silence before the close, and at least half as many messages right after the PUBACKs | that batch is the limit |
/// | silence before the close, and fewer messages after the PUBACKs | a normal pause: close no batch early for a while |
/// | a known limit was reached several times, and few messages followed | it does not apply, or no longer: forget it |
/// | more messages arrived while PUBACKs were delayed as a trial | bursts had the rhythm of the commits: forget it |
///
/// Both kinds of mistakes are cheap. A limit that is too low is refuted by the first message that arrives during a
/// commit. An unknown limit costs one window.
struct InFlightEstimator: Sendable {
    /// A closed batch, seen as an experiment.
    private struct Experiment {
        let reason: CloseReason
        let size: Int
        /// Until when messages count as a response to the acknowledgements. Set when those were sent.
        var end: MonotonicInstant?
        var arrived = 0
    }

    /// Minimum time for a waiting sender to respond: the round trip, and what a busy small board adds to it.
    static let answerTime = Duration.milliseconds(25)
    /// Number of windows without early closes after a mistaken one. It grows with each mistake, so that bursts which
    /// look like stalls cost almost no commits.
    static let pauseWindows = 4...256
    /// A sender that reaches its limit only now and then looks like one without a limit, so a known limit is kept for
    /// this many misses.
    static let missesToForget = 16
    /// How long acknowledgements are delayed as a trial at the known limit, and how often: this costs a hundredth of
    /// the throughput.
    static let trialTime = Duration.milliseconds(50)
    static let trialInterval = Duration.seconds(5)

    private(set) var limit: Int?
    private var experiment: Experiment?
    /// Confirmations in a row of the same size, for sizes that are too small to be trusted at once.
    private var confirmations = (size: 0, count: 0)
    private var misses = 0
    private var pause = 0
    private var pauseLength = 0
    private var nextTrial = MonotonicInstant(nanoseconds: .min)

    /// `true` if no limit is known, and no answer of the sender is awaited.
    var isIdle: Bool { limit == nil && experiment == nil }

    func isTrialDue(now: MonotonicInstant) -> Bool { now >= nextTrial }

    /// Messages arrived although the known limit was reached and nothing was acknowledged.
    mutating func limitExceeded() {
        limit = nil
        experiment = nil
        confirmations = (0, 0)
        reset()
    }

    var maySpeculate: Bool { pause == 0 }

    mutating func arrived(_ count: Int, now: MonotonicInstant) {
        guard var running = experiment, let end = running.end else { return }
        if now > end { return limitMissed(running) }
        running.arrived += count
        experiment = running
        if running.arrived >= max(1, (running.size + 1) / 2) { limitConfirmed(running) }
    }

    mutating func closed(_ reason: CloseReason, size: Int, wasSilent: Bool, now: MonotonicInstant) {
        if let running = experiment, running.end != nil { limitMissed(running) }
        experiment = nil
        if reason == .window { pause = max(0, pause - 1) }
        let isTelling = reason == .inFlight || reason == .stalled || (reason == .window && wasSilent)
        guard isTelling, size > 0 else { return }
        if reason == .inFlight, let known = limit {
            limit = max(known, size)
            if isTrialDue(now: now) {
                nextTrial = now.advanced(by: Self.trialInterval)
                pauseLength = 0
            }
        }
        experiment = Experiment(reason: reason, size: size)
    }

    mutating func acknowledged(moreWaited: Bool, roundTrip: Duration, countLimit: Int, now: MonotonicInstant) {
        guard var running = experiment else { return }
        guard !moreWaited else {
            experiment = nil
            confirmations = (0, 0)
            switch running.reason {
            case .inFlight:
                // The limit is at least this high. Doubling finds a much higher one in few steps.
                limit = running.size * 2 < countLimit ? running.size * 2 : nil
            case .stalled: reset()
            default: break
            }
            return
        }
        running.end = now.advanced(by: max(Self.answerTime, roundTrip * 4))
        experiment = running
    }

    private mutating func limitConfirmed(_ ended: Experiment) {
        experiment = nil
        misses = 0
        guard ended.reason != .inFlight else { return }
        confirmations = (ended.size, confirmations.size == ended.size ? confirmations.count + 1 : 1)
        // One or two messages right after an acknowledgement may be a coincidence.
        let needed = ended.size >= BatchPolicy.smallestStall ? 1 : ended.size >= 4 ? 2 : 3
        guard confirmations.count >= needed else { return }
        limit = ended.size
        nextTrial = MonotonicInstant(nanoseconds: .min)
        pause = 0
    }

    private mutating func limitMissed(_ ended: Experiment) {
        experiment = nil
        confirmations = (0, 0)
        switch ended.reason {
        case .inFlight:
            misses += 1
            if misses >= Self.missesToForget {
                limit = nil
                misses = 0
            }
        case .stalled: reset()
        default: break
        }
    }

    private mutating func reset() {
        pauseLength = min(max(pauseLength * 2, Self.pauseWindows.lowerBound), Self.pauseWindows.upperBound)
        pause = pauseLength
    }
}
