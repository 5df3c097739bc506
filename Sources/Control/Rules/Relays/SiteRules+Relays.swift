import Duties
package import Model

/// What one gateway remembers of relays and controls besides the ledger.
struct RelayBoard: Sendable {
    var drives: [RelayDrive] = []
    var controllers: [Controller] = []
    var setpoints: [String: String] = [:]
    /// For demands that no present gateway serves: since when, and when they were last tried as commands.
    var unserved: [RuleLedger.EntryID: (since: Duration, triedAt: Duration)] = [:]
    var conditions: [Condition] = []
    var presentPeers: [String] = []
    /// For each shared relay, the peers that were present when this gateway last recorded its switching.
    var peersAtLastSwitching: [String: [String]] = [:]
    /// `true` if a control has got a reading in this step.
    var hasInput = false
}

// The ledger has what alarms and people want of a relay. The gateway that has the relay, or the holder of its duty if several reach
// it, adds what its controls want, and switches it without a claim.
//
// | first that exists | state |
// |---|---|
// | an override | that of the newest |
// | active alarms and controls | theirs; the safe one if they disagree |
// | a release | that of the newest, once |
extension SiteRules {
    private static let commandInterval = Duration.seconds(10)

    package var relayStates: [(gateway: String, state: RelayState)] {
        index.relays.filter { $0.entry.author == name || relays.presentPeers.contains($0.entry.author) }.map {
            ($0.entry.author, $0.content)
        }
    }

    package var overrides: [(device: String, until: Milliseconds)] {
        index.overrides.map { ($0.content.demand.device, $0.entry.time.earlier(by: .zero - $0.content.length)) }
    }

    package var relayConditions: [Condition] { relays.conditions }

    // MARK: Events

    mutating func setRelays(of new: SiteRuleSet, _ step: Step) {
        remove(
            index.phases.filter { entry, phase in
                entry.author == name && !new.relays.contains { $0.device == phase.device }
            }.map(\.entry))
        // A relay must not stay on because its control is gone.
        for old in rules.controls where !new.controls.contains(where: { $0.device == old.device }) {
            guard let relay = new.relays.first(where: { $0.device == old.device }), switches(relay, step) else {
                continue
            }
            remove(
                index.phases.filter { $0.content.device == old.device && $0.content.board ?? name == name }.map(\.entry)
            )
            release(
                Demand(
                    device: old.device, board: name, isOn: old.safeLevel ?? relay.safeLevel,
                    source: "the end of control \(old.name)"), step)
        }
        relays.drives = new.relays.map { relay in
            var drive = relays.drives.first { $0.relay.device == relay.device } ?? RelayDrive(relay)
            drive.relay = relay
            return drive
        }
        relays.controllers = new.controls.map { rule in
            Controller(rule, after: relays.controllers.first { $0.id == rule.id }, now: step.now)
        }
    }

    mutating func receive(_ report: RelayReport, of device: String, _ step: Step) {
        guard let place = relays.drives.firstIndex(where: { $0.relay.device == device }) else { return }
        relays.drives[place].receive(report, now: step.now)
        guard report == .commanded else { return }
        // A person's command supersedes what is only repeated.
        let relay = relays.drives[place].relay
        remove(switchings(of: relay).map(\.entry))
        confirm((index.claims + index.releases).filter { applies($0.content, to: relay, step) }.map(\.entry.id), step)
    }

    mutating func confirm(_ ids: [RuleLedger.EntryID], _ step: Step) {
        remove(index.releases.map(\.entry).filter { ids.contains($0.id) })
        let known = Set(index.confirmations.map(\.content))
        let wanted = Set(ids).subtracting(known)
        for (entry, _) in index.claims where wanted.contains(entry.id) { add(.confirmed(entry.id), step) }
    }

    mutating func release(_ demand: Demand, _ step: Step) {
        remove(
            index.releases.filter { $0.content.device == demand.device && $0.content.board == demand.board }.map(
                \.entry))
        add(.release(demand), step)
    }

    /// The gateway whose relay is meant; `nil` if the preferred one has none of that name.
    func board(of device: String, preferring gateway: String?, _ step: Step) -> String? {
        guard let gateway else { return nil }
        let hasIt =
            gateway == name
            ? rules.relays.contains { $0.device == device } : offerers(of: device, step).contains(gateway)
        return hasIt ? gateway : nil
    }

    func offerers(of device: String, _ step: Step) -> [String] {
        step.duties.offerers(of: Duty.relay(device).id)
    }

    // MARK: Overrides

    mutating func override(_ device: String, isOn: Bool, for length: Duration, _ step: Step) -> String? {
        guard !offerers(of: device, step).isEmpty else {
            return "no living gateway has a relay \"\(device)\" with the verbs on and off"
        }
        let demand = Demand(
            device: device, board: board(of: device, preferring: name, step), isOn: isOn, maintains: true,
            source: RelayState.overrideReason)
        remove(
            index.overrides.filter { $0.content.demand.device == device && $0.content.demand.board == demand.board }
                .map(\.entry))
        add(.override(demand, length: length), step)
        record("overridden", "", device, "\(device) is held \(isOn ? "on" : "off") for \(length.text)", step)
        return nil
    }

    mutating func endOverride(of device: String, _ step: Step) -> String? {
        let all = index.overrides.filter { $0.content.demand.device == device }
        guard !all.isEmpty else { return "relay \"\(device)\" has no override" }
        let isOwn = rules.relays.contains { $0.device == device && !$0.isShared }
        // The gateway that switches the relay ends it, as only that knows the safe state.
        for (entry, content) in all where !isOwn || content.demand.board ?? name == name {
            remove([entry])
            add(.override(content.demand, length: .zero), step)
        }
        record("overridden", "", device, "the override of \(device) is ended", step)
        return nil
    }

    // MARK: Steering

    private func switches(_ relay: Relay, _ step: Step) -> Bool { !relay.isShared || decides(relay.duty, step) }

    private func applies(_ demand: Demand, to relay: Relay, _ step: Step) -> Bool {
        demand.device == relay.device
            && (relay.isShared
                || demand.board.map { $0 == name } ?? step.duties.offerers(of: relay.duty).allSatisfy { $0 == name })
    }

    mutating func steerRelays(_ step: inout Step) {
        // A returning gateway may have demands that the others have ended.
        guard isInformed(step.duties) else { return }
        (relays.conditions, relays.presentPeers, relays.hasInput) = ([], step.duties.presentPeers, false)
        for place in relays.drives.indices { steer(place, &step) }
        serveElsewhere(&step)
        reportIdleControls(step)
        let claimIDs = Set(index.claims.map(\.entry.id))
        remove(index.confirmations.filter { !claimIDs.contains($0.content) }.map(\.entry))
        let stale = index.relays.filter { entry, state in
            entry.author == name ? !rules.relays.contains { $0.device == state.device } : isDead(entry.author, step)
        }
        remove(stale.map(\.entry))
        removeSwitchingsOfFormerRelays(step)
    }

    private mutating func steer(_ place: Int, _ step: inout Step) {
        let relay = relays.drives[place].relay
        let isSwitcher = switches(relay, step)
        if isSwitcher { reconcileSwitchings(place, step) }
        let goal = isSwitcher ? goal(of: relay, step) : nil
        for action in relays.drives[place].pursue(goal, run: run, now: step.now) {
            switch action {
            case .send(let isOn):
                recordSwitching(of: relay, to: goal, isConfirmed: false, step)
                step.directives.append(.switchRelay(relay.device, isOn: isOn))
            case .audit(let text, let source):
                step.directives.append(.audit(device: relay.device, text, source: source))
            case .confirm(let ids):
                recordSwitching(of: relay, to: goal, isConfirmed: true, step)
                confirm(ids, step)
            }
        }
        let drive = relays.drives[place]
        relays.conditions += [drive.condition(now: step.now)].compactMap(\.self)
        let state = RelayState(
            device: relay.device, wanted: goal?.isOn, reason: goal?.reason, reported: drive.reported,
            obstacle: drive.obstacle)
        let shown = index.relays.filter { $0.entry.author == name && $0.content.device == relay.device }
        guard shown.map(\.content) != (isSwitcher ? [state] : []) else { return }
        remove(shown.map(\.entry))
        if isSwitcher { add(.relay(state), step) }
    }

    private mutating func goal(of relay: Relay, _ step: Step) -> RelayDrive.Goal? {
        let claims = index.claims.filter { entry, demand in
            // Without a site, nobody would end the alarm of a dead gateway.
            guard case .alarm(let alarm) = entry.content, alarm.key.owner.map({ isPresent($0, step) }) ?? true else {
                return false
            }
            return applies(demand, to: relay, step)
        }
        let override = activeOverride(of: relay, claims: claims, step)
        let isBlocked = override != nil || !relay.safeLevel && claims.contains { !$0.content.isOn }
        var wishes = wishesOfControls(for: relay, isBlocked: isBlocked, step)
        if let override {
            relays.conditions.append(
                Condition(
                    .relayOverridden, relay.device,
                    "relay \(relay.device) is held \(override ? "on" : "off") by an override"))
            return RelayDrive.Goal(isOn: override, reason: RelayState.overrideReason, maintains: true, isOverride: true)
        }
        wishes += claims.map { Wish(isOn: $0.content.isOn, reason: $0.content.source, maintains: $0.content.maintains) }
        if !wishes.allSatisfy(\.yields) { wishes.removeAll(where: \.yields) }
        let releases = index.releases.filter { applies($0.content, to: relay, step) }
        guard let first = wishes.first else {
            return releases.last.map {
                RelayDrive.Goal(
                    isOn: $0.content.isOn, reason: $0.content.source, isRelease: true,
                    unconfirmed: releases.map(\.entry.id))
            }
        }
        // Otherwise they would wait for the end of the control.
        if relays.controllers.contains(where: { $0.rule.device == relay.device }) { remove(releases.map(\.entry)) }
        let winner = wishes.first { $0.isOn == relay.safeLevel } ?? first
        if let loser = wishes.first(where: { $0.isOn != winner.isOn }) {
            relays.conditions.append(
                Condition(
                    .relayConflict, relay.device,
                    "relay \(relay.device) is \(winner.isOn ? "on" : "off") for \(winner.reason), against \(loser.reason)"
                ))
            // The other side must be served when this has ended.
            unconfirm(claims.filter { $0.content.isOn != winner.isOn })
        }
        let confirmed = Set(index.confirmations.map(\.content))
        return RelayDrive.Goal(
            isOn: winner.isOn, reason: winner.reason,
            maintains: wishes.contains { $0.isOn == winner.isOn && $0.maintains },
            unconfirmed: claims.filter { $0.content.isOn == winner.isOn && !confirmed.contains($0.entry.id) }.map(
                \.entry.id))
    }

    mutating func unconfirm(_ claims: [LedgerIndex.Item<Demand>]) {
        let ids = Set(claims.map(\.entry.id))
        remove(index.confirmations.filter { ids.contains($0.content) }.map(\.entry))
    }

    /// Returns the state that a person holds the relay in. One whose time is over leaves the safe state behind.
    private mutating func activeOverride(of relay: Relay, claims: [LedgerIndex.Item<Demand>], _ step: Step) -> Bool? {
        let all = index.overrides.filter { applies($0.content.demand, to: relay, step) }
        guard let (entry, newest) = all.last else { return nil }
        unconfirm(claims)
        remove(all.dropLast().map(\.entry))
        guard age(of: entry, step) >= newest.length else { return newest.demand.isOn }
        remove([entry])
        release(
            Demand(device: relay.device, board: name, isOn: relay.safeLevel, source: "the end of an override"), step)
        commit()
        return nil
    }

    // MARK: Relays of others

    /// Looks after the demands that no present gateway serves. An older gateway may have the device, and takes it as a command.
    private mutating func serveElsewhere(_ step: inout Step) {
        let confirmed = Set(index.confirmations.map(\.content))
        let overrides = index.overrides.map { (entry: $0.entry, content: $0.content.demand) }
        let open =
            index.releases + index.claims.filter { !confirmed.contains($0.entry.id) || $0.content.maintains }
            + overrides
        var unserved: [RuleLedger.EntryID: (since: Duration, triedAt: Duration)] = [:]
        var devices: Set<String> = []
        // The newest demand of a device supersedes the others.
        for (entry, demand) in open.sorted(by: { $0.entry.id > $1.entry.id })
        where devices.insert(demand.device).inserted {
            let offerers = offerers(of: demand.device, step)
            let own = rules.relays.first { $0.device == demand.device }
            let isAmbiguous = demand.board == nil && own?.isShared == false && offerers.count > 1
            let isAway =
                offerers.isEmpty || own?.isShared == false && demand.board.map { !offerers.contains($0) } ?? false
            guard isAmbiguous || isAway && isResponsible(for: entry.author, step), !(offerers.isEmpty && own != nil)
            else { continue }
            if isObsolete(entry, demand, step) {
                remove([entry])
                continue
            }
            var state = relays.unserved[entry.id] ?? (step.now, step.now - Self.commandInterval)
            let word = demand.isOn ? "on" : "off"
            let isOpen = !confirmed.contains(entry.id) && !overrides.contains { $0.entry.id == entry.id }
            if offerers.isEmpty, demand.board == nil, isOpen, step.now - state.triedAt >= Self.commandInterval {
                state.triedAt = step.now
                step.directives.append(.command([demand.device, word], for: entry.id))
            }
            unserved[entry.id] = state
            guard step.now - state.since > RelayDrive.patience, !confirmed.contains(entry.id) || demand.maintains else {
                continue
            }
            let cause =
                isAmbiguous ? "several boards have one of that name" : "no living gateway can switch or maintain it"
            relays.conditions.append(
                Condition(.relayNotFollowing, demand.device, "relay \(demand.device) should be \(word), but \(cause)"))
        }
        relays.unserved = unserved
    }

    /// `true` for an override whose time is over, and for a release whose device no rule names any more.
    private func isObsolete(_ entry: RuleLedger.Entry, _ demand: Demand, _ step: Step) -> Bool {
        switch entry.content {
        case .override(_, let length): age(of: entry, step) >= length + .seconds(86_400)
        case .release:
            age(of: entry, step) > RelayDrive.patience
                && !rules.alarms.contains { $0.rule.clearCommand.first == demand.device }
        default: false
        }
    }
}
