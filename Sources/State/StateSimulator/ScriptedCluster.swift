public import SharedState

/// Replicas in simulated time, whose requests and faults a test chooses. Equal calls give equal results.
///
/// All methods trap if they get a name that is not one of ``replicas``.
public final class ScriptedCluster {
    /// The names of the replicas.
    public let replicas: [String]
    let cluster: SimulatedCluster

    /// Starts a copy of `model` on each replica, and lets them meet.
    public init(
        model: any ConsistencyModel, replicas: [String] = ["a", "b", "c"], store: Simulation.Store = .disk,
        seed: UInt64 = 1
    ) {
        self.replicas = replicas
        cluster = SimulatedCluster(names: replicas, model: model, store: store, scheduler: Scheduler(seed: seed))
        heal()
    }

    deinit { cluster.scheduler.finish() }

    /// The simulated time since the cluster was made.
    public var now: Duration { cluster.scheduler.now }
    /// The reasons of all losses that the replicas have reported.
    public var losses: [String] { cluster.reportedLosses }

    /// Lets time pass until the replica has answered.
    @discardableResult
    public func perform(_ request: StateRequest, at replica: String) -> StateResult {
        var result: StateResult?
        cluster.submit(request, to: node(replica)) { result = $0 }
        while true {
            if let result { return result }
            run(for: .milliseconds(1))
        }
    }

    /// Lets time pass.
    public func run(for duration: Duration) { cluster.scheduler.run(for: duration) }

    /// Stops replicas at once. A commit that is under way reaches the store or not.
    public func cutPower(of replicas: String...) { for name in replicas { cluster.cutPower(of: node(name)) } }

    /// Starts stopped replicas from their stores.
    public func start(_ replicas: String...) { for name in replicas { cluster.start(node(name)) } }

    /// Drops all messages between these replicas and the others, until ``heal()``.
    public func isolate(_ group: String...) {
        for name in replicas {
            node(name).cutOff.formUnion(group.contains(name) ? Set(replicas).subtracting(group) : Set(group))
        }
    }

    /// Ends all isolations, starts all replicas, and lets at least seven seconds pass, until all are available. It
    /// gives up after a minute, and then returns the problem.
    @discardableResult
    public func heal() -> String? { FaultInjector(cluster, allowed: []).heal() }

    /// The entries of a replica; none while it is stopped.
    public func entries(at replica: String) -> [StateEntry] { node(replica).replica?.model.entries ?? [] }

    /// The status of a replica; `nil` while it is stopped.
    public func status(at replica: String) -> ModelStatus? { node(replica).replica?.status }

    /// The records in a replica's store. Set them while it is stopped, to lose its store or to restore a backup.
    public subscript(storeOf replica: String) -> [BucketKey: [UInt8]] {
        get { node(replica).records }
        set { node(replica).records = newValue }
    }

    func node(_ name: String) -> SimulatedCluster.Node {
        guard let node = cluster.nodes.first(where: { $0.name == name }) else {
            preconditionFailure("\(name) is not one of the replicas \(replicas)")
        }
        return node
    }
}
