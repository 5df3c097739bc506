import APIDocuments
import TestKit
import Testing

@Suite("Joining a cluster by address", .serialized)
struct JoinTests {
    @Test("`covey join` finds a cluster at once and after restarts, and names the fault of wrong addresses")
    func join() async throws {
        let fleet = try await Fleet(3, keyless: [2], isSeeded: false)
        try await fleet.openSink()
        try await Fleet.makeKey(at: fleet.members[2].keyFile)
        let (one, two, stranger) = (fleet.members[0], fleet.members[1], fleet.members[2])
        for member in fleet.members { try await member.start() }
        #expect(try await one.status().peers.isEmpty)

        let joining = try one.runCommand(["join", "127.0.0.1:\(two.port)"])
        #expect(await joining.waitForExit() == .exited(0), "\(joining.log)")
        #expect(joining.log == ["joined: \(two.name) at 127.0.0.1:\(two.port); 1 other gateway is alive"])
        // They have no seeds to find each other by.
        for member in [one, two] { await member.kill() }
        for member in [one, two] { try await member.start() }
        try await fleet.waitUntilSettled([one, two])

        let refused = try one.runCommand(["join", "127.0.0.1:\(stranger.port)", "--timeout", "4 s"])
        #expect(await refused.waitForExit() == .exited(1))
        #expect(refused.log.joined().contains("127.0.0.1:\(stranger.port): the peer has a different key"))
        let free = try MosquittoBroker.freePort()
        let nobody = try one.runCommand(["join", "127.0.0.1:\(free)", "no-such-host.invalid:1", "--timeout", "4 s"])
        #expect(await nobody.waitForExit() == .exited(1))
        #expect(nobody.log.joined().contains("127.0.0.1:\(free): nobody listens there"), "\(nobody.log)")
        #expect(nobody.log.joined().contains("no-such-host.invalid:1: "))
        let own = try one.runCommand(["join", "127.0.0.1:\(one.port)", "--timeout", "2 s"])
        #expect(await own.waitForExit() == .exited(1))
        #expect(own.log.joined().contains("that is this gateway itself"))
        let wrong = try one.runCommand(["join", "nowhere"])
        #expect(await wrong.waitForExit() == .exited(2))
        await fleet.end()
    }
}
