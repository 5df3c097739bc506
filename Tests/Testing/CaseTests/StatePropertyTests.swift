import PlantSimulator
import Seeds
import Testing

@Suite struct StatePropertyTests {
    @Test(arguments: StateProperty.allCases) func `random histories keep it`(property: StateProperty) throws {
        let found = seeds(1...40).lazy.map { ($0, property.violations(seed: $0)) }.first { $1 != [] }
        if try Cases.failing()[property.rawValue] != nil {
            #expect(found != nil, "\(property.rawValue) holds: remove it from failing.txt")
        } else if let (seed, violations) = found {
            Issue.record("covey-sim series \(property.rawValue) --seeds \(seed)..\(seed) --trace: \(violations)")
        }
    }
}
