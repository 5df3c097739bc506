import Testing

@testable import Simulator

// Seeds that once failed. Add none: a seed stops reaching its fault when the simulator changes, so a bug leaves a small
// scenario in the tests of its module.

@Suite struct ClusterSeedTests {
    @Test(
        arguments: [
            406_040_098, 406_040_176, 542_732_695, 542_732_776, 542_733_095, 542_733_153, 771_001_436, 771_002_068,
            771_002_533, 771_002_806, 771_002_986, 771_003_022, 771_004_532, 771_006_091, 771_006_387, 771_006_490,
            771_006_794, 771_007_726, 771_007_784, 771_008_055, 771_008_280, 771_008_769, 771_008_856, 771_009_267,
            883_000_004, 883_000_118, 883_000_186, 940_000_203, 941_000_197, 940_000_221, 940_000_309, 970_010_101,
            970_010_160, 984_000_114, 988_000_496, 989_001_236, 995_000_101, 995_001_078, 995_001_357, 1_054_392_474,
        ] as [UInt64])
    func `seeds that once failed break no property, with all faults that they draw`(seed: UInt64) {
        #expect(History.run(seed: seed, options: RunOptions()).failures.isEmpty, "covey-sim replay \(seed)")
    }
}

/// These failed before the simulator had shared brokers.
@Suite struct UnsharedBrokerSeedTests {
    @Test(
        arguments: [
            524, 926, 996, 1810, 1883, 2030, 2052, 2889, 623_260_039, 623_260_388, 623_260_495, 623_261_915,
            623_262_299,
        ] as [UInt64])
    func `seeds that once failed break no property, without a shared broker`(seed: UInt64) {
        var options = RunOptions()
        options.without = .sharing
        let command = "covey-sim replay \(seed) " + options.arguments.joined(separator: " ")
        #expect(History.run(seed: seed, options: options).failures.isEmpty, "\(command)")
    }
}
