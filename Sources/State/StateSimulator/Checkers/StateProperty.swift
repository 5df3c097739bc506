import SharedState

/// A guarantee that every history of a model must keep.
public struct StateProperty: Sendable {
    /// The name in reports.
    public let name: String
    /// Describes a violation; returns `nil` if the history has none.
    public let violation: @Sendable (StateHistory) -> String?
    /// `true` if it must hold even when a model has reported a loss.
    private(set) var holdsAfterLoss = false

    /// Makes a property.
    public init(_ name: String, violation: @escaping @Sendable (StateHistory) -> String?) {
        self.name = name
        self.violation = violation
    }

    /// In the end all replicas have the same entries.
    public static let convergence = StateProperty("convergence") { history in
        guard let first = history.final.first, let other = history.final.first(where: { $0 != first }) else {
            return nil
        }
        return "replicas end with \(first.filter { !other.contains($0) }) and \(other.filter { !first.contains($0) })"
    }

    /// Once the next holder of a lock has used the resource, the previous one does not.
    public static let fencing = StateProperty("fencing") { history in
        var replaced: Set<Int> = []
        for (before, holder) in zip(history.accesses, history.accesses.dropFirst()) where before != holder {
            if replaced.contains(holder) { return "holder \(holder) used the resource again after holder \(before)" }
            replaced.insert(before)
        }
        return nil
    }

    /// One revision of a key never stands for two values, not even after a reported loss.
    public static let uniqueRevisions: StateProperty = {
        var property = StateProperty("unique revisions") { history in
            for (_, operations) in history.byKey {
                var values: [String: StateValue] = [:]
                for operation in operations {
                    guard let entry = operation.response?.entry else { continue }
                    if let other = values.updateValue(entry.value, forKey: entry.revision), other != entry.value {
                        return "\(operation.summary) has revision \(entry.revision), as \(other) had"
                    }
                }
            }
            return nil
        }
        property.holdsAfterLoss = true
        return property
    }()

    /// A write has a higher revision than all that were returned for its key before it began.
    public static let growingRevisions = StateProperty("growing revisions") { history in
        for (_, operations) in history.byKey {
            var highest: UInt64 = 0
            var before = [UInt64](repeating: 0, count: operations.count)
            for (_, isEnd, index) in operations.events {
                guard let revision = operations[index].response?.entry.flatMap({ UInt64($0.revision) }) else {
                    continue
                }
                if isEnd { highest = max(highest, revision) } else { before[index] = highest }
                if operations[index].request.isWrite, revision <= before[index] {
                    return "\(operations[index].summary) has revision \(revision) after \(before[index])"
                }
            }
        }
        return nil
    }
}
