package import Environment
package import SupervisionCore
import Synchronization
import Threads

/// A supervisor gave up: a child exceeded the restart intensity, or the initial children were refused.
package struct SupervisionFailure: Error, Hashable, CustomStringConvertible {
    /// One line that names the child.
    package let reason: String

    package var description: String { reason }
}

/// Runs children as tasks, and restarts, replaces, quarantines and stops them according to their specs.
///
/// ```swift
/// let root = Supervisor("gateway", clock: clock, seed: seed, events: { log($0.description) }, children: [
///     ChildSpec("ring") { context in try await ring.run() },
///     .supervisor("devices", policy: SupervisorPolicy(stopOrder: .together, maximumChildren: 4096)) {
///         devices.map { device in
///             ChildSpec(
///                 device.id, placement: device.blocksThread ? .ownThread : .pool,
///                 heartbeat: Heartbeat(deadline: .seconds(30)), exceeded: .quarantine(coolDown: .seconds(600))
///             ) { context in try await device.run(heartbeat: context.heartbeat) }
///         }
///     },
/// ])
/// try await root.run()  // until the task is cancelled or a failure reaches the root
/// ```
///
/// Children start in order, but a child may start before its predecessors are ready. If it depends on them, it must
/// await them. A cancellation handler of a child runs on its supervisor and must not block.
///
/// ``SupervisorCore`` makes the decisions, and this actor performs them. It never awaits between a decision and its
/// execution, so directives are performed in their order.
package actor Supervisor {
    struct Child {
        let id: String
        let context: ChildContext
        let task: Task<Void, Never>
        let supervisor: Supervisor?
    }

    /// Names from the root supervisor down to this one.
    package nonisolated let path: [String]
    let clock: any Clock
    var core: SupervisorCore
    var children: [InstanceID: Child] = [:]
    /// When each passive child was added. There may be thousands, and the core has nothing to decide about them.
    var passive: [String: MonotonicInstant] = [:]
    /// Time at which ``run()`` began; before that, time of creation.
    var since: MonotonicInstant
    private var random: SeededRandom
    private let events: @Sendable (SupervisionEvent) -> Void
    private var specs: [String: ChildSpec] = [:]
    /// The refusal of an initial child. ``run()`` throws it.
    private var flaw: ChildRefusal?
    private var isStarted = false
    private var timer: (deadline: MonotonicInstant, number: Int, task: Task<Void, Never>)?
    private var timers = 0
    private var outcome: Outcome?
    private var endWaiters: [CheckedContinuation<Void, Never>] = []
    private var removalWaiters: [(child: String, wake: CheckedContinuation<Void, Never>)] = []
    private nonisolated let progress: Progress

    /// A root supervisor.
    ///
    /// - Parameters:
    ///   - seed: for the jitter of pauses.
    ///   - events: called for every event in the whole tree, in order per supervisor. It must not block.
    package init(
        _ id: String, policy: SupervisorPolicy = SupervisorPolicy(), clock: any Clock, seed: UInt64,
        events: @escaping @Sendable (SupervisionEvent) -> Void = { _ in }, children: [ChildSpec]
    ) {
        self.init(path: [id], policy: policy, clock: clock, seed: seed, events: events, children: children)
    }

    private init(
        path: [String], policy: SupervisorPolicy, clock: any Clock, seed: UInt64,
        events: @escaping @Sendable (SupervisionEvent) -> Void, children: [ChildSpec]
    ) {
        self.path = path
        self.clock = clock
        self.events = events
        since = clock.now
        progress = Progress(clock.now)
        core = SupervisorCore(path: path, policy: policy)
        random = SeededRandom(seed: seed)
        for child in children {
            if child.isPassive {
                passive[child.id] = since
                continue
            }
            for directive in core.step(.add(child.policy), now: since, using: &random) {
                switch directive {
                case .refuse(let refusal): flaw = flaw ?? refusal
                case .report(let event): events(event)
                case .start, .cancel, .abandon, .forget, .end: break
                }
            }
            specs[child.id] = child
        }
    }

    /// Starts the children and supervises them until the supervisor is stopped, by ``stop()`` or by cancelling the
    /// calling task. When it returns, all children have ended or were abandoned. Throws if the supervisor gives up. May
    /// be called once.
    package func run() async throws(SupervisionFailure) {
        precondition(!isStarted, "\(path) runs twice")
        isStarted = true
        if let flaw { throw SupervisionFailure(reason: "\(path.joined(separator: "/")): \(flaw)") }
        since = clock.now
        if core.state == .idle { step(.start) }
        await withTaskCancellationHandler {
            await end()
        } onCancel: {
            Task { await self.step(.stop) }
        }
        if case .escalated(let reason) = outcome { throw SupervisionFailure(reason: reason) }
    }

    /// Stops all children in order; returns when they have ended or were abandoned.
    package func stop() async {
        step(.stop)
        await end()
    }

    /// The last step of the supervisor that has been idle the longest in this tree. It is at most that one's
    /// ``SupervisorPolicy/progressInterval`` ago while the pool is not blocked, so that a watchdog can rely on it. May
    /// be read from any thread.
    package nonisolated var lastProgress: MonotonicInstant { progress.oldest }

    // MARK: Performing

    /// Sends an event to the core and performs its directives. Returns the reason if the event was refused.
    @discardableResult
    func step(_ event: Event) -> ChildRefusal? {
        var refusal: ChildRefusal?
        var next = [event]
        while !next.isEmpty {
            let now = clock.now
            progress.recordStep(at: now)
            let directives = core.step(next.removeFirst(), now: now, using: &random)
            for directive in directives {
                switch directive {
                case .start(let instance, let child, let attempt):
                    // A child that cannot start has failed. The core gets this event after the current directives.
                    if let exit = start(instance, child, attempt) { next.append(.exited(instance, exit)) }
                case .cancel(let instance): cancel(instance)
                // Nothing to do. The task stays in `children`, because the core still needs its end.
                case .abandon: break
                case .forget(let child): forget(child)
                case .report(let event): events(event)
                case .refuse(let reason): refusal = refusal ?? reason
                case .end(let outcome): finish(outcome)
                }
            }
        }
        armTimer()
        return refusal
    }

    /// Adds a child after the others.
    func accept(_ spec: ChildSpec) throws(ChildRefusal) {
        guard passive[spec.id] == nil else { throw .duplicate(spec.id) }
        if spec.isPassive {
            guard specs[spec.id] == nil else { throw .duplicate(spec.id) }
            passive[spec.id] = clock.now
            return
        }
        let previous = specs.updateValue(spec, forKey: spec.id)
        if let refusal = step(.add(spec.policy)) {
            specs[spec.id] = previous
            throw refusal
        }
    }

    /// Returns when no child has this name.
    func waitUntilRemoved(_ id: String) async {
        guard core.contains(id), outcome == nil else { return }
        await withCheckedContinuation { removalWaiters.append((id, $0)) }
    }

    private func start(_ instance: InstanceID, _ id: String, _ attempt: Int) -> Exit? {
        guard let spec = specs[id] else { preconditionFailure("\(path) starts \(id), which it does not know") }
        let context = ChildContext(path: path + [id], attempt: attempt, supervisor: self, clock: clock)
        var supervisor: Supervisor?
        var thread: ThreadExecutor?
        let work: @Sendable (ChildContext) async throws -> Void
        switch spec.work {
        case .none: preconditionFailure("\(path) starts \(id), which is passive")
        case .task(let placement, let start):
            work = start
            if placement == .ownThread {
                do { thread = try ThreadExecutor(name: id) } catch { return .failed("\(error)") }
            }
        case .supervisor(let policy, let children):
            let nested = Supervisor(
                path: context.path, policy: policy, clock: clock, seed: random.next(), events: events,
                children: children())
            work = { _ in try await nested.run() }
            supervisor = nested
            progress.watch(nested.progress, as: instance)
        }
        let task = launch(work, context, on: thread) { exit in
            // A task of its own, so that this actor never runs on a child's thread.
            Task { await self.ended(instance, exit) }
        }
        children[instance] = Child(id: id, context: context, task: task, supervisor: supervisor)
        return nil
    }

    private func ended(_ instance: InstanceID, _ exit: Exit) {
        children[instance] = nil
        progress.ignore(instance)
        step(.exited(instance, exit))
    }

    private func cancel(_ instance: InstanceID) {
        children[instance]?.context.cancel()
        children[instance]?.task.cancel()
    }

    private func forget(_ id: String) {
        specs[id] = nil
        for waiter in removalWaiters where waiter.child == id { waiter.wake.resume() }
        removalWaiters.removeAll { $0.child == id }
    }

    // MARK: End

    private func end() async {
        guard outcome == nil else { return }
        await withCheckedContinuation { endWaiters.append($0) }
    }

    private func finish(_ outcome: Outcome) {
        self.outcome = outcome
        timer?.task.cancel()
        timer = nil
        for waiter in endWaiters + removalWaiters.map(\.wake) { waiter.resume() }
        endWaiters = []
        removalWaiters = []
    }

    // MARK: Time

    /// Sets a timer for the core's next deadline, or for the next sign of progress if that is due earlier.
    private func armTimer() {
        guard outcome == nil, isStarted else { return }
        let idle = clock.now.nextMultiple(of: core.policy.progressInterval)
        let deadline = min(core.nextDeadline ?? idle, idle)
        // An earlier timer stays. When it fires, nothing is due, and it sets the next one.
        if let timer, timer.deadline <= deadline { return }
        timer?.task.cancel()
        timers += 1
        let number = timers
        let task = Task { [clock] in
            do { try await clock.sleep(until: deadline) } catch { return }
            self.fire(number)
        }
        timer = (deadline, number, task)
    }

    private func fire(_ number: Int) {
        guard timer?.number == number else { return }
        timer = nil
        var beats: [InstanceID: MonotonicInstant] = [:]
        for instance in core.awaitedBeats(at: clock.now) { beats[instance] = children[instance]?.context.lastBeat }
        step(.timer(beats: beats))
    }
}

/// Starts a run on the pool, or on a thread of its own that ends with it.
private func launch(
    _ work: @escaping @Sendable (ChildContext) async throws -> Void, _ context: ChildContext,
    on thread: ThreadExecutor?, whenEnded: @escaping @Sendable (Exit) -> Void
) -> Task<Void, Never> {
    Task(executorPreference: thread) {
        do {
            try await work(context)
            whenEnded(.finished)
        } catch {
            whenEnded(.failed("\(error)"))
        }
        thread?.retire()
    }
}
