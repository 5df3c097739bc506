import APIDocuments
import Devices
import Environment
@testable import Gateway
import Glibc
import Model
import TOMLConfiguration
import TestKit
import Testing

@Suite("Faults of drivers", .serialized)
struct DriverFaultTests {
    /// More of each kind than the pool has threads.
    private static let hanging = sysconf(Int32(_SC_NPROCESSORS_ONLN)) + 2
    private static let patience = {
        var patience = Gateway.DriverTimeouts()
        // Short enough for a test, and long enough for the healthy drivers, which share the processors with busy loops.
        patience.heartbeat = .seconds(3)
        patience.firstPause = .milliseconds(20)
        // All drivers must be in quarantine at the same time.
        patience.quarantine = .seconds(600)
        return patience
    }()

    @Test(
        "Drivers that throw, hang or send too much do not affect the others"
    )
    func othersDoNotNotice() async throws {
        let gate = Gate()
        var bad: [DeviceID: any Driver] = [DeviceID("throws"): ThrowingDriver()]
        for way in HangingDriver.Way.allCases {
            for number in 0..<Self.hanging { bad[DeviceID("\(way)-\(number)")] = HangingDriver(way: way, gate: gate) }
        }
        var drivers = bad
        drivers[DeviceID("flood")] = FloodingDriver()
        let site = try await Site(more: Self.devices(drivers.keys.map(\.rawValue).sorted() + ["tide"]))
        let (running, log) = try await start(site, drivers)

        let stored = try await probe(site) {
            let lines = log.all
            return bad.keys.contains { id in !lines.contains { $0.hasPrefix("covey/devices/\(id): quarantined") } }
        }

        #expect(stored >= 3)

        // Some threads still hang until the gate opens below.
        let now = Self.wall
        try await until("the sink has newer readings of the healthy driver") {
            site.receiver.readings().last { $0.device == "tide" }.map { $0.time.rawValue > now } ?? false
        }

        try await expectTree(site, bad)
        try await expectLedger(site)
        #expect(log.all.contains { $0.contains("covey/devices/spin-0: abandoned") })

        // The stop waits for none of them. Then the gate opens, so that their threads end.
        running.cancel()
        try await within(hangLimit, "the gateway stops while the gate is closed") { _ = await running.result }
        await #expect(throws: Never.self) { try await running.value }
        gate.open()
        await site.end()
    }

    private static func devices(_ ids: [String]) -> String {
        ids.map { "[[device]]\nid = \"\($0)\"\ndriver = \"simulated\"\ninterval = \"100 ms\"\n" }.joined()
    }

    /// Runs the site's gateway in this process, with `drivers` instead of simulated ones. Returns when it is ready.
    private func start(_ site: Site, _ drivers: [DeviceID: any Driver]) async throws -> (
        Task<Void, any Error>, LogLines
    ) {
        let log = LogLines()
        let configuration = try GatewayConfiguration.load(path: site.configuration).get()
        let gateway = try await Gateway.open(
            configuration, logger: log.logger, drivers: drivers, patience: Self.patience)
        let running = Task { try await gateway.run() }
        await log.wait(for: "is ready")
        return (running, log)
    }

    /// Publishes one reading after the other while `mess` is running. Returns how many became durable.
    private func probe(_ site: Site, while mess: () -> Bool) async throws -> Int {
        let tail = try ChildProcess(
            Site.program, ["tail", "probe", "tide", "--json", "--socket", site.directory + "/covey.sock"])
        #expect(await tail.waitForLog(containing: "\"device\":\"tide\""))
        try await until("the sink has readings") { site.receiver.readings().contains { $0.device == "tide" } }
        let publisher = CountingPublisher(port: site.broker.port, clientID: "probe")
        var count = 0
        while mess() {
            let value = 1000 + count
            try await publisher.publish(count: 1) { _ in ("load/probe", Array(String(value).utf8)) }
            #expect(await tail.waitForLog(containing: "\"value\":\(value),"))
            count += 1
        }
        await tail.kill()
        return count
    }

    /// Milliseconds since 1970.
    private static var wall: Int64 {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec) / 1_000_000
    }

    private func expectTree(_ site: Site, _ bad: [DeviceID: any Driver]) async throws {
        let status = try await site.status()
        #expect(status.health == .degraded)
        for id in bad.keys.sorted() {
            let node = status.tree["devices", id.rawValue]
            #expect(node?.state == "quarantined", "\(id)")
            #expect((node?.restarts ?? 0) > 0, "\(id)")
            if id.rawValue != "throws" { #expect((node?.stuck ?? 0) > 0, "\(id)") }
            // Drivers that cannot be stopped are abandoned, but not more often than the limit allows.
            let isEndless = !id.rawValue.hasPrefix("sleep") && id.rawValue != "throws"
            #expect(node?.abandoned == (isEndless ? 2 : 0), "\(id)")
        }
        for id in ["tide", "flood"] {
            let node = status.tree["devices", id]
            #expect(node?.state == "running", "\(id)")
            #expect(node?.restarts == 0, "\(id)")
            #expect(node?.stuck == 0, "\(id)")
        }
    }

    private func expectLedger(_ site: Site) async throws {
        var ledger = try await site.status().ledger
        while (ledger["flood"].map { $0.stored + $0.dropped.values.reduce(0, +) } ?? 0) < FloodingDriver.samples {
            ledger = try await site.status().ledger
        }
        #expect(ledger.balances)
        let flood = ledger["flood"]
        #expect(flood?.received == FloodingDriver.samples)
        let surplus = flood?.dropped["mailbox-full"] ?? 0
        #expect(surplus > 0)
        #expect((flood?.stored ?? 0) + surplus == FloodingDriver.samples)
        #expect(ledger["tide"]?.dropped.isEmpty == true)
        #expect(ledger["probe"]?.dropped.isEmpty == true)
    }
}
