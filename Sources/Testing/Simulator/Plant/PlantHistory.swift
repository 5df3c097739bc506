package import Plant

/// Mistakes between the rules and their environment that the properties of the plant must detect.
package enum PlantBug: String, CaseIterable, Sendable {
    case coilStatesIgnored
    case currentValuesLost
    case failedPollsIgnored
    case siteReadingsLost
    case faultsOfPeersIgnored

    package var property: PlantProperty {
        switch self {
        case .coilStatesIgnored: .noHarm
        case .currentValuesLost: .noNeedlessSwitching
        case .failedPollsIgnored: .trueTotals
        case .siteReadingsLost: .phoneIsRight
        case .faultsOfPeersIgnored: .noFalseOK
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

    /// - Parameter seed: For delays, losses and identities.
    package static func run(
        _ scenario: PlantScenario, seed: UInt64, bug: PlantBug? = nil, tracer: ((String) -> Void)? = nil
    ) -> PlantHistory {
        var options = RunOptions()
        options.gateways = scenario.boards
        options.only = FaultSet()
        var cluster = Scenario(seed: seed, options: options)
        cluster.sinks = Array(cluster.sinks.prefix(1))
        cluster.requireFirstSink()
        cluster.acks = 1
        let site = PlantSite(scenario, bug: bug, tracer: tracer)
        let world = World(cluster, options: options, plant: site)
        world.schedule(0, .plant)
        while world.failures.isEmpty, site.judge.plant.now < scenario.length { world.performNextEvent() }
        return PlantHistory(judge: site.judge, failures: world.failures, trace: world.trace.value)
    }
}
