import SharedState

/// The clients of a simulation, which record its history.
final class SimulatedClients {
    var history = StateHistory()
    var isRunning = true

    private let cluster: SimulatedCluster
    private let scheduler: Scheduler
    private let faults: FaultInjector
    private let thinkTime: Duration
    private var acquisitions = 0
    private var highestToken: UInt64 = 0

    init(_ cluster: SimulatedCluster, faults: FaultInjector, features: Set<Workload.Feature>) {
        self.cluster = cluster
        self.faults = faults
        scheduler = cluster.scheduler
        thinkTime = .milliseconds(scheduler.pick([200, 600, 1500]))
        for client in 1...4 {
            run(
                Workload(client: client, features: features, seed: scheduler.random()),
                at: scheduler.pick(cluster.nodes), rollbacks: 0)
        }
        if features.contains(.locks), scheduler.chance(percent: 50) { for _ in 0..<2 { contend() } }
        if features.contains(.voterChanges), cluster.nodes.count > 3 { changeVoters() }
    }

    func record(
        _ request: StateRequest, session: Int, at node: SimulatedCluster.Node,
        then next: @escaping (StateResult) -> Void
    ) {
        let began = scheduler.now
        let label = node.label
        cluster.submit(request, to: node) { [self] result in
            let operation = StateHistory.Operation(
                session: session, replica: label, request: request, time: began...scheduler.now, result: result)
            cluster.log("session \(session): \(operation.summary)")
            history.operations.append(operation)
            next(result)
        }
    }

    private func run(_ workload: Workload, at node: SimulatedCluster.Node, rollbacks: Int) {
        scheduler.after(scheduler.time(upTo: scheduler.chance(percent: 30) ? .milliseconds(1) : thinkTime)) { [self] in
            guard isRunning else { return }
            // A request that waited would carry its session over a rollback.
            if cluster.holdsRequests { return run(workload, at: node, rollbacks: rollbacks) }
            var workload = workload
            // Sessions have no guarantee for the writes that an old store has undone.
            if rollbacks != faults.rollbacks { workload.beginSession() }
            let request = workload.next()
            let rollbacks = faults.rollbacks
            record(request, session: workload.session, at: node) { [self] result in
                workload.receive(result, of: request)
                run(
                    workload, at: scheduler.chance(percent: 30) ? scheduler.pick(cluster.nodes) : node,
                    rollbacks: rollbacks)
            }
        }
    }

    /// The first three replicas stay voters, so that one lost store is always tolerated.
    private func changeVoters() {
        scheduler.after(scheduler.time(upTo: .seconds(10))) { [self] in
            guard isRunning else { return }
            let name = scheduler.pick(Array(cluster.nodes[3...])).name
            let request = StateRequest(scheduler.chance(percent: 60) ? .addVoter(name) : .removeVoter(name))
            cluster.submit(request, to: scheduler.pick(cluster.nodes)) { [self] result in
                cluster.log("\(request.operation): \(result)")
                changeVoters()
            }
        }
    }

    // MARK: Locks

    private func contend() {
        acquisitions += 1
        let name = "\(acquisitions)"
        // Clients of earlier versions know no queue.
        guard acquisitions % 2 == 0 else {
            return run(Lock("lock", owner: name, lease: .seconds(2)), holder: acquisitions)
        }
        wait(LockWaiter("lock", owner: name, id: name, lease: .seconds(2)), holder: acquisitions)
    }

    /// The waiter never leaves the queue, as one that has died would not.
    private func wait(_ waiter: LockWaiter, holder: Int) {
        scheduler.after(min(waiter.due - scheduler.now, .milliseconds(250))) { [self] in
            guard isRunning else { return }
            var waiter = waiter
            cluster.submit(waiter.request(now: scheduler.now), to: scheduler.pick(cluster.nodes)) { [self] result in
                try? waiter.receive(result, now: scheduler.now)
                guard case .waiting = waiter.lock.state else { return run(waiter.lock, holder: holder) }
                wait(waiter, holder: holder)
            }
        }
    }

    private func run(_ lock: Lock, holder: Int) {
        scheduler.after(lock.due - scheduler.now) { [self] in
            guard isRunning else { return }
            var lock = lock
            let node = scheduler.pick(cluster.nodes)
            if let release = lock.release, scheduler.chance(percent: 15) {
                return cluster.submit(release, to: node) { _ in self.contend() }
            }
            cluster.submit(lock.request(now: scheduler.now), to: node) { [self] result in
                lock.receive(result, now: scheduler.now)
                guard case .held(let token, let until) = lock.state, scheduler.now < until else {
                    return lock.state == .lost ? contend() : run(lock, holder: holder)
                }
                // The holder may be paused between its check of the lease and its access.
                scheduler.after(scheduler.chance(percent: 10) ? .seconds(4) : .zero) { [self] in
                    if token >= highestToken || cluster.bug == .fencingTokenNotChecked {
                        history.accesses.append(holder)
                    }
                    highestToken = max(highestToken, token)
                    run(lock, holder: holder)
                }
            }
        }
    }
}
