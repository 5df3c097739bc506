import Model
import SharedState

/// Known mistakes that the checkers must detect. They are planted between a model and its store, network or clients,
/// so that the shipped code contains no switches.
package enum PlantedStateBug: String, CaseIterable, Sendable {
    case promiseNotSynced
    case readFromOneReplica
    case voterWithLostDiskKeepsVoting
    case dependencyIgnored
    case sessionTokenIgnored
    case lastWriteByWallClock
    case fencingTokenNotChecked
    case tombstoneCollectedEarly

    /// The model with the bug, the faults that show it, and the property that must detect it.
    private var setting: (model: ShippedModel, faults: Set<StateFault>, property: StateProperty) {
        switch self {
        case .promiseNotSynced, .tombstoneCollectedEarly:
            (.linearizable, [.powerCut, .unreliableNetwork, .oneWayPartition], .linearizability)
        case .readFromOneReplica: (.linearizable, [.partition], .linearizability)
        case .voterWithLostDiskKeepsVoting: (.linearizable, [.lostDisk, .partition], .linearizability)
        case .dependencyIgnored, .sessionTokenIgnored: (.causal, [.oneWayPartition, .unreliableNetwork], .causality)
        case .lastWriteByWallClock: (.eventual, [.clockSkew], .merging)
        case .fencingTokenNotChecked: (.linearizable, [], .fencing)
        }
    }

    /// The first of the seeds with which the bug's property detects it.
    package func detect(seeds: ClosedRange<UInt64>) -> Simulation.Violation? {
        let (shipped, faults, property) = setting
        var simulation = Simulation(
            model: Tampered(model: shipped.model, bug: self), store: .disk, features: shipped.features,
            properties: [property])
        (simulation.bug, simulation.faults) = (self, faults)
        for seed in seeds {
            if let violation = simulation.run(seed: seed).violation, violation.property == property.name {
                return violation
            }
        }
        return nil
    }

    func recordsAtStart(_ records: [BucketKey: [UInt8]]) -> [BucketKey: [UInt8]] {
        switch self {
        case .promiseNotSynced: records.filter { $0.key != "ceiling" }
        case .tombstoneCollectedEarly:
            Self.changingSlots(records) { if $0.register.value == nil { $0.accepted = .lowest } }
        default: records
        }
    }

    func recordsAfterLoss(_ records: [BucketKey: [UInt8]]) -> [BucketKey: [UInt8]] {
        guard self == .voterWithLostDiskKeepsVoting else { return [:] }
        return Self.changingSlots(records) { ($0.promised, $0.accepted, $0.register.value) = (.lowest, .lowest, nil) }
    }

    func inTransit(_ message: [UInt8]) -> [UInt8] {
        guard self == .dependencyIgnored, case .update(var update) = try? ConvergentMessage(encoded: message) else {
            return message
        }
        update.dependencies = []
        return ConvergentMessage.update(update).encoded
    }

    private static func changingSlots(_ records: [BucketKey: [UInt8]], _ change: (inout Slot) -> Void) -> [BucketKey:
        [UInt8]]
    {
        var changed = records
        for (key, bytes) in records.sortedByKey where key.hasPrefix("k/") {
            guard var record = try? AcceptorRecord<Slot>(encoded: bytes) else { continue }
            change(&record.content)
            changed[key] = record.encoded
        }
        return changed
    }
}

/// A model whose requests pass a bug first.
private struct Tampered: ConsistencyModel {
    var model: any ConsistencyModel
    let bug: PlantedStateBug
    var writtenAt: [BucketKey: Int64] = [:]

    var name: String { model.name }
    var entries: [StateEntry] { model.entries }

    mutating func handle(_ request: StateRequest, id: RequestID, in context: inout ReplicaContext) {
        var request = request
        switch (bug, request.operation) {
        case (.readFromOneReplica, .get): request.operation = .list
        case (.sessionTokenIgnored, _): request.session = nil
        case (.lastWriteByWallClock, .put):
            if context.wallTime < writtenAt[request.key] ?? 0 {
                request.operation = .get
            } else {
                writtenAt[request.key] = context.wallTime
            }
        default: break
        }
        model.handle(request, id: id, in: &context)
    }

    mutating func start(from records: [BucketKey: [UInt8]], in context: inout ReplicaContext) throws {
        try model.start(from: records, in: &context)
    }
    mutating func receive(_ message: [UInt8], from peer: String, in context: inout ReplicaContext) throws {
        try model.receive(message, from: peer, in: &context)
    }
    mutating func tick(in context: inout ReplicaContext) { model.tick(in: &context) }
    mutating func expire(_ id: RequestID, in context: inout ReplicaContext) -> StateError {
        model.expire(id, in: &context)
    }
    func status(in context: ReplicaContext) -> ModelStatus { model.status(in: context) }
}
