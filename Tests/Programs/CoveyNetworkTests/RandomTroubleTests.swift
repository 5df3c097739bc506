import APIDocuments
import Environment
import Glibc
import TestKit
import Testing

@Suite("Random network faults", .serialized)
struct RandomTroubleTests {
    /// Minimum number of rounds. To set it: `COVEY_NETWORK_ROUNDS=20`.
    private static let rounds = number("COVEY_NETWORK_ROUNDS") ?? 2
    /// Minimum duration. To set it: `COVEY_NETWORK_MINUTES=10`.
    private static let minutes = number("COVEY_NETWORK_MINUTES") ?? 0
    /// Seed of the faults. To set it: `COVEY_NETWORK_SEED=7`.
    private static let seed = number("COVEY_NETWORK_SEED") ?? 1
    private static let gateways = 5
    /// Messages per second at each site.
    private static let rate = 30

    private static func number(_ name: String) -> Int? {
        getenv(name).flatMap { Int(String(cString: $0)) }
    }

    @Test("Random kills, partitions and losses under load lose no acknowledged reading")
    func randomTroubles() async throws {
        print("COVEY_NETWORK_SEED=\(Self.seed), \(Self.rounds) rounds, \(Self.minutes) minutes")
        let lab = try await LabNetwork(Self.gateways)
        let fleet = try await Fleet(Self.gateways, acks: 2, network: lab)
        try await fleet.openSink()
        try await fleet.start()
        var random = SeededRandom(seed: UInt64(Self.seed))
        let (start, load) = (ContinuousClock.now, fleet.load(rate: Double(Self.rate)))
        var (round, kills, bound) = (0, 0, 0)
        while round < Self.rounds || ContinuousClock.now - start < .seconds(60 * Self.minutes) {
            round += 1
            // Two faults at once cover combinations that nobody has thought of.
            let troubles = (0..<Int.random(in: 1...2, using: &random)).map { _ in
                Trouble(among: Self.gateways, using: &random)
            }
            let (wait, calm) = (Int.random(in: 3...18, using: &random), Int.random(in: 0...12, using: &random))
            let before = fleet.receiver.snapshot()
            for trouble in troubles { try await trouble.inject(to: fleet, lab) }
            let victims = Set(troubles.flatMap(\.victims)).sorted()
            kills += victims.count
            bound += max(troubles.count, victims.count) * (try await repeatable(fleet))
            try await Task.sleep(for: .seconds(wait))
            try await lab.heal()
            for victim in victims { try await fleet.members[victim].start() }
            bound += victims.count * (try await repeatable(fleet))
            try await Task.sleep(for: .seconds(calm))
            let after = fleet.receiver.snapshot()
            print(
                "\(ContinuousClock.now - start) round \(round): \(troubles) for \(wait) s, calm for \(calm) s:",
                "\(after.readings - before.readings) readings, \(after.duplicates - before.duplicates) came again,",
                "\(fleet.acknowledged - after.readings) on the way")
        }
        load.cancel()
        try await load.value
        let last = ContinuousClock.now
        let snapshot = try await fleet.waitUntilAllUploaded()
        #expect(snapshot.duplicates <= bound)
        try await fleet.waitUntilAllHold(fleet.acknowledged)
        print(
            "\(round) rounds in \(last - start), \(kills) kills: \(fleet.acknowledged) acknowledged, all at the sink after",
            "\(ContinuousClock.now - last), \(snapshot.duplicates) came again (bound \(bound))")
        await fleet.end()
    }

    /// Most readings that one more gateway may upload again: the largest number that any gateway counts as pending, and
    /// the load of the two seconds between two reports of an uploader.
    private func repeatable(_ fleet: Fleet) async throws -> Int {
        var most = 0
        for member in fleet.members where member.process?.isRunning == true {
            most = max(most, try await member.status().pendingUploads)
        }
        return most + 2 * Self.rate * Self.gateways
    }
}
