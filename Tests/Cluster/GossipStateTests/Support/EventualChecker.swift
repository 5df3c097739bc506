import Environment
import Model

@testable import GossipState

/// Changes and reads of clients, recorded by a simulation or test.
struct StateHistory: Sendable {
    struct Reading: Sendable {
        /// The member, for messages.
        let replica: String
        /// ``GossipState/context`` at that time.
        let context: UInt64
        let name: StateName
        let value: StateValue?

        init(replica: String, context: UInt64, name: StateName, value: StateValue?) {
            self.replica = replica
            self.context = context
            self.name = name
            self.value = value
        }
    }

    /// All changes of all members, in any order. Changes of sets have an element.
    var changes: [(name: StateName, element: [UInt8], change: StateChange)] = []
    var readings: [Reading] = []
    /// Reads at the end, after everything was delivered.
    var final: [Reading] = []

    init() {}
}

/// Checks histories of the eventual models: members with the same writes read the same, only written values are read,
/// and in the end all members agree.
struct EventualChecker {
    init() {}

    func faults(in history: StateHistory) -> [String] {
        let written = Set(history.changes.map { Written(name: $0.name, element: $0.element, change: $0.change) })
        let counted = Set(history.changes.map(\.name))
        return disagreements(history.readings) { $0.context } + disagreements(history.final) { _ in 0 }
            + (history.readings + history.final).compactMap { unexplained($0, written, counted) }
    }

    private struct Written: Hashable {
        let name: StateName
        let element: [UInt8]
        let change: StateChange
    }

    private func disagreements(
        _ readings: [StateHistory.Reading], by context: (StateHistory.Reading) -> UInt64
    ) -> [String] {
        struct Place: Hashable {
            let context: UInt64
            let name: StateName
        }
        var first: [Place: StateHistory.Reading] = [:]
        var faults: [String] = []
        for reading in readings {
            let place = Place(context: context(reading), name: reading.name)
            if let other = first[place] {
                guard other.value != reading.value else { continue }
                faults.append(
                    "\(other.replica) and \(reading.replica) know the same writes but read \(reading.name) as "
                        + "\(String(describing: other.value)) and \(String(describing: reading.value))")
            } else {
                first[place] = reading
            }
        }
        return faults
    }

    private func unexplained(
        _ reading: StateHistory.Reading, _ written: Set<Written>, _ counted: Set<StateName>
    ) -> String? {
        let name = reading.name
        let isExplained =
            switch reading.value {
            case nil: true
            case .bytes(let value): written.contains(Written(name: name, element: [], change: .put(value)))
            case .elements(let elements):
                elements.allSatisfy { written.contains(Written(name: name, element: $0, change: .insert)) }
            case .count: counted.contains(name)
            }
        return isExplained ? nil : "\(reading.replica) reads \(name), which nobody wrote"
    }
}
