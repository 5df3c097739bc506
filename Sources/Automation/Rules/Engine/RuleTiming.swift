import Duties

/// The durations of the rules that depend on each other. A duration that stands alone is beside the code that uses it.
package enum RuleTiming {
    // MARK: Ticks

    /// The longest time between two ticks of the engine.
    static let longestTickPause: Duration = .seconds(1)
    /// The most time that one step adds to a running count. A longer pause was a suspension, or the turn of a peer.
    static let longestCountedStep: Duration = longestTickPause * 2
    /// A longer pause between two steps means that the process was suspended. A process that resumes reads its waiting
    /// messages within the same time.
    static let suspension: Duration = longestTickPause * 4

    // MARK: Takeovers

    /// A duty has a new holder within this time after the death of its last one.
    static let longestTakeover: Duration = .seconds(10)
    /// A board is in touch with its network while the answers are no further apart. A takeover pauses the polls.
    static let longestAnswerGap: Duration = longestTakeover
    /// The time in which a new holder still announces a violation that began and ended while nobody decided.
    static let missedViolationMemory: Duration = longestTakeover
    /// A reading is live if it reaches the rules within this time. A commit is faster, and a takeover is slower.
    static let liveReadingAge: Duration = .seconds(3)

    // MARK: Values

    /// The time that a sensor has to answer, after a start or the loss of its value. Relays stay as they are meanwhile.
    static let answerTime: Duration = .seconds(15)
    /// The default of `max_age`. It outlasts one lost report of a Tasmota, which sends every five minutes.
    static let usualMaximumAge: Duration = .seconds(720)
    /// A device that has sent nothing for this time has failed. It covers a daily report of the battery.
    static let longestSilence: Duration = .seconds(25 * 3600)

    /// The default of `max_age` for a sensor that reports this seldom. It also outlasts one lost report.
    package static func maximumAge(forReportsEvery interval: Duration?) -> Duration {
        interval.map { max(usualMaximumAge, $0 * 2 + .seconds(600)) } ?? usualMaximumAge
    }

    // MARK: Relays

    /// A relay that has not followed for this long has a fault.
    static let relayPatience: Duration = .seconds(30)
    /// The time that the new holder of a running relay waits for its answer. That wait must not become a fault.
    static let takeoverQuestionTime: Duration = relayPatience * 2 / 3

    // MARK: Faults

    /// The time between two *fault checks*, in which the engine records the faults of its gateway.
    package static let faultCheckInterval: Duration = .seconds(10)
    /// A fault ends when no check has found it for this time, which takes two checks.
    static let faultEndTime: Duration = faultCheckInterval * 3 / 2
    /// After a start or an outage, the waiting readings arrive within this time. It includes a check of the brokers.
    static let catchUpTime: Duration = faultCheckInterval * 3 / 2
    /// The end of a fault waits at least this long for the faults that have begun with it.
    static let endGatherTime: Duration = faultCheckInterval * 3
    /// The next holder of a failed relay has recorded its fault within this time.
    static let faultHandoverTime: Duration = longestTakeover + relayPatience + faultCheckInterval

    /// `true` if the durations fit those of the duties, which another module sets.
    static var fitsDuties: Bool {
        liveReadingAge < DutyMachine.peerTimeout && DutyMachine.peerTimeout < longestTakeover
    }
}
