import Testing

@testable import Simulator

/// A seed takes another course when the simulator changes. So each kind of `options.only` must occur, except those that
/// are there for `shaping` the site.
@discardableResult
func expectPass(_ seed: UInt64, _ options: RunOptions = RunOptions(), shaping: [FaultKind] = []) -> History {
    let history = History.run(seed: seed, options: options)
    let words = ["covey-sim replay \(seed)"] + options.arguments
    #expect(history.failures.isEmpty, "\(words.joined(separator: " "))")
    let missed = options.only?.kinds.filter { history.coverage[$0.rawValue] == 0 } ?? []
    #expect(missed == shaping, "seed \(seed) no longer reaches its case")
    return history
}

@Suite("Simulated sites")
struct SeedTests {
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

    @Test func `a deadband respects a peer's message in the first batch of a device`() {
        var options = RunOptions()
        options.gateways = 3
        options.seconds = 24
        options.only = FaultSet([
            .gracefulStop, .slowDisk, .datagramLoss, .datagramDuplication, .slowNetwork, .reload, .mixedVersions,
            .shortSession, .sharedBroker, .forgottenConnection,
        ])
        expectPass(25, options)
    }

    @Test func `a deadband stores the value after a peer's message that was read at once with its last one`() {
        var options = RunOptions()
        options.gateways = 5
        options.seconds = 6
        options.only = FaultSet([.datagramLoss, .datagramReorder, .slowNetwork, .sharedBroker, .routeChange])
        expectPass(1644, options, shaping: [.routeChange])
    }
}
