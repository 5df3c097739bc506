import Duties
import Model

/// The state that a relay should have in one step.
///
/// | first that exists | state |
/// |---|---|
/// | a protection that forces it off | off, and that is no conflict |
/// | an override | that of the newest |
/// | active alarms and controls | that of those that do not ``Wish/yields(to:)``; the safe one if they disagree |
/// | a release | that of the newest, once |
struct RelayDecision {
    /// For an alarm whose rule only another gateway has.
    private static let defaultMaximumAge = AlarmRule(name: "", series: "").maximumAge

    /// `nil` if nobody wants a state.
    private(set) var goal: RelayDrive.Goal?
    private(set) var conditions: [Condition] = []
    private let relay: Relay
    private let claims: [LedgerIndex.Item<Demand>]

    /// It writes the runs on this relay to the ledger.
    ///
    /// - Parameter runs: Those of the controls that have the relay, also if another one has the turn.
    init(for relay: Relay, forced: RelayDrive.Goal?, runs: [ControlRun], _ values: CurrentValues, _ step: inout Step) {
        self.relay = relay
        claims = Demands.claims(on: relay, step)
        let override = Demands.activeOverride(of: relay, claims: claims, &step)
        let all =
            runs.map { $0.relay == relay ? $0.wish : $0.standbyWish } + claims.map { wish(of: $0, values, step) }
        let wishes = all.filter { wish in !all.contains(where: wish.yields) }
        let winner = wishes.first { $0.isOn == relay.safeLevel } ?? wishes.first
        let own = runs.filter { $0.relay == relay }
        var running: [String] = []
        for run in own {
            // A control that yields still limits the run.
            let hasYielded = all.contains(where: run.wish.yields)
            let isRunning = forced == nil && override == nil && winner?.isOn == true && (run.wish.isOn || hasYielded)
            if isRunning { running.append(run.rule.name) }
            conditions += run.store(isRunning: isRunning, hasYielded: hasYielded, &step)
        }
        let releases = step.index.releases.filter { Demands.applies($0.content, to: relay, step) }
        if let forced {
            enforce(forced, against: override ?? winner?.isOn ?? releases.last?.content.isOn, &step)
        } else if let override {
            goal = RelayDrive.Goal(isOn: override, reason: RelayState.overrideReason, maintains: true, isOverride: true)
        } else if let winner {
            // Otherwise they would wait for the end of the control.
            if !runs.isEmpty { step.remove(releases.map(\.entry)) }
            adopt(winner, among: wishes, &step)
            goal?.awaitsReport = own.contains(where: \.awaitsReport)
            goal?.controls = running
        } else if let release = releases.last?.content {
            goal = RelayDrive.Goal(
                isOn: release.isOn, reason: release.source, isRelease: true, unconfirmed: releases.map(\.entry.id))
        }
    }

    private mutating func enforce(_ forced: RelayDrive.Goal, against isWantedOn: Bool?, _ step: inout Step) {
        goal = forced
        // They must be served when this has ended.
        Demands.unconfirm(claims.filter(\.content.isOn), &step)
        guard isWantedOn == true, forced.isForced else { return }
        conditions.append(
            Condition(
                .relayBlocked, relay.device, "relay \(relay.device) is wanted, but stays off for \(forced.reason)"))
    }

    private mutating func adopt(_ winner: Wish, among wishes: [Wish], _ step: inout Step) {
        if let loser = wishes.first(where: { $0.isOn != winner.isOn }) {
            let text =
                "relay \(relay.device) is \(winner.isOn ? "on" : "off") for \(winner.reason), against \(loser.reason)"
            conditions.append(Condition(.relayConflict, relay.device, text))
        }
        // They must be served when this has ended.
        Demands.unconfirm(claims.filter { $0.content.isOn != winner.isOn }, &step)
        let agreeing = wishes.filter { $0.isOn == winner.isOn }
        let confirmed = Set(step.index.confirmations.map(\.content))
        let unconfirmed = claims.filter { $0.content.isOn == winner.isOn && !confirmed.contains($0.entry.id) }
        goal = RelayDrive.Goal(
            isOn: winner.isOn, reason: winner.reason, maintains: agreeing.contains(where: \.maintains),
            isDoubted: relay.isShared && winner.isOn != relay.safeLevel && agreeing.allSatisfy { isDoubted($0, step) },
            unconfirmed: unconfirmed.map(\.entry.id))
    }

    private func isDoubted(_ wish: Wish, _ step: Step) -> Bool {
        guard case .controlValue(let time) = wish.basis else { return false }
        return step.contact.doubts(valueOf: time)
    }

    private func wish(of claim: LedgerIndex.Item<Demand>, _ values: CurrentValues, _ step: Step) -> Wish {
        var basis = Wish.Basis.rule
        if case .alarm(let alarm) = claim.entry.content, !alarm.isSilence, let source = alarm.source {
            if claim.content.isOn != relay.safeLevel, step.isBlind(relay, to: source) {
                let reason = "\(claim.content.source), as \(Input.noNetwork)"
                return Wish(isOn: relay.safeLevel, reason: reason, basis: .noInput)
            }
            let age = step.rules.alarms.first { $0.duty == alarm.key.duty }?.rule.maximumAge ?? Self.defaultMaximumAge
            if values.isCurrent(source, maximumAge: age, now: step.now) { basis = .alarmValue }
        }
        return Wish(
            isOn: claim.content.isOn, reason: claim.content.source, basis: basis, maintains: claim.content.maintains)
    }
}
