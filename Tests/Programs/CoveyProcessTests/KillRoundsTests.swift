import APIDocuments
import Environment
import Glibc
import Model
import TestKit
import Testing

extension SurvivorTests {
    /// Rounds with `kill -9`. To set it: `COVEY_KILL_ROUNDS=20`.
    private static let rounds = getenv("COVEY_KILL_ROUNDS").flatMap { Int(String(cString: $0)) } ?? 3
    /// Number of gateways, 3 to 5. To set it: `COVEY_GATEWAYS=5`.
    private static let gateways = getenv("COVEY_GATEWAYS").flatMap { Int(String(cString: $0)) } ?? 3

    @Test("Gateways that are killed at random under load lose no acknowledged reading")
    func randomKills() async throws {
        let fleet = try await Fleet(Self.gateways, acks: 2)
        try await fleet.openSink()
        try await fleet.start()
        var random = SeededRandom(seed: 5)
        var kills = 0
        for _ in 0..<Self.rounds {
            let loading = Task {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for member in fleet.members { group.addTask { try await member.publish(300, rate: 150) } }
                    try await group.waitForAll()
                }
            }
            // The progress of the load sets the times of the kills.
            let victims = fleet.members.shuffled(using: &random).prefix(
                Int.random(in: 1..<Self.gateways, using: &random))
            for victim in victims {
                let moment = fleet.acknowledged + Int.random(in: 20..<150, using: &random)
                try await until("the moment has come") { fleet.acknowledged >= moment }
                await victim.kill()
                kills += 1
            }
            try await loading.value
            for victim in victims { try await victim.start() }
        }
        #expect(fleet.acknowledged == Self.rounds * Self.gateways * 300)
        let expected = fleet.acknowledged
        try await fleet.waitForReadings(expected)
        for member in fleet.members {
            try await until("\(member.name) has nothing to send") { try await member.status().pendingUploads == 0 }
        }
        let (missing, doubled) = fleet.compare()
        #expect(missing == 0)
        // Messages that are redelivered after a crash are recognized.
        #expect(doubled == 0)
        let snapshot = fleet.receiver.snapshot()
        #expect(snapshot.readings == expected)
        // Each death may repeat the chunks in flight, and those for which the new uploader had no receipt yet.
        #expect(snapshot.duplicates <= kills * 2 * Limits.chunksInFlight * Limits.chunkReadings)
        #expect(snapshot.faults.isEmpty)
        for member in fleet.members {
            let status = try await member.status()
            #expect(status.ledger.balances)
            #expect(status.ledger.isBalanced)
            // The death of a peer breaks streams.
            let refused = status.cluster?.link?.refused.filter { $0.key != "streams that broke" }
            #expect(refused == [:], "\(member.name)")
        }
        try await fleet.waitUntilSettled()
        print("\(kills) kills: \(expected) acknowledged, \(missing) missing, \(snapshot.duplicates) came again")
        await fleet.end()
    }

    @Test("Acknowledged readings survive the loss of their gateway's disk, even under load")
    func diskGoesUnderLoad() async throws {
        let fleet = try await Fleet(3, acks: 3)
        try await fleet.start()
        let victim = fleet.members[0]
        // For some seconds after it has met others, a gateway accepts no readings.
        try await victim.publish(1)
        try await until("it accepts readings") { try await victim.status().ledger.stored == 1 }
        let loading = Task { try await victim.publish(899, rate: 300) }
        try await until("there is load") { try await victim.status().ledger.stored >= 300 }
        await victim.kill()
        victim.removeDisk()
        // The broker still has all messages that this gateway did not acknowledge. The others have the rest on disk.
        try await victim.start()
        try await loading.value
        // On a slow machine, all of the load may have come before the kill.
        try await victim.publish(100)
        try await fleet.openSink()
        try await fleet.waitForReadings(1000)
        try await until("the receiver has every number") { fleet.compare().missing == 0 }
        let snapshot = fleet.receiver.snapshot()
        #expect(snapshot.faults.isEmpty)
        // The lost disk had the marks of stored messages, so those under way may be stored again.
        #expect(fleet.compare().doubled <= 2000)
        #expect(Set(fleet.receiver.readings().map(\.node)).count == 2)
        await fleet.end()
    }
}
