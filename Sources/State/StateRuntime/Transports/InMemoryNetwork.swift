import SharedState
import Synchronization

/// Connects replicas within one process, for tests. It can cut and restore their connections.
///
/// It runs in real time. For simulated time and random faults, use the product `StateSimulator`.
public final class InMemoryNetwork: Sendable {
    private struct Transport: StateTransport {
        let network: InMemoryNetwork
        let replica: String

        func run(_ endpoint: StateEndpoint) async throws {
            try network.change { state in
                guard state.endpoints[endpoint.bucket]?[replica] == nil else {
                    throw StateError(
                        .invalid, "a replica \(replica) of \(endpoint.bucket) runs in this network already")
                }
                state.endpoints[endpoint.bucket, default: [:]][replica] = endpoint
            }
            defer { network.change { $0.endpoints[endpoint.bucket]?[replica] = nil } }
            for await (message, peer) in endpoint.outgoing {
                let receiver = network.state.withLock { state in
                    state.connects(replica, peer) ? state.endpoints[endpoint.bucket]?[peer] : nil
                }
                guard let receiver, receiver.accepts(model: endpoint.model, of: replica) else { continue }
                receiver.receive(message, from: replica)
            }
        }
    }

    private struct State {
        var names: Set<String> = []
        /// By the names of bucket and replica.
        var endpoints: [String: [String: StateEndpoint]] = [:]
        var isolatedGroups: [Set<String>] = []

        func connects(_ one: String, _ other: String) -> Bool {
            isolatedGroups.allSatisfy { $0.contains(one) == $0.contains(other) }
        }
    }

    private let state = Mutex(State())

    /// Makes a network without replicas.
    public init() {}

    /// The transport of the replica with this name. Several buckets may share it.
    public func transport(for replica: String) -> some StateTransport {
        change { $0.names.insert(replica) }
        return Transport(network: self, replica: replica)
    }

    /// Drops all messages between these replicas and the others, until ``heal()``. They still reach each other.
    public func isolate(_ replicas: String...) { change { $0.isolatedGroups.append(Set(replicas)) } }

    /// Ends all isolations.
    public func heal() { change { $0.isolatedGroups = [] } }

    /// Tells all buckets their peers afterwards. That happens under the lock, so that they get the changes in order.
    private func change(_ body: (inout State) throws -> Void) rethrows {
        try state.withLock { state in
            try body(&state)
            for replicas in state.endpoints.values {
                for (name, endpoint) in replicas {
                    for peer in state.names where peer != name {
                        let absence = replicas[peer] == nil ? "it does not run this bucket" : nil
                        endpoint.setProblem(state.connects(name, peer) ? absence : "it is cut off", with: peer)
                    }
                    endpoint.setPeers(
                        alive: replicas.keys.filter { $0 != name && state.connects(name, $0) },
                        known: state.names.filter { $0 != name })
                }
            }
        }
    }
}
