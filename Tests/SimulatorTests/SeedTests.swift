import Glibc
import Simulator
import Testing

@Suite("Simulated sites")
struct SeedTests {
    /// Number of seeds. To set it: `COVEY_SEEDS=5000`; `covey-sim run` is faster.
    private static let seeds = getenv("COVEY_SEEDS").flatMap { UInt64(String(cString: $0)) } ?? 60

    @Test("No history breaks a property, and each comes to rest after its fault phase")
    func histories() {
        for seed in 1...Self.seeds {
            var options = RunOptions()
            options.seconds = 8
            // Most sites are small here, as a debug build is slow.
            options.gateways = seed.isMultiple(of: 30) ? 3 : seed.isMultiple(of: 20) ? 2 : 1
            let history = History.run(seed: seed, options: options)
            let words = ["covey-sim replay \(seed)"] + options.arguments
            #expect(history.failures.isEmpty, "\(words.joined(separator: " "))")
        }
    }

    @Test("Sources that wait for two disks are answered although a holder is a clone of their gateway")
    func clonedHolder() { #expect(History.run(seed: 1810, options: RunOptions()).failures.isEmpty) }

    @Test(
        "Seeds that once failed break no property",
        arguments: [926, 623_260_039, 623_260_388, 623_260_495, 623_261_915, 623_262_299] as [UInt64])
    func onceFailed(seed: UInt64) {
        #expect(History.run(seed: seed, options: RunOptions()).failures.isEmpty, "covey-sim replay \(seed)")
    }

    /// These fail if the simulator's own checks are wrong: if they miscount copies or count them as durable too early,
    /// expect more copies than a cluster can know to need, or if the broker does not deliver its last message again.
    @Test(
        "The checks accept histories that are hard to judge",
        arguments: [524, 996, 1883, 2030, 2052, 2889] as [UInt64])
    func misjudged(seed: UInt64) {
        #expect(History.run(seed: seed, options: RunOptions()).failures.isEmpty, "covey-sim replay \(seed)")
    }
}
