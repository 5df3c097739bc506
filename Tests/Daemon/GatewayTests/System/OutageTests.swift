import APIDocuments
import Glibc
import Model
import TestKit
import Testing

@Suite("Outages of the broker and the sink", .serialized)
struct OutageTests {
    /// Readings that wait when the sink comes back. `COVEY_BACKLOG=100000` sets more.
    private static let backlog = getenv("COVEY_BACKLOG").flatMap { Int(String(cString: $0)) } ?? 20_000

    @Test(
        "After an outage of the sink all readings arrive, and new ones do not wait for the backlog"
    )
    func backlogDoesNotDelayFreshReadings() async throws {
        let site = try await Site()
        try await site.start()
        site.receiver.mode = .status(503)
        let load = Load(site: site, publishers: 2)
        try await load.run(count: Self.backlog / 2, rate: nil)
        try await until("the backlog is stored") { try await site.status().ledger.stored >= Self.backlog }

        // The sink is slow when it comes back, so that the backlog still exists while new readings arrive.
        site.receiver.latency = 500
        site.receiver.mode = .accept
        try await site.receiver.waitForReadings(1)
        let publisher = CountingPublisher(port: site.broker.port, clientID: "fresh")
        try await publisher.publish(count: 5) { ("load/fresh", Array("\($0)".utf8)) }
        try await until("the fresh reading arrives", every: .milliseconds(5)) {
            site.receiver.readings().contains(where: { $0.device == "fresh" })
        }
        #expect(site.receiver.snapshot().readings < Self.backlog + 5)

        site.receiver.latency = 0
        try await site.receiver.waitForReadings(Self.backlog + 5)
        #expect(load.compare(with: site.receiver) == (0, 0))
        let old = site.receiver.readings().filter { $0.device != "fresh" }.map(\.offset)
        // The lane of fresh readings begins when the sink is back, and skips to the newest once when more arrive.
        #expect(jumps(chunks(old)).count <= 2, "\(chunks(old))")
        // The gateway may not have the last answer yet when the sink has its readings.
        try await until("nothing is pending") { try await site.status().ledger.sinks["cloud"]?.pending == 0 }
        await site.end()
    }

    /// In the order of their first arrival.
    private func chunks(_ offsets: [UInt64]) -> [Int] {
        var seen: Set<Int> = []
        return offsets.map { Int($0) / Limits.chunkReadings }.filter { seen.insert($0).inserted }
    }

    /// Chunks that arrived long before the preceding ones, which were left to the lane of the backlog. Chunks that are
    /// under way at the same time may change their order.
    private func jumps(_ chunks: [Int]) -> [Int] {
        let places = Dictionary(uniqueKeysWithValues: chunks.enumerated().map { ($1, $0) })
        return chunks.filter { chunk in
            (places[chunk - 1] ?? 0) - (places[chunk] ?? 0) > Limits.chunksInFlight
        }
    }

    @Test("The gateway subscribes again after a restart of the broker, and no acknowledged message is lost")
    func brokerComesBack() async throws {
        let site = try await Site()
        try await site.start()
        let load = Load(site: site, publishers: 1)
        try await load.run(count: 1000, rate: nil)
        try await site.receiver.waitForReadings(1000)
        await site.broker.stop()
        try await site.broker.start()
        try await load.run(count: 1000, rate: nil)
        try await site.receiver.waitForReadings(2000)
        #expect(load.compare(with: site.receiver) == (0, 0))
        await site.end()
    }

    @Test(
        "The newest values and the presence of the gateway are retained topics, with a last will"
    )
    func announcesLocally() async throws {
        let site = try await Site()
        try await site.start()
        let watch = try ChildProcess(
            "/usr/bin/mosquitto_sub", ["-p", String(site.broker.port), "-t", "covey/#", "-v"])
        let publisher = CountingPublisher(port: site.broker.port, clientID: "one")
        try await publisher.publish(count: 1) { _ in ("load/boiler", Array(" 21.5 ".utf8)) }
        #expect(await watch.waitForLog(containing: "covey/site/boiler/value 21.5"))
        #expect(await watch.waitForLog(containing: "covey/site/status online"))
        await site.kill()
        #expect(await watch.waitForLog(containing: "covey/site/status offline"))
        watch.send(15)
        await site.end()
    }

    @Test("An unreadable message is counted and logged, and the others are stored")
    func badMessagesCostNobody() async throws {
        let site = try await Site()
        try await site.start()
        let publisher = CountingPublisher(port: site.broker.port, clientID: "mixed")
        let payloads = ["1", "nan", "2", "", "1e400", "3", "\u{FFFD}", "4"]
        try await publisher.publish(count: payloads.count) { ("load/mixed", Array(payloads[$0].utf8)) }
        try await site.receiver.waitForReadings(4)
        let ledger = try await site.status().ledger
        #expect(ledger.stored == 4)
        #expect(ledger.received == 8)
        #expect(ledger.rejected.values.reduce(0, +) == 4)
        #expect(ledger.balances)
        #expect(site.gateway?.log.contains { $0.contains("device mixed: rejected") } == true)
        await site.end()
    }
}
