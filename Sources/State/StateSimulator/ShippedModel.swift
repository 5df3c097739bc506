package import SharedState

/// The models of `SharedState`, each with its workload and its properties.
package enum ShippedModel: String, CaseIterable, Sendable {
    case eventual, causal, linearizable

    package var model: any ConsistencyModel {
        switch self {
        case .eventual: return .eventual
        case .causal: return .causal
        case .linearizable:
            var model = Linearizable(voters: Array(Simulation.names.prefix(3)))
            // Low, so that epochs change in most histories.
            model.tombstoneLimit = 2
            return model
        }
    }

    package var features: Set<Workload.Feature> {
        self == .linearizable ? [.compareAndSet, .locks, .voterChanges] : [.countersAndSets]
    }

    package var properties: [StateProperty] {
        switch self {
        case .eventual: [.merging]
        case .causal: [.causality, .merging]
        case .linearizable: [.linearizability, .growingRevisions, .uniqueRevisions, .fencing]
        }
    }

    package func simulation(store: Simulation.Store) -> Simulation {
        Simulation(model: model, store: store, features: features, properties: properties)
    }
}
