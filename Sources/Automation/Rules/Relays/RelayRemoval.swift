import Model

/// Looks after a relay whose `[[device]]` is removed. It would otherwise keep the state that a rule has given it.
///
/// | record | begins | effect |
/// |---|---|---|
/// | leaving | just before the removal | the safe state, also from peers that still have the earlier site file |
/// | removed | after the removal | its overrides and runs end |
/// | abandoned | instead, if it may still be on | the same, and a fault |
enum RelayRemoval {
    /// All gateways have a new site file within this time.
    private static let spreadTime = Duration.seconds(60)
    /// Nothing can show that an abandoned relay is off, so its fault ends with time.
    private static let faultTime = Duration.seconds(3600)

    /// `true` if a rule or an override has taken it from its safe state. What a person holds off is not started.
    static func needsRelease(_ relay: Relay, _ state: RelayState?) -> Bool {
        guard relay.address?.isOnNetwork == true, let state, let wanted = state.wanted else { return false }
        if relay.safeLevel, state.isOverridden || state.protection != nil { return false }
        return wanted != relay.safeLevel || state.reported == !relay.safeLevel
    }

    /// `true` if a rule holds it in its safe state. That rule must not start it before the removal is complete, as a
    /// control would do with the standby of a pump that is being released.
    private static func isIdle(_ relay: Relay, _ state: RelayState?) -> Bool {
        relay.address?.isOnNetwork == true && state?.wanted == relay.safeLevel && state?.reported == relay.safeLevel
    }

    static func begin(keeping next: [Relay], _ step: inout Step) {
        for relay in step.rules.relays where relay.place(among: next) == nil {
            // Without a site, the other gateways keep their files.
            let staysWithPeer = relay.isShared && !step.rules.isSite && step.offerers(of: relay.device).count > 1
            let state = step.index.state(of: relay, at: step.name)
            guard !staysWithPeer, needsRelease(relay, state) || isIdle(relay, state) else { continue }
            step.addRecord(.leaving, of: relay)
        }
    }

    /// The relay is new in this gateway's configuration, or is there again.
    static func cancel(for relay: Relay, _ step: inout Step) {
        step.remove(step.records(.leaving, .removed, .abandoned, of: relay).map(\.entry))
    }

    /// - Parameter last: The state of a relay that this gateway has switched, and no longer has.
    static func complete(_ last: FactIndex.Item<RelayState>, _ step: inout Step) {
        let state = last.content
        guard let address = step.index.names.record(of: state.device, board: nil, for: last.entry)?.content else {
            return
        }
        let mayBeOn =
            switch state.wanted {
            case nil: false
            case true?: !state.isLeaving && state.reported != false
            case false?: state.reported ?? state.isLeaving
            }
        let kind: RelayRecord.Kind = mayBeOn && RelayAddress(text: address.detail).isOnNetwork ? .abandoned : .removed
        step.add(.record(RelayRecord(kind: kind, device: state.device, board: address.board)))
    }

    /// Ends the overrides and runs of removed relays, and later their records. Returns the relays that may still be on.
    static func review(_ step: inout Step) -> [RuleProblem] {
        var problems: [RuleProblem] = []
        for (entry, record) in step.index.records where record.kind.isOfRemoval {
            let device = record.device
            let isGone = record.kind != .leaving && step.offerers(of: device).isEmpty
            let isFault = isGone && record.kind == .abandoned
            if step.age(of: entry) > (isFault ? faultTime : spreadTime) { step.remove([entry]) }
            guard isGone, step.isResponsible(for: entry.author) else { continue }
            let overrides = step.index.overrides.filter { _, override in
                override.demand.device == device && [nil, override.demand.board ?? record.board].contains(record.board)
            }
            let runs = step.index.phases.filter { $0.content.device == device && $0.content.board == record.board }
            step.remove(overrides.map(\.entry) + runs.map(\.entry))
            if isFault { problems.append(RuleProblem(device, .relayAbandoned)) }
        }
        return problems
    }
}
