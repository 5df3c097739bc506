import APIDocuments
import Glibc
import TestKit
import Testing

@Suite("Rotation of the cluster key", .serialized)
struct RotationTests {
    private func mode(_ path: String) -> mode_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_mode & 0o777 : nil
    }

    private func waitForOneKey(_ members: [Member], besides old: String) async throws {
        for member in members {
            try await until("\(member.name) has one key, a new one") {
                let key = try await member.status().cluster?.key
                return key?.known == 1 && key?.change?.stage == .done && key?.id != old
            }
        }
        var ids: Set<String> = []
        for member in members { ids.insert(try await member.status().cluster?.key?.id ?? "") }
        #expect(ids.count == 1)
    }

    @Test(
        "A rotation under load costs no peer and no message, and afterwards the old key is refused"
    )
    func underLoad() async throws {
        let fleet = try await Fleet(4)
        try await fleet.openSink()
        let (cluster, stranger) = (Array(fleet.members.prefix(3)), fleet.members[3])
        for member in cluster { try await member.start() }
        try await fleet.waitUntilSettled(cluster)
        // While gateways meet, a message may overtake the news of its sender, and is ignored.
        var ignored: [String: [String: Int]] = [:]
        for member in cluster { ignored[member.name] = try #require(try await member.status().cluster).ignored }
        let old = try #require(try await cluster[0].status().cluster?.key?.id)
        let begun = ContinuousClock.now
        let loading = Task {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for member in cluster { group.addTask { try await member.publish(2400, rate: 100) } }
                try await group.waitForAll()
            }
        }
        try await until("there is load") { fleet.acknowledged > 60 }
        let rotation = try cluster[1].runCommand(["key", "rotate"])
        #expect(await rotation.waitForExit() == .exited(0), "\(rotation.log)")
        #expect(rotation.log.contains { $0.contains("All other keys are deleted") })
        try await waitForOneKey(cluster, besides: old)
        let seconds = Int(begun.duration(to: .now).components.seconds)
        #expect(fleet.acknowledged < 3 * 2400, "the load was over before the key was changed")
        for member in cluster {
            let status = try await member.status()
            // A member that was suspected for a moment would have been alive for a shorter time.
            #expect(status.alivePeers.count == 2 && status.alivePeers.allSatisfy { $0.since >= seconds - 1 })
            #expect(status.cluster?.link?.refused == [:], "\(member.name)")
            #expect(status.cluster?.ignored == ignored[member.name])
            #expect(mode(member.keyCopy) == 0o600)
        }
        try await loading.value
        try await fleet.waitForReadings(3 * 2400)
        #expect(fleet.compare() == (0, 0))

        // A restarted gateway uses the new key, though the key file has the old one. The old key alone is refused.
        await cluster[0].kill()
        try await cluster[0].start()
        try await stranger.start()
        try await fleet.waitUntilSettled(cluster)
        try await until("the stranger is refused") {
            let refused = try await cluster[1].status().cluster?.link?.refused ?? [:]
            return refused.contains { $0.key.contains("has not the key") && $0.value > 0 }
        }
        #expect(try await stranger.status().peers.isEmpty)
        #expect(try await cluster[1].status().peers.count == 2)
        await fleet.end()
    }

    @Test("A rotation can leave out an absent gateway, which gets the new key when it returns")
    func withoutOne() async throws {
        let fleet = try await Fleet(3)
        try await fleet.openSink()
        try await fleet.start()
        let (one, two, away) = (fleet.members[0], fleet.members[1], fleet.members[2])
        let old = try #require(try await one.status().cluster?.key?.id)
        let refusal = try one.runCommand(["key", "rotate", "--without", away.name])
        #expect(await refusal.waitForExit() == .exited(2), "\(refusal.log)")
        await away.kill()
        for member in [one, two] {
            try await until("\(member.name) knows that it is away") {
                try await member.status().peers.contains { $0.name == away.name && $0.state == .dead }
            }
        }

        let waiting = try one.runCommand(["key", "rotate"])
        try await within(hangLimit, "it says for whom it waits") {
            _ = await waiting.waitForLog(containing: "--without \(away.name)")
        }
        #expect(try await one.status().cluster?.key?.id == old)
        #expect(try await one.status().reasons.contains { $0.contains("new key waits for \(away.name)") })
        // Any gateway accepts this command.
        let going = try two.runCommand(["key", "rotate", "--without", away.name])
        for member in [one, two] {
            try await until("\(member.name) uses the new key, and accepts the old one") {
                let key = try await member.status().cluster?.key
                return key?.change?.stage == .using && key?.known == 2 && key?.id != old
            }
        }
        // A crash in between must not matter.
        await two.kill()
        try await two.start()

        try await away.start()
        try await waitForOneKey(fleet.members, besides: old)
        try await fleet.waitUntilSettled()
        #expect(await waiting.waitForExit() == .exited(0), "\(waiting.log)")
        _ = await going.waitForExit()
        let asked = try away.runCommand(["key", "rotate", "--status"])
        #expect(await asked.waitForExit() == .exited(0), "\(asked.log)")
        await fleet.end()
    }

    @Test("A rotation can be aborted as long as the old key is known")
    func abort() async throws {
        let fleet = try await Fleet(3)
        try await fleet.openSink()
        try await fleet.start()
        let (one, two, away) = (fleet.members[0], fleet.members[1], fleet.members[2])
        let old = try #require(try await one.status().cluster?.key?.id)
        #expect(await (try one.runCommand(["key", "rotate", "--abort"])).waitForExit() == .exited(2))
        await away.kill()
        let waiting = try one.runCommand(["key", "rotate"])
        for member in [one, two] {
            try await until("\(member.name) has the new key") { try await member.status().cluster?.key?.known == 2 }
        }
        let aborting = try two.runCommand(["key", "rotate", "--abort"])
        try await away.start()
        #expect(await aborting.waitForExit() == .exited(0), "\(aborting.log)")
        #expect(await waiting.waitForExit() == .exited(0), "\(waiting.log)")
        for member in fleet.members {
            try await until("\(member.name) has only the old key") {
                let key = try await member.status().cluster?.key
                return key?.known == 1 && key?.id == old && key?.change?.stage == .done
            }
        }
        try await fleet.waitUntilSettled()
        await fleet.end()
    }
}
