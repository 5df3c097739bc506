import Model
package import SharedState

/// The replicas of one bucket with their stores, clocks and network.
package final class SimulatedCluster {
    package final class Node {
        package let name: String
        /// Counts starts and power cuts. Events of an earlier run are dropped.
        package fileprivate(set) var run = 0
        var replica: Replica?
        var records: [BucketKey: [UInt8]] = [:]
        var lostStores = 0
        var wallOffset: Int64 = 1_800_000_000_000
        var pausedUntil = Duration.zero
        /// The names of the nodes that do not get this one's messages.
        var cutOff: Set<String> = []
        /// The entries as a watcher has them.
        fileprivate(set) var watched: [BucketKey: StateEntry] = [:]
        fileprivate var startedAt = Duration.zero
        fileprivate var unsynced: [StoreWrite] = []
        fileprivate var tickAt: Duration?
        fileprivate var callers: [RequestID: (StateResult) -> Void] = [:]

        init(_ name: String) { self.name = name }

        package var isUp: Bool { replica != nil }
        /// See ``StateHistory/Operation/replica``.
        var label: String { "\(name)#\(lostStores)" }

        fileprivate func sync() {
            for write in unsynced { records[write.key] = write.record }
            unsynced = []
        }
    }

    package let scheduler: Scheduler
    package let nodes: [Node]
    let store: Simulation.Store
    /// Percent of the messages that are lost, and as many that are late or repeated.
    var unreliability = 0
    /// While it is set, new requests wait before they reach a replica.
    var holdsRequests = false
    private(set) var reportedLosses: [String] = []
    /// Records and messages that a model could not read, although it wrote them.
    private(set) var unreadable: [String] = []
    var bug: PlantedStateBug?
    var trace: ((String) -> Void)?
    package var onStart: (Node) -> Void = { _ in }

    private let model: any ConsistencyModel
    private let latency: Duration
    private let syncTime: Duration
    private var nextRequest: RequestID = 0

    package init(names: [String], model: any ConsistencyModel, store: Simulation.Store, scheduler: Scheduler) {
        self.scheduler = scheduler
        self.model = model
        self.store = store
        nodes = names.map(Node.init)
        latency = .milliseconds(scheduler.pick([2, 10, 50]))
        syncTime = store == .disk ? .milliseconds(scheduler.pick([2, 10, 50])) : .microseconds(10)
    }

    func log(_ text: @autoclosure () -> String) { trace?("\(scheduler.now.inSeconds) \(text())") }

    var hasOpenRequests: Bool { nodes.contains { !$0.callers.isEmpty } }

    /// The monotonic clock of a node, which begins anew with each start.
    package func uptime(of node: Node) -> Duration { scheduler.now - node.startedAt }

    // MARK: Processes

    package func start(_ node: Node) {
        guard !node.isUp else { return }
        log("\(node.label) starts")
        do {
            let records = bug?.recordsAtStart(node.records) ?? node.records
            node.replica = try Replica(name: node.name, model: model, records: records, seed: scheduler.random())
        } catch {
            return unreadable.append("\(node.name) cannot start: \(error)")
        }
        (node.run, node.startedAt, node.tickAt) = (node.run + 1, scheduler.now, nil)
        node.watched = Dictionary((node.replica?.model.entries ?? []).map { ($0.key, $0) }) { $1 }
        let others = nodes.map(\.name).filter { $0 != node.name }
        step(node, .peers(alive: others, known: others))
        onStart(node)
    }

    /// A commit that is under way reaches the store or not.
    func cutPower(of node: Node) {
        log("\(node.label) loses its power")
        if scheduler.chance(percent: 50) { node.sync() }
        let callers = node.callers.sortedByKey
        node.run = node.run + 1
        node.replica = nil
        node.unsynced = []
        node.callers = [:]
        node.pausedUntil = .zero
        for (_, caller) in callers { caller(.failure(StateError(.unknown, "the connection was lost"))) }
    }

    /// Runs `action` in the node's present run, after the delay and any pause.
    package func on(_ node: Node, after delay: Duration = .zero, _ action: @escaping () -> Void) {
        scheduler.after(delay) { [self, run = node.run] in
            guard node.isUp, node.run == run else { return }
            if node.pausedUntil > scheduler.now {
                on(node, after: node.pausedUntil - scheduler.now, action)
            } else {
                action()
            }
        }
    }

    package func submit(_ request: StateRequest, to node: Node, then answer: @escaping (StateResult) -> Void) {
        if holdsRequests { return scheduler.after(.milliseconds(100)) { self.submit(request, to: node, then: answer) } }
        guard node.isUp else {
            return scheduler.after(.zero) { answer(.failure(StateError(.unavailable, "not running"))) }
        }
        nextRequest += 1
        node.callers[nextRequest] = answer
        on(node) { [self, id = nextRequest] in step(node, .request(id, request)) }
    }

    /// Runs `deliver` each time the message arrives, possibly in a later run of the receiver.
    package func transmit(from sender: Node, to name: String, _ deliver: @escaping (Node) -> Void) {
        guard let receiver = nodes.first(where: { $0.name == name }), !sender.cutOff.contains(name),
            !scheduler.chance(percent: unreliability)
        else { return }
        for _ in 0..<(scheduler.chance(percent: unreliability) ? 2 : 1) {
            let limit = scheduler.chance(percent: unreliability) ? .seconds(2) : latency
            scheduler.after(scheduler.time(upTo: limit)) { self.on(receiver) { deliver(receiver) } }
        }
    }

    private func step(_ node: Node, _ event: Replica.Event) {
        let wallTime = node.wallOffset + scheduler.now.nanoseconds / 1_000_000
        for directive in node.replica?.step(event, now: uptime(of: node), wallTime: wallTime) ?? [] {
            switch directive {
            case .send(let sent, let peer):
                let message = bug?.inTransit(sent) ?? sent
                transmit(from: node, to: peer) { self.step($0, .message(message, from: node.name)) }
            case .respond(let id, let result): node.callers.removeValue(forKey: id)?(result)
            case .commit(let writes):
                if store == .disk { node.unsynced = writes }
                on(node, after: scheduler.time(upTo: syncTime)) {
                    node.sync()
                    self.step(node, .committed)
                }
            case .changed(let key, let entry): node.watched[key] = entry
            case .loss(let reason):
                log("\(node.label) reports: \(reason)")
                reportedLosses.append(reason)
            }
        }
        guard let due = node.replica?.nextTick, node.tickAt.map({ due < $0 }) ?? true else { return }
        node.tickAt = due
        on(node, after: due - uptime(of: node)) {
            guard node.tickAt == due else { return }
            node.tickAt = nil
            self.step(node, .tick)
        }
    }
}
