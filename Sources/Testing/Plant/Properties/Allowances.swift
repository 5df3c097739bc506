// Pure.

/// What the checks have granted to gateways. The checks record it themselves, so that none is missing from a report.
package struct Allowances: Sendable, CustomStringConvertible {
    /// The times of a check that limits how long a wrong state may last.
    private struct Times: Sendable {
        var shortest: Duration
        var longest: Duration
        /// The time in which the check has applied, summed over its subjects.
        var applied: Duration
        var total: Duration

        mutating func add(_ other: Times) {
            shortest = min(shortest, other.shortest)
            longest = max(longest, other.longest)
            applied += other.applied
            total += other.total
        }
    }

    private var times: [PlantCheck: Times] = [:]
    /// The number of events that each check has left out, by their reasons.
    private var excuses: [PlantCheck: [String: Int]] = [:]
    private var faults: Int = 0
    private var messages: Int = 0

    package init() {}

    /// Adds the allowances of another run.
    package mutating func add(_ other: Allowances) {
        for check in PlantCheck.allCases {
            if let added = other.times[check] { add(added, to: check) }
        }
        excuses.merge(other.excuses) { $0.merging($1, uniquingKeysWith: +) }
        faults += other.faults
        messages += other.messages
    }

    mutating func grant(_ allowance: Duration, to check: PlantCheck, applies: Bool, for elapsed: Duration) {
        add(
            Times(shortest: allowance, longest: allowance, applied: applies ? elapsed : .zero, total: elapsed),
            to: check)
    }

    private mutating func add(_ added: Times, to check: PlantCheck) {
        if times[check]?.add(added) == nil { times[check] = added }
    }

    mutating func excuse(_ check: PlantCheck, _ reason: String) {
        excuses[check, default: [:]][reason, default: 0] += 1
    }

    mutating func countFault() { faults += 1 }

    mutating func countMessage() { messages += 1 }

    /// A line for each allowance, and the number of messages.
    package var description: String {
        var lines: [String] = []
        for check in PlantCheck.allCases {
            if let times = times[check], times.total > .zero {
                let seconds = Set([times.shortest, times.longest].map(\.components.seconds)).sorted()
                let share = (times.applied / times.total * 1000).rounded() / 10
                let range = seconds.map(String.init).joined(separator: " to ")
                lines.append("  \(check.rawValue): \(range) s; it applies for \(share) % of the time")
            }
            for (reason, count) in excuses[check, default: [:]].sorted(by: <) {
                lines.append("  \(check.rawValue): excused \(count) times, as \(reason)")
            }
        }
        return (lines + ["\(faults) faults have caused \(messages) messages, besides alarms."]).joined(separator: "\n")
    }
}
