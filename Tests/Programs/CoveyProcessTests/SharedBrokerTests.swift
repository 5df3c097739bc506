import APIDocuments
import Glibc
import TestKit
import Testing

@Suite("Several gateways on one broker", .serialized)
struct SharedBrokerTests {
    /// Messages per second of the load.
    private static let rate = 200.0
    /// Most duplicates after one death: the messages that the dead gateway stored since its last report (every 250 ms),
    /// those of one commit, and those under way. The limit is generous, as the machine may be busy.
    private static let doublesPerDeath = Int(rate * 1.5)
    /// Most messages that are only on the disk of a gateway when it dies: those of 2 s, with `acks = 1`.
    private static let uncopiedPerDeath = Int(rate * 2)

    @Test("A clone of a card leaves the session of the original alone, and shows its new node id")
    func clonedCard() async throws {
        let site = try await SharedSite(2)
        try await site.start()
        let (original, clone) = (site.members[0], site.members[1])
        _ = await clone.process?.terminate()
        original.process?.send(SIGSTOP)
        let copy = try ChildProcess(
            "/bin/sh",
            ["-c", "cd '\(site.directory)' && rm -r \(clone.name) && cp -a \(original.name) \(clone.name)"])
        #expect(await copy.waitForExit() == .exited(0))
        original.process?.send(SIGCONT)

        try await clone.start()
        let process = try #require(clone.process)
        #expect(await process.waitForLog(containing: "former client id"))
        #expect(process.log.first { $0.contains("former client id") }?.contains("another gateway uses it") == true)
        var nodes: Set<String> = []
        for member in site.members {
            nodes.insert(try await member.status().node)
        }
        #expect(nodes.count == 2)
        await site.end()
    }

    @Test(
        "Each message is stored once while all gateways live; kills lose none, and returns duplicate none",
        arguments: [1, 2])
    func killsAndReturns(acks: Int) async throws {
        let site = try await SharedSite(3, acks: acks)
        try await site.start()

        try await site.publish(1200, rate: Self.rate)
        try await site.waitForNumbers(1200)
        #expect(site.compare() == (1200, 0, 0))
        #expect(site.shares().count == 3)

        // Two gateways are killed under load, one after the other.
        let loading = Task { try await site.publish(6000, rate: Self.rate) }
        try await until("there is load") { site.publisher.acknowledged >= 2000 }
        await site.members[0].kill()
        var deaths = [site.publisher.acknowledged]
        try await until("there is more") { site.publisher.acknowledged >= 4600 }
        await site.members[1].kill()
        deaths.append(site.publisher.acknowledged)
        try await loading.value
        func isNearDeath(_ number: Int, before count: Int) -> Bool {
            deaths.contains { (($0 - count)...($0 + 20)).contains(number) }
        }
        try await until("the survivor has uploaded all that must have a copy") {
            site.missingNumbers().allSatisfy { acks == 1 && isNearDeath($0, before: Self.uncopiedPerDeath) }
        }

        // They return with the rest, and get the messages that they missed from the broker.
        try await site.members[0].start()
        try await site.members[1].start()
        try await site.waitUntilShared(by: site.members)
        try await site.publish(1200, rate: Self.rate)
        try await site.waitForNumbers(8400)
        for member in site.members {
            try await until("\(member.name) has nothing to send") { try await member.status().pendingUploads == 0 }
        }
        #expect(site.compare().missing == 0)
        // Only messages from just before a death may be there twice: the dead gateway had stored and not reported them.
        let doubled = site.doubledNumbers()
        #expect(doubled.count <= 2 * Self.doublesPerDeath)
        let unexpected = doubled.filter { !isNearDeath($0, before: Self.doublesPerDeath) }
        #expect(unexpected == [])
        for member in site.members {
            let status = try await member.status()
            #expect(status.ledger.balances)
            #expect(status.ledger.isBalanced)
            #expect(try await member.sharing()?.dropped == 0)
        }
        print("8400 published: 0 missing, \(doubled.count) doubled by 2 deaths, \(unexpected.count) by 2 returns")
        await site.end()
    }

    @Test("QoS 0 is stored once, although the gateways name the broker differently and change their rules one by one")
    func namesAndReloads() async throws {
        // The resolver reads this number as 127.0.0.1, and Covey takes it for a name.
        let site = try await SharedSite(3) { "\($0 == 0 ? "127.0.0.1" : "2130706433"):\($1)" }
        try await site.start()
        for (round, member) in site.members.enumerated() {
            let loading = Task { try await site.publish(400, rate: Self.rate, qos: 0) }
            try await member.reload {
                $0.replacing(#"decoder = "number""#, with: #"decoder = "number"\#nrules.value = { min = -1 }"#)
            }
            try await loading.value
            // At the publisher's next connection, a busy broker would discard what it has not read of this one.
            try await site.waitForNumbers(400 * (round + 1))
        }
        for member in site.members {
            try await until("\(member.name) has all reports") { try await member.sharing()?.waiting == 0 }
            try await until("\(member.name) has nothing to send") { try await member.status().pendingUploads == 0 }
            #expect(try await member.sharing().map { [$0.rescued, $0.takenOver] } == [0, 0])
        }
        #expect(site.doubledNumbers() == [])
        await site.end()
    }

    @Test("Gateways that cannot recognize their broker behind a proxy say so")
    func proxy() async throws {
        var relay: Relay?
        let site = try await SharedSite(2) { gateway, port in
            if gateway == 1 { relay = Relay(to: port) }
            return "127.0.0.1:\(relay?.port ?? port)"
        }
        for member in site.members { try await member.start() }
        for member in site.members {
            try await until("\(member.name) reads") { try await member.sharing()?.state == "alone" }
        }
        try await site.publish(20, rate: Self.rate)
        try await until("the duplicates are a reason") {
            try await site.members[0].status().reasons.contains {
                $0.contains("each message is stored twice, as gateway covey-s1") && $0.contains("the same url")
            }
        }
        await site.end()
        withExtendedLifetime(relay) {}
    }

    @Test("Deaths within seconds of each other cause no more duplicates than each one alone")
    func rapidDeaths() async throws {
        let site = try await SharedSite(3)
        try await site.start()
        try await site.publish(200, rate: Self.rate)
        try await site.waitForNumbers(200)

        let count = 6000
        let loading = Task { try await site.publish(count, rate: Self.rate) }
        var deaths = 0
        // Each gateway dies some two seconds after the previous one has returned, before any of them has handed over.
        while site.publisher.acknowledged < count - 800 {
            let victim = site.members[deaths % 3]
            await victim.kill()
            try await victim.start()
            deaths += 1
            let mark = site.publisher.acknowledged + Int(2 * Self.rate)
            try await until("there is more") { site.publisher.acknowledged >= min(mark, count) }
        }
        try await loading.value
        try await site.waitForNumbers(count + 200)
        for member in site.members {
            try await until("\(member.name) has nothing to send") { try await member.status().pendingUploads == 0 }
        }
        #expect(site.compare().missing == 0)
        let doubled = site.doubledNumbers().count
        #expect(doubled <= deaths * Self.doublesPerDeath)
        print("\(count) published: 0 missing, \(doubled) doubled by \(deaths) deaths")
        await site.end()
    }
}
