import Glibc
import Testing

@testable import Simulator

@discardableResult
private func expectPass(_ seed: UInt64, _ options: RunOptions = RunOptions()) -> History {
    let history = History.run(seed: seed, options: options)
    let words = ["covey-sim replay \(seed)"] + options.arguments
    #expect(history.failures.isEmpty, "\(words.joined(separator: " "))")
    return history
}

@Suite("Simulated sites")
struct SeedTests {
    /// Number of seeds. To set it: `COVEY_SEEDS=5000`; `covey-sim run` is faster.
    private static let seeds = getenv("COVEY_SEEDS").flatMap { UInt64(String(cString: $0)) } ?? 60

    @Test("No history of a cluster breaks a property, and together they have every kind of fault")
    func clusters() {
        var tally = Tally()
        for seed in 1...Self.seeds {
            var options = RunOptions()
            options.gateways = [2, 3, 3, 4][Int(seed % 4)]
            tally.add(expectPass(seed, options))
        }
        // A card is rolled back only while that loses nothing, which is rare beside other faults.
        var rollback = RunOptions()
        rollback.gateways = 3
        rollback.seconds = 120
        rollback.only = FaultSet([.oldImage, .sharedBroker])
        tally.add(expectPass(1, rollback))
        #expect(FaultKind.allCases.filter { tally.coverage[$0.rawValue] == 0 } == [])
    }

    @Test(
        "Without faults, reloads and new devices cause no duplicate on a shared broker",
        arguments: [15, 73] as [UInt64])
    func sharedBroker(seed: UInt64) {
        var options = RunOptions()
        options.gateways = 3
        options.seconds = 60
        options.pace = 1000
        options.only = FaultSet([.sharedBroker, .routeChange, .announcement])
        expectPass(seed, options)
    }
}

@Suite("Seeds that once failed")
struct FailedSeedTests {
    @Test(
        "Seeds that once failed break no property, with all faults that they draw",
        arguments: [
            406_040_098, 406_040_176, 542_732_695, 542_732_776, 542_733_095, 542_733_153, 771_001_436, 771_002_068,
            771_002_533, 771_002_806, 771_002_986, 771_003_022, 771_004_532, 771_006_091, 771_006_387, 771_006_490,
            771_006_794, 771_007_726, 771_007_784, 771_008_055, 771_008_280, 771_008_769, 771_008_856, 771_009_267,
            883_000_004, 883_000_118, 883_000_186, 940_000_203, 941_000_197, 940_000_221, 940_000_309, 970_010_101,
            970_010_160, 984_000_114, 988_000_496, 989_001_236, 995_000_101, 995_001_078, 995_001_357, 1_054_392_474,
        ]
            as [UInt64])
    func onceFailedAsDrawn(seed: UInt64) { expectPass(seed) }

    /// These failed before the simulator had shared brokers.
    @Test(
        "Seeds that once failed break no property, without a shared broker",
        arguments: [
            524, 926, 996, 1810, 1883, 2030, 2052, 2889, 623_260_039, 623_260_388, 623_260_495, 623_261_915,
            623_262_299,
        ] as [UInt64])
    func onceFailed(seed: UInt64) {
        var options = RunOptions()
        options.without = .sharing
        expectPass(seed, options)
    }
}
