import Model

/// Brings one relay to the wanted state.
///
/// | situation | action |
/// |---|---|
/// | a new demand | send it, whatever the relay has reported before, unless it is on and has a `min_off` |
/// | a run from before the start, of a relay that has not reported yet | ask it, and wait one timeout for its report |
/// | no report of that state | send it again after the timeout, which doubles up to 30 s |
/// | a protection holds the state back | send it when that ends |
/// | a minimum time of a GPIO output | send it again twice a second |
/// | a maintained state is lost | send it again; after 5 s the second time, and then with doubling pauses |
/// | it has returned to the safe state three times | somebody else wants that: leave it so for 5 min, except for an override or a protection |
struct RelayDrive: Sendable {
    struct Goal: Sendable {
        let isOn: Bool
        let reason: String
        var maintains = false
        var isOverride = false
        /// `true` if a protection keeps the relay off, whatever its `min_on` says.
        var isForced = false
        var isRelease = false
        /// `true` if the state must not be sent yet, as a peer may have had a reason to end it.
        var isDoubted = false
        /// `true` if it matters whether the relay was on until now, which its answer to a state would hide.
        var awaitsReport = false
        /// The controls whose runs it is part of.
        var controls: [String] = []
        /// The entries that wait for one confirmation.
        var unconfirmed: [RuleLedger.EntryID] = []
        var hold: RelayGuard.Hold?
        /// `true` if the last report is enough. An `on` that crosses the `off` of a peer would cut `min_off` short.
        var trustsReport = false
    }

    enum Action {
        case send(isOn: Bool)
        case ask
        case audit(RelayAudit)
        case confirm([RuleLedger.EntryID])
    }

    /// The last answer that was not the wanted state.
    private enum Answer: Sendable {
        case otherState
        case refused(String)
    }

    private struct Pursuit: Sendable {
        let id: String
        let isOn: Bool
        let source: String
        var since: Duration
        var attempts = 0
        var nextAttempt: Duration
        var answer: Answer?
        /// `true` if the last attempt is known to have had no effect.
        var isLastAttemptVoid = false
        var postponedAt: Duration?
        var hold: RelayGuard.Hold?
    }

    private static let longestPause = Duration.seconds(30)
    /// A relay that has not followed for this long has a fault.
    static let patience = Duration.seconds(30)
    /// A state that has lasted this long ends the counting of restorations.
    private static let calmTime = Duration.seconds(300)
    private static let restorationLimit = 3

    var relay: Relay
    private(set) var reported: Bool?
    var position: RelayPosition
    /// When the relay last came into reach; `nil` if it never was.
    private(set) var returnedAt: Duration?
    private var notReadyReason: String? = "not connected yet"
    /// When the relay was asked for its state; `nil` if it has connected since.
    private var askedAt: Duration?
    /// Since the relay has last connected.
    private var sendings = 0
    /// `true` if ``reported`` is later than the last attempt, and than the connection.
    private var isFresh = false
    private var pursuit: Pursuit?
    /// The state that was last confirmed for the present goal.
    private(set) var reached: Bool?
    private var served: [RuleLedger.EntryID] = []
    private var restorations = 0
    private var restoredAt = Duration.zero
    private var count: UInt64 = 0
    /// What this gateway could not achieve before its duty has moved, until a successor achieves it. The duty of a
    /// relay that nobody reaches moves on before any holder has lost its patience.
    private var failure: (isOn: Bool, since: Duration, obstacle: String)?

    /// - Parameter lastReport: What the ledger has of the relay.
    init(_ relay: Relay, lastReport: Bool?, now: Duration) {
        self.relay = relay
        position = RelayPosition(lastReport: lastReport, now: now)
    }

    mutating func receive(_ report: RelayReport, now: Duration) {
        switch report {
        case .state(let isOn):
            // A relay that is back need not wait for the timeout of an attempt that it never got.
            if reported == nil, pursuit?.answer != nil || pursuit?.attempts != 1 { pursuit?.nextAttempt = now }
            if case .refused = pursuit?.answer { returnedAt = now }
            position.report(isOn: isOn, isFirstAnswer: sendings == 1, now: now)
            reported = isOn
            isFresh = true
            if let wanted = pursuit, wanted.attempts > 0, wanted.isOn != isOn {
                pursuit?.answer = .otherState
                pursuit?.isLastAttemptVoid = true
            }
        case .notReadyReason(let reason):
            if reason != nil {
                position.loseLink(lastReport: reported)
                isFresh = false
                askedAt = nil
            }
            if reason == nil, notReadyReason != nil {
                pursuit?.nextAttempt = now
                returnedAt = now
            }
            notReadyReason = reason
        case .refused(let reason): pursuit?.answer = .refused(reason)
        case .postponed(let reason):
            if pursuit?.isOn == true { position.report(isOn: false, isFirstAnswer: false, now: now) }
            pursuit?.answer = .refused(reason)
            pursuit?.isLastAttemptVoid = true
            pursuit?.postponedAt = now
            pursuit?.nextAttempt = now + .milliseconds(500)
        case .presenceChanged:
            position.beginGap(lastReport: reported, now: now)
            isFresh = false
            reported = nil
            askedAt = nil
            sendings = 0
            pursuit?.nextAttempt = now
            pursuit?.answer = nil
        case .commanded: break
        }
    }

    /// Another gateway may have switched the relay, so the next goal is sent again.
    mutating func forgetConfirmedState() {
        reached = nil
        // The pause is meant for a person who switches the relay back, and this was a peer.
        if pursuit?.attempts == 0 { pursuit = nil }
    }

    /// Call it instead of ``pursue(_:run:now:)`` while another gateway switches the relay.
    ///
    /// - Parameter states: What peers show of the relay. There is none during a takeover.
    mutating func follow(_ states: [RelayState], now: Duration) -> [Action] {
        if !states.isEmpty { position.leaveToPeer(now: now) }
        if let pursuit, let obstacle, pursuit.attempts > 0, pursuit.postponedAt == nil {
            failure = (pursuit.isOn, pursuit.since, obstacle)
        }
        if states.contains(where: { $0.obstacle == nil || $0.wanted != failure?.isOn }) { failure = nil }
        reached = nil
        return abandon()
    }

    private mutating func abandon() -> [Action] {
        guard let old = pursuit.take(), old.attempts > 0 else { return [] }
        return [audit(old, old.postponedAt == nil ? .unknown : .failed)]
    }

    /// - Parameter goal: `nil` if nobody wants a state.
    mutating func pursue(_ goal: Goal?, run: UInt64, now: Duration) -> [Action] {
        var actions: [Action] = []
        if now - restoredAt > Self.calmTime, pursuit == nil { restorations = 0 }
        let isNeeded = goal.map { $0.maintains || !$0.unconfirmed.isEmpty } ?? false
        if !isNeeded || pursuit?.isOn != goal?.isOn { actions += abandon() }
        let failedSince = failure.take().flatMap { $0.isOn == goal?.isOn ? $0.since : nil }
        guard let goal, isNeeded else {
            reached = nil
            return actions
        }
        let isNew = reached != goal.isOn || goal.unconfirmed.contains { !served.contains($0) }
        served = goal.unconfirmed
        if pursuit == nil, isNew || !isFresh || reported != goal.isOn {
            begin(goal, isRestoration: !isNew && isFresh, run: run, now: now)
            if let failedSince { pursuit?.since = failedSince }
        }
        if notReadyReason == nil, goal.hold?.isWaiting == true { pursuit?.since = now }
        pursuit?.hold = goal.hold
        guard var current = pursuit else { return actions }
        if isFresh, reported == goal.isOn, current.attempts > 0 || restorations > 0 || goal.trustsReport {
            pursuit = nil
            reached = goal.isOn
            return actions + (current.attempts > 0 ? [audit(current, .done)] : []) + [.confirm(goal.unconfirmed)]
        }
        if goal.isOverride || goal.isForced, current.attempts == 0 {
            current.nextAttempt = min(current.nextAttempt, restoredAt + .seconds(goal.isForced ? 1 : 5))
        }
        guard notReadyReason == nil, goal.hold == nil, current.nextAttempt <= now else { return actions }
        if goal.awaitsReport, now < (askedAt ?? now) + relay.timeout { return actions + ask(now: now) }
        if current.attempts == 0 { actions.append(audit(current, .attempt)) }
        if !exchange(&current.isLastAttemptVoid, with: false), goal.isOn { position.mayBeOn(now: now) }
        sendings += 1
        current.nextAttempt =
            now + max(relay.timeout, relay.timeout.doubled(current.attempts, upTo: Self.longestPause))
        current.attempts += 1
        pursuit = current
        isFresh = false
        return actions + [.send(isOn: goal.isOn)]
    }

    private mutating func ask(now: Duration) -> [Action] {
        guard notReadyReason == nil, askedAt == nil else { return [] }
        askedAt = now
        return [.ask]
    }

    private mutating func begin(_ goal: Goal, isRestoration: Bool, run: UInt64, now: Duration) {
        var pause = Duration.zero
        if isRestoration {
            restorations += 1
            restoredAt = now
            let yields = restorations > Self.restorationLimit && goal.isOn != relay.safeLevel
            if yields {
                pause = Self.calmTime
            } else if restorations > 1 {
                pause = Duration.seconds(5).doubled(restorations - 2, upTo: Self.calmTime)
            }
        } else {
            restorations = 0
        }
        count += 1
        pursuit = Pursuit(
            id: "w" + String(run & 0xFFFF_FFFF, radix: 36) + "-\(count)", isOn: goal.isOn, source: goal.reason,
            since: now,
            nextAttempt: now + pause)
    }

    private func audit(_ pursuit: Pursuit, _ stage: RelayAudit.Stage) -> Action {
        .audit(
            RelayAudit(device: relay.device, id: pursuit.id, isOn: pursuit.isOn, stage: stage, source: pursuit.source))
    }

    /// Why the wanted state is not confirmed; `nil` if it is.
    var obstacle: String? {
        guard let pursuit else { return nil }
        if let cause = notReadyReason ?? pursuit.hold?.obstacle { return cause }
        switch pursuit.answer {
        case .otherState: return "it reports \(pursuit.isOn ? "off" : "on")"
        case .refused(let reason): return reason
        case nil where pursuit.attempts == 0 && reported != nil: return "something else has switched it"
        case nil: return "it has not answered"
        }
    }

    /// `true` while the relay must go off, and nothing but itself is in the way.
    var isStopping: Bool { pursuit?.isOn == false && pursuit?.hold == nil }

    /// `true` if the relay itself has not followed for long.
    func isFaulty(now: Duration) -> Bool { pursuit?.hold?.isInterlock != true && trouble(now: now) != nil }

    private func trouble(now: Duration) -> (isOn: Bool, since: Duration, obstacle: String)? {
        var trouble = failure
        if let pursuit, let obstacle {
            trouble = (pursuit.isOn, max(pursuit.postponedAt ?? pursuit.since, pursuit.since), obstacle)
        }
        return trouble.flatMap { now - $0.since > max(Self.patience, relay.timeout) ? $0 : nil }
    }

    func condition(now: Duration) -> Condition? {
        let device = relay.device
        if restorations >= Self.restorationLimit, reached != nil {
            return Condition(.relayConflict, device, "something else keeps switching relay \(device) back")
        }
        guard let trouble = trouble(now: now) else { return nil }
        return Condition(
            .relayNotFollowing, device,
            "relay \(device) should be \(trouble.isOn ? "on" : "off"), but \(trouble.obstacle)")
    }
}
