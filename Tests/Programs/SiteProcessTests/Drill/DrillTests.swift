import Foundation
import Plant
import TestKit
import Testing

/// `make drill` runs this suite, and sets its variables.
@Suite("The plant with real programs")
struct DrillTests {
    private static let environment = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }

    private static var scenarios: [String] {
        environment["COVEY_DRILLS"]?.split(separator: " ").map(String.init)
            ?? scripted.map(\.name) + ["random-2", "random-3"]
    }

    private static let scripted =
        PlantScenario.scripted + PlantScenario.examples + PlantScenario.withOwner + PlantScenario.singleEvents

    @Test(arguments: scenarios)
    func `the properties of the plant hold`(name: String) async throws {
        let program = Self.environment["COVEY_DRILL_PROGRAM"] ?? Site.program
        var earlier: String?
        if name == PlantScenario.wholeSite.name {
            earlier = Self.environment["COVEY_DRILL_EARLIER"]
            try #require(earlier != nil, "name a release: make drill DRILLS=whole-site EARLIER=covey_amd64.deb")
        }
        let drill = try await Drill(Self.scenario(named: name), program: program, earlier: earlier)
        let judge = try await drill.run()
        print("\(name): \(judge.violations.count) violations. Exempted: \(judge.exemptions)\n\(judge.allowances)")
        for violation in judge.violations { Issue.record("\(name): \(violation)") }
    }

    /// `random-3` has random faults on three boards, and `pump-house-3` has them for that example site.
    private static func scenario(named name: String) throws -> PlantScenario {
        let scripted = scripted + [.wholeSite]
        if let scripted = scripted.first(where: { $0.name == name }) { return scripted }
        let random = (["random"] + ExampleSite.allCases.map(\.rawValue)).flatMap { site in
            (1...3).map { "\(site)-\($0)" }
        }
        try #require(random.contains(name), "the drills are \(scripted.map(\.name) + random)")
        let boards = try #require(Int(name.suffix(1)))
        let seed = try #require(UInt64(environment["COVEY_DRILL_SEED"] ?? "1"))
        let minutes = try #require(Int(environment["COVEY_DRILL_MINUTES"] ?? "30"))
        let example = ExampleSite(rawValue: String(name.dropLast(2)))
        return .random(seed: seed, boards: boards, length: .seconds(minutes * 60), example: example)
    }
}
