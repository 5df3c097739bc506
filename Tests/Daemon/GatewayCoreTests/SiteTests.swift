import Glibc
import Seeds
import Simulator
import Testing

@Suite("Random histories of one gateway")
struct SiteTests {
    /// `COVEY_SEEDS=5000 COVEY_BUILD=optimized swift test -c release` runs more seeds.
    private static let lastSeed = getenv("COVEY_SEEDS").flatMap { UInt64(String(cString: $0)) } ?? 40

    private func oneGateway(seconds: Int64? = nil, everyStep: Bool = false) -> RunOptions {
        var options = RunOptions()
        options.gateways = 1
        options.seconds = seconds
        options.checksEveryStep = everyStep
        return options
    }

    @Test(
        "No history violates a property, and all surviving readings reach the sinks",
        arguments: seeds(1...lastSeed))
    func history(seed: UInt64) {
        #expect(History.run(seed: seed, options: oneGateway(everyStep: seed.isMultiple(of: 4))).failures.isEmpty)
    }

    @Test("Long histories with full rings and many logs violate no property", arguments: [4, 93] as [UInt64])
    func longHistory(seed: UInt64) {
        #expect(History.run(seed: seed, options: oneGateway(seconds: 150)).failures.isEmpty)
    }
}
