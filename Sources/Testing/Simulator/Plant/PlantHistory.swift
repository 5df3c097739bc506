package import Plant
import Rules

/// Mistakes between the rules and their environment that the properties of the plant must detect.
package enum PlantBug: String, CaseIterable, Sendable {
    case coilStatesIgnored
    case currentValuesLost
    case failedPollsIgnored
    case siteReadingsLost
    case faultsOfPeersIgnored
    case steadyLinesIgnored
    case minimumTimeEndsDemand
    case ruleStateLost
    case factsNotSaved
    case finishedWithoutDelivery
    case deathsNotReported
    case requirementsLostByRestart
    case proofLostByRestart
    case minimumTimeLostByRestart
    case interlockLost
    case timerNotSet
    case defaultTimerNotSet
    case timerNotRenewed
    case refusalsIgnored
    case minimumTimeTooLong
    case tripsIgnored
    case removalNotAnnounced
    case storedValuesLost
    case slowSensorsIgnored
    case relayReportsLost
    case oldStatesRepeated
    case faultDelayIgnored

    /// Changes a relay that a gateway gets at its start.
    func damage(_ relay: inout Relay, at time: Duration) {
        switch self {
        case .requirementsLostByRestart where time > .zero: relay.protections.requirements = []
        case .proofLostByRestart where time > .zero: relay.protections.proof = []
        case .minimumTimeLostByRestart where time > .zero: relay.protections.minimumOff = .zero
        case .minimumTimeTooLong: relay.protections.minimumOff *= 10
        case .interlockLost: relay.protections.interlock = []
        default: break
        }
    }

    /// Changes a notifier that a gateway gets at its start.
    func damage(_ notifier: inout RuleSet.Notifier) {
        if self == .faultDelayIgnored { notifier.faultDelay = .zero }
    }

    /// - Parameter kind: The first byte of a message of the rules: 1 for a state, and 2 for the current values.
    func losesMessage(ofKind kind: UInt8) -> Bool {
        switch self {
        case .ruleStateLost: kind == 1
        case .currentValuesLost: kind == 2
        case .siteReadingsLost: kind != 1
        default: false
        }
    }

    package var property: PlantProperty {
        switch self {
        case .coilStatesIgnored, .steadyLinesIgnored, .minimumTimeEndsDemand, .minimumTimeTooLong: .noHarm
        case .currentValuesLost, .timerNotRenewed, .storedValuesLost, .slowSensorsIgnored: .noNeedlessSwitching
        case .failedPollsIgnored: .trueTotals
        case .siteReadingsLost, .ruleStateLost, .factsNotSaved, .finishedWithoutDelivery, .deathsNotReported:
            .phoneIsRight
        case .relayReportsLost: .noFalseMessage
        case .oldStatesRepeated: .noEarlyEnd
        case .faultDelayIgnored: .fewMessages
        case .faultsOfPeersIgnored: .noFalseOK
        case .requirementsLostByRestart, .proofLostByRestart: .neverDry
        case .minimumTimeLostByRestart, .interlockLost, .tripsIgnored: .neverEarly
        case .timerNotSet, .defaultTimerNotSet: .offWithoutGateways
        case .refusalsIgnored, .removalNotAnnounced: .ownerIsObeyed
        }
    }

    /// The smallest scenario in which it does harm.
    package var scenario: PlantScenario {
        switch self {
        case .coilStatesIgnored: .relayReboot
        case .currentValuesLost: .fullTank
        case .failedPollsIgnored: .deadMeter
        case .siteReadingsLost: .grownSite
        case .faultsOfPeersIgnored: .deadRelay
        case .steadyLinesIgnored, .relayReportsLost: .calm
        case .oldStatesRepeated: .unpluggedPump
        case .faultDelayIgnored: .plannedReboot(boards: 2)
        case .minimumTimeEndsDemand: .shortDrain
        case .ruleStateLost, .finishedWithoutDelivery: .deadUplink
        case .factsNotSaved: .unsentAlarm
        case .deathsNotReported: .deadBoard
        case .requirementsLostByRestart, .proofLostByRestart, .timerNotSet, .timerNotRenewed: .pumpHouse
        case .minimumTimeLostByRestart, .minimumTimeTooLong: .coldStore
        case .refusalsIgnored: .heldPump
        case .tripsIgnored: .overload
        case .removalNotAnnounced: .removedRules
        case .storedValuesLost: .restartedGateway
        case .defaultTimerNotSet: .abandonedNursery
        case .slowSensorsIgnored: .restarts(seed: 1, boards: 1)
        case .interlockLost: .greenhouse
        }
    }

    /// Returns the first violation of its property; `nil` if none of the seeds has one.
    package func detect(seeds: ClosedRange<UInt64>) -> String? {
        for seed in seeds {
            let violations = PlantHistory.run(scenario, seed: seed, bug: self).judge.violations
            if let found = violations.first(where: { $0.property == property }) { return "\(found) (seed \(seed))" }
        }
        return nil
    }
}

/// The result of one scenario of the plant, run by whole simulated gateways with their rings, copies, duties and rules.
package struct PlantHistory: Sendable {
    package let judge: Judge
    /// Those of rings, membership and the machines' invariants.
    package let failures: [Failure]
    package let trace: UInt64

    /// One line for each broken property.
    package var faults: [String] { judge.violations.map(\.description) + failures.map(\.description) }

    /// The random scenario of a seed, with one to four boards. Half of the seeds have an example site. Every tenth
    /// has only restarts, and its own length.
    package static func scenario(seed: UInt64, minutes: Int = 10) -> PlantScenario {
        if seed % 10 == 9 { return .restarts(seed: seed, boards: Int(seed / 10 % 3) + 1) }
        let example: ExampleSite? = [nil, .pumpHouse, nil, .coldStore, nil, .greenhouse][Int(seed / 6 % 6)]
        return .random(
            seed: seed, boards: [1, 2, 3, 2, 3, 4][Int(seed % 6)], length: .seconds(minutes * 60), example: example,
            isSimulated: true)
    }

    /// Returns a small scenario that fails with this seed as this history has.
    package func shrink(_ scenario: PlantScenario, seed: UInt64, bug: PlantBug? = nil) -> PlantScenario {
        let check = judge.violations.first?.check
        return scenario.shrunk { candidate in
            let history = Self.run(candidate, seed: seed, bug: bug)
            guard let check else { return history.failures.isEmpty ? nil : history.judge.plant.now }
            return history.judge.violations.first { $0.check == check }?.time
        }
    }

    /// - Parameter seed: For delays, losses and identities.
    package static func run(
        _ scenario: PlantScenario, seed: UInt64, bug: PlantBug? = nil, recording: RuleRecording? = nil,
        tracer: ((String) -> Void)? = nil
    ) -> PlantHistory {
        var options = RunOptions()
        options.gateways = scenario.boards
        options.only = FaultSet()
        var cluster = Scenario(seed: seed, options: options)
        cluster.sinks = Array(cluster.sinks.prefix(1))
        cluster.requireFirstSink()
        cluster.replicas = scenario.boards
        let site = PlantSite(scenario, bug: bug, tracer: tracer)
        site.recording = recording
        let world = World(cluster, options: options, plant: site)
        // A sink that has the readings would answer the sensors in place of a second disk.
        if cluster.acks > 1, scenario.boards > 1 { world.sinks[0].health = .gone }
        world.schedule(0, .plant)
        while world.failures.isEmpty, site.judge.plant.now < scenario.length { world.performNextEvent() }
        return PlantHistory(judge: site.judge, failures: world.failures, trace: world.trace.value)
    }
}
