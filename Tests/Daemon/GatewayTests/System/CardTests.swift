import APIDocuments
import Glibc
import Model
import TestKit
import Testing

@Suite("Faults of the card", .serialized)
struct CardTests {
    /// A site with its data directory on a simulated card.
    private func makeSite(
        mebibytes: Int, ringSize: String? = "32 MiB", more: String = ""
    ) async throws -> (Site, Card) {
        let site = try await Site(ringSize: ringSize, more: more)
        return (site, try Card(at: site.directory + "/data", mebibytes: mebibytes))
    }

    private func expectWhole(_ site: Site, _ load: Load) async throws {
        try await site.receiver.waitForReadings(load.acknowledged)
        #expect(load.compare(with: site.receiver) == (0, 0))
        let ledger = try await site.status().ledger
        #expect(ledger.balances)
        #expect(ledger.sinks["cloud"]?.evicted.values.reduce(0, +) == 0)
    }

    /// Restarts the gateway, which must continue with the readings on the card.
    private func endWhole(_ site: Site, _ load: Load) async throws {
        #expect(await site.terminate() == .exited(0))
        try await site.start()
        try await load.run(count: 20, rate: nil)
        try await expectWhole(site, load)
        await site.end()
    }

    @Test("The gateway writes to a repaired card again without a restart")
    func comesBack() async throws {
        let (site, card) = try await makeSite(mebibytes: 64)
        try await site.start()
        let load = Load(site: site, publishers: 2)
        try await load.run(count: 100, rate: nil)
        try await site.receiver.waitForReadings(200)

        try card.failUnderJournal()
        try await load.run(count: 100, rate: nil)
        // Without a disk, they were acknowledged once the sink had them.
        try await site.receiver.waitForReadings(400)
        let status = try await site.status()
        #expect(status.health == .failed)
        #expect(status.reasons.contains { $0.contains("readings stay in memory") && $0.contains("Read-only") })
        #expect(status.ring.retired == 0)

        try card.pull()
        try card.putIn(at: site.directory + "/data")
        try await load.run(count: 100, rate: nil)
        #expect(await site.gateway?.waitForLog(containing: "disk writable again: readings are stored") == true)
        try await load.run(count: 100, rate: nil)
        try await expectWhole(site, load)
        #expect(try await site.status().health == .ok)
        try await endWhole(site, load)
        try card.pull()
    }

    @Test("The gateway does not write to another card, and continues from memory")
    func leavesStrangersAlone() async throws {
        let (other, stranger) = try await makeSite(mebibytes: 64)
        try await other.start()
        try await Load(site: other, publishers: 1).run(count: 20, rate: nil)
        try await other.receiver.waitForReadings(20)
        await other.end()
        try stranger.pull()

        let (site, card) = try await makeSite(mebibytes: 64)
        try await site.start()
        let load = Load(site: site, publishers: 1)
        try await load.run(count: 50, rate: nil)
        try await site.receiver.waitForReadings(50)
        try card.failUnderJournal()
        try card.pull()
        try stranger.putIn(at: site.directory + "/data")
        let before = try written(site)
        try await load.run(count: 50, rate: nil)
        try await site.receiver.waitForReadings(100)
        #expect(load.compare(with: site.receiver) == (0, 0))
        #expect(try await site.status().health == .failed)
        // The disk has been tried again by now. Readings of the time without a disk waited for the sink, and more have
        // followed.
        try await load.run(count: 50, rate: 20)
        try await site.receiver.waitForReadings(150)
        #expect(try written(site) == before)
        await site.end()
        try stranger.pull()
    }

    /// The time of the last write to the ring, in nanoseconds.
    private func written(_ site: Site) throws -> Int {
        var status = stat()
        try #require(stat(site.directory + "/data/ring", &status) == 0)
        return status.st_mtim.tv_sec * 1_000_000_000 + status.st_mtim.tv_nsec
    }

    @Test("After a start on a read-only card, its readings are uploaded, and new ones are stored once it is writable")
    func startsReadOnly() async throws {
        let (site, card) = try await makeSite(mebibytes: 64)
        site.receiver.mode = .status(503)
        try await site.start()
        let load = Load(site: site, publishers: 2)
        try await load.run(count: 100, rate: nil)
        try await until("the readings are stored") { try await site.status().ledger.stored >= 200 }
        #expect(await site.terminate() == .exited(0))
        try await load.run(count: 10, rate: nil)
        try card.pull()
        try card.putIn(at: site.directory + "/data", readOnly: true)

        // The broker confirms the subscription behind its queued messages, which wait for the card or the sink.
        try await site.launcher.start()
        let status = try await site.status()
        #expect(status.health == .failed)
        #expect(status.reasons.contains { $0.contains("readings stay in memory") && $0.contains("Read-only") })
        site.receiver.mode = .accept
        try await site.receiver.waitForReadings(220)
        try await load.run(count: 50, rate: nil)
        try await site.receiver.waitForReadings(320)
        try card.remount(readOnly: false)
        try await load.run(count: 50, rate: nil)
        #expect(await site.gateway?.waitForLog(containing: "disk writable again: readings are stored") == true)
        try await expectWhole(site, load)
        try await endWhole(site, load)
        try card.pull()
    }

    @Test("Without room for a ring, the gateway runs from memory and reports that")
    func startsWithoutRoom() async throws {
        let (site, card) = try await makeSite(mebibytes: 8)
        try await site.start()
        let load = Load(site: site, publishers: 2)
        try await load.run(count: 100, rate: nil)
        try await site.receiver.waitForReadings(200)
        #expect(load.compare(with: site.receiver) == (0, 0))
        let status = try await site.status()
        #expect(status.health == .failed)
        #expect(status.reasons.contains { $0.contains("No space left on device") })
        await site.end()
        try card.pull()
    }

    @Test("A file that is no ring stays unchanged on a read-only card, and the gateway runs from memory")
    func startsBesideAStranger() async throws {
        let (site, card) = try await makeSite(mebibytes: 64)
        try MosquittoBroker.write(String(repeating: "no ring\n", count: 10_000), to: site.directory + "/data/ring")
        try card.pull()
        try card.putIn(at: site.directory + "/data", readOnly: true)
        try await site.start()
        let load = Load(site: site, publishers: 1)
        try await load.run(count: 50, rate: nil)
        try await site.receiver.waitForReadings(50)
        #expect(load.compare(with: site.receiver) == (0, 0))
        let status = try await site.status()
        #expect(status.health == .failed)
        #expect(status.reasons.contains { $0.contains("readings stay in memory") && $0.contains("Read-only") })
        await site.end()
        try card.pull()
    }

    @Test("On a full card, readings are still stored, and other failed writes are reported and repeated")
    func isFull() async throws {
        let (site, card) = try await makeSite(mebibytes: 64)
        try await site.start()
        try card.fill()
        // New devices cause writes to the key-value store.
        let load = Load(site: site, publishers: 4)
        try await load.run(count: 200, rate: nil)
        try await expectWhole(site, load)
        #expect(try await site.status().ring.retired == 0)
        #expect(await site.gateway?.waitForLog(containing: "covey.db cannot be saved") == true)
        // A failure closes the store. That frees its write-ahead log, which may leave room for the next attempt.
        if try await !site.status().conditions.contains(where: { $0.code == "save-failing" }) {
            #expect(await site.gateway?.waitForLog(containing: "covey.db is saved again") == true)
        }
        try card.empty()
        try await until("the devices are saved") { try await site.status().health == .ok }
        try await load.run(count: 50, rate: nil)
        try await expectWhole(site, load)
        try await endWhole(site, load)
        try card.pull()
    }

    @Test("The default ring leaves two thirds of a small card free, also after a restart")
    func leavesRoom() async throws {
        let (site, card) = try await makeSite(mebibytes: 200, ringSize: nil)
        for _ in 0..<2 {
            try await site.start()
            #expect(try await (12...16).contains(site.status().ring.segments))
            #expect(await site.terminate() == .exited(0))
        }
        await site.end()
        try card.pull()
    }

    @Test("A small ring on a full card grows without a loss once there is room")
    func grows() async throws {
        let (site, card) = try await makeSite(mebibytes: 96, ringSize: "64 MiB")
        try card.fill()
        try card.empty(mebibytes: 40)
        site.receiver.mode = .status(503)
        try await site.start()
        #expect(
            site.gateway?.log.contains { $0.contains("No space left") && $0.contains("trying half the size") } == true)
        #expect(try await site.status().ring.segments == 8)
        let load = Load(site: site, publishers: 2)
        try await load.run(count: 200, rate: nil)
        #expect(await site.terminate() == .exited(0))
        try card.empty()
        try await site.start()
        #expect(site.gateway?.log.contains { $0.contains("has grown from 32 MiB to 64 MiB") } == true)
        #expect(try await site.status().ring.segments == 16)
        site.receiver.mode = .accept
        try await load.run(count: 200, rate: nil)
        try await expectWhole(site, load)
        try await endWhole(site, load)
        try card.pull()
    }

    @Test("While the card hangs, devices are read and readings uploaded, and all are stored afterwards")
    func hangs() async throws {
        let tide = "[[device]]\nid = \"tide\"\ndriver = \"simulated\"\ninterval = \"50 ms\"\n"
        let (site, card) = try await makeSite(mebibytes: 64, more: tide)
        site.receiver.mode = .status(503)
        try await site.start()
        let load = Load(site: site, publishers: 1)
        try await load.run(count: 100, rate: nil)
        try await until("the first readings are stored") { try await site.status().ledger["p0"]?.stored == 100 }

        try card.freeze()
        defer { try? card.thaw() }
        let publisher = CountingPublisher(port: site.broker.port, clientID: "late")
        try await publisher.publish(count: 1) { _ in ("load/late", Array("1".utf8)) }
        try await until("the new device runs") { try await site.status().tree["devices", "late"] != nil }
        let received = try await site.status().ledger["tide"]?.received ?? 0
        try await until("the driver goes on") { try await site.status().ledger["tide"]?.received ?? 0 >= received + 20 }
        site.receiver.mode = .accept
        try await until("the sink has all readings") { load.compare(with: site.receiver).missing == 0 }
        try await until("the status shows the failure") { try await site.status().health == .failed }
        #expect(try await site.status().reasons.first?.hasPrefix("the disk has not answered for ") == true)

        try card.thaw()
        try await until("the reading of the new device is stored") {
            try await site.status().ledger["late"]?.stored == 1
        }
        try await until("the gateway is healthy") { try await site.status().health == .ok }
        let status = try await site.status()
        #expect(status.tree["devices", "tide"]?.restarts == 0 && status.tree["housekeeping"]?.restarts == 0)
        #expect(status.ledger.balances)
        await site.end()
        try card.pull()
    }

    @Test("Failed writes are repeated in another segment before messages are acknowledged")
    func writesElsewhere() async throws {
        let site = try await Site()
        let ring = site.directory + "/data/ring"
        try await site.start(under: StraceLog.command(path: ring, injections: ["pwrite64:error=EIO:when=20..22"]))
        let load = Load(site: site, publishers: 2)
        while site.gateway?.log.contains(where: { $0.contains("disk not writable") }) == false {
            try await load.run(count: 20, rate: 200)
        }
        #expect(await site.gateway?.waitForLog(containing: "disk writable again: readings are stored") == true)
        try await load.run(count: 100, rate: nil)
        try await expectWhole(site, load)
        // The segment of the commit, and the one that was being filled with zeros at the same time.
        #expect((1...2).contains(try await site.status().ring.retired))
        try await endWhole(site, load)
    }
}
