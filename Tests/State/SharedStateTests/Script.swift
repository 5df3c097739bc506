import SharedState

@testable import StateSimulator

/// A simulated cluster whose faults and requests a test chooses.
final class Script {
    let scheduler = Scheduler(seed: 1)
    let cluster: SimulatedCluster

    init(_ model: any ConsistencyModel, names: [String] = ["a", "b", "c"]) {
        cluster = SimulatedCluster(names: names, model: model, store: .disk, scheduler: scheduler)
        heal()
    }

    deinit { scheduler.finish() }

    subscript(name: String) -> SimulatedCluster.Node { cluster.nodes.first { $0.name == name }! }

    func heal() { FaultInjector(cluster, allowed: []).heal() }
    func stop(_ names: String...) { for name in names { cluster.cutPower(of: self[name]) } }

    func isolate(_ name: String) {
        for node in cluster.nodes { node.cutOff.insert(name) }
        self[name].cutOff = Set(cluster.nodes.map(\.name))
    }

    @discardableResult
    func ask(
        _ name: String, _ operation: StateRequest.Operation, _ key: BucketKey = "k",
        _ change: (inout StateRequest) -> Void = { _ in }
    ) -> StateResult {
        var (request, result) = (StateRequest(operation, key), StateResult?.none)
        change(&request)
        cluster.submit(request, to: self[name]) { result = $0 }
        while true {
            if let result { return result }
            scheduler.run(for: .milliseconds(1))
        }
    }
}

extension StateResult {
    var error: StateError? { if case .failure(let error) = self { error } else { nil } }
    var code: StateError.Code? { error?.code }
    var entry: StateEntry? { try? get().entry }
}
