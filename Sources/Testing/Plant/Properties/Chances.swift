// Pure.

/// How often each check could have failed: a gateway that had done nothing, or the wrong thing, would have been caught.
package struct Chances: Sendable, CustomStringConvertible {
    private var all: [PlantCheck: Int] = [:]
    private var duringFaults: [PlantCheck: Int] = [:]

    package init() {}

    /// Adds those of another run.
    package mutating func add(_ other: Chances) {
        all.merge(other.all, uniquingKeysWith: +)
        duringFaults.merge(other.duringFaults, uniquingKeysWith: +)
    }

    mutating func count(_ check: PlantCheck, isDuringFault: Bool) {
        all[check, default: 0] += 1
        if isDuringFault { duringFaults[check, default: 0] += 1 }
    }

    package subscript(check: PlantCheck) -> Int { all[check, default: 0] }

    /// The checks of random scenarios that could never have failed, or only in a plant without faults.
    package var idleChecks: [PlantCheck] {
        PlantCheck.allCases.filter { $0 != .tooManyMessages && ($0.followsRepair ? all : duringFaults)[$0] == nil }
    }

    /// A line for each check.
    package var description: String {
        PlantCheck.allCases.map { check in
            let gap = String(repeating: " ", count: max(1, 38 - check.rawValue.count))
            return "  \(check.rawValue)\(gap)\(self[check]) (\(duringFaults[check, default: 0]) during faults)"
        }.joined(separator: "\n")
    }
}
