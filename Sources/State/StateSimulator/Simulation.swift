public import SharedState

/// Runs a model on three to five replicas in simulated time, with four clients and random faults, and checks the
/// history. One seed gives one history, on every machine.
///
/// Besides the given properties it checks that, once the faults have ended, all replicas answer and converge, and
/// that reads agree with their entries.
public struct Simulation: Sendable {
    /// The simulated store.
    public enum Store: String, CaseIterable, Sendable {
        /// Lost with every restart.
        case memory
        /// Keeps completed commits over power cuts.
        case disk
    }

    /// A property that a history does not have.
    public struct Violation: Hashable, Sendable, CustomStringConvertible {
        /// ``run(seed:trace:)`` repeats the history with this.
        public let seed: UInt64
        /// The name of the property.
        public let property: String
        /// What happened.
        public let detail: String

        /// Makes a violation.
        public init(seed: UInt64, property: String, detail: String) {
            self.seed = seed
            self.property = property
            self.detail = detail
        }

        /// Seed, property and detail in one line.
        public var description: String { "seed \(seed) violates \(property): \(detail)" }
    }

    /// The names of the replicas. Every history has the first three.
    public static let names = ["a", "b", "c", "d", "e"]

    /// The faults that may occur.
    public var faults = Set(StateFault.allCases)
    /// The simulated time with faults.
    public var duration = Duration.seconds(60)

    var model: any ConsistencyModel
    var bug: PlantedStateBug?
    private let store: Store
    private let features: Set<Workload.Feature>
    private let properties: [StateProperty]

    /// Makes a simulation. Each start of a replica begins with a copy of `model`.
    public init(
        model: any ConsistencyModel, store: Store, features: Set<Workload.Feature> = [], properties: [StateProperty]
    ) {
        self.model = model
        self.store = store
        self.features = features
        self.properties = properties
    }

    /// Runs seeds until one has a violation.
    public func firstViolation(seeds: some Sequence<UInt64>) -> Violation? {
        for seed in seeds { if let violation = run(seed: seed).violation { return violation } }
        return nil
    }

    /// Runs one history. `trace` gets a line for each fault and each result.
    public func run(seed: UInt64, trace: ((String) -> Void)? = nil) -> (history: StateHistory, violation: Violation?) {
        let scheduler = Scheduler(seed: seed)
        defer { scheduler.finish() }
        let names = Array(Self.names.prefix(scheduler.pick([3, 3, 4, 5])))
        let cluster = SimulatedCluster(names: names, model: model, store: store, scheduler: scheduler)
        (cluster.bug, cluster.trace) = (bug, trace)
        for node in cluster.nodes { cluster.start(node) }
        let injector = FaultInjector(cluster, allowed: faults)
        let clients = SimulatedClients(cluster, faults: injector, features: features)
        injector.run(for: duration)
        clients.isRunning = false
        var unavailable = injector.heal()
        scheduler.run(for: StateLimits.requestTime)
        for (index, node) in cluster.nodes.enumerated() {
            clients.record(StateRequest(.put(node.name), "last"), session: index, at: node) { result in
                if case .failure(let error) = result { unavailable = "\(node.name): \(error)" }
            }
            cluster.submit(StateRequest(.list), to: node) { result in
                if case .failure(let error) = result, error.code != .invalid { unavailable = "\(node.name): \(error)" }
            }
        }
        scheduler.run(for: StateLimits.requestTime * 2)
        let disagreement = readAll(cluster, clients)

        var history = clients.history
        history.final = cluster.nodes.map { $0.replica?.model.entries ?? [] }
        for (index, operation) in history.operations.enumerated() {
            history.operations[index].mayBeLost =
                injector.unreplicatedSince[operation.replica].map { $0 <= operation.time.upperBound } ?? false
        }
        let problem = cluster.unreadable.first ?? unavailable
        let atEnd = [.convergence, StateProperty("reads agree with entries") { _ in disagreement }]
        for property in [StateProperty("availability") { _ in problem }] + required(cluster, injector) + atEnd {
            guard let detail = property.violation(history) else { continue }
            return (history, Violation(seed: seed, property: property.name, detail: detail))
        }
        return (history, nil)
    }

    /// Reads each key at one replica, and describes a result that differs from the replica's entry.
    private func readAll(_ cluster: SimulatedCluster, _ clients: SimulatedClients) -> String? {
        var disagreement: String?
        for (index, (key, node)) in zip(Workload.keys, cluster.nodes).enumerated() {
            let listed = node.replica?.model.entries.first { $0.key == key }
            clients.record(StateRequest(.get, key), session: Self.names.count + index, at: node) { result in
                guard case .success(let response) = result, response.entry != listed else { return }
                let texts = [response.entry, listed].map { $0.map { "\($0)" } ?? "no value" }
                disagreement = "\(node.name) reads \(texts[0]), and lists \(texts[1])"
            }
        }
        cluster.scheduler.run(for: .seconds(1))
        return disagreement
    }

    private func required(_ cluster: SimulatedCluster, _ injector: FaultInjector) -> [StateProperty] {
        guard let loss = cluster.reportedLosses.first else { return properties }
        if injector.injected.contains(.excessiveLoss) { return properties.filter(\.holdsAfterLoss) }
        // An old store cannot always tell whether it has done harm.
        return injector.injected.contains(.oldDisk)
            ? properties : properties + [StateProperty("no false alarm") { _ in loss }]
    }
}
