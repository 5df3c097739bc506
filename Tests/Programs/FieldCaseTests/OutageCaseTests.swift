import APIDocuments
import Foundation
import Glibc
import TestKit
import Testing

/// Problems that users of other gateways have reported about outages and missing parts.
@Suite("Reported outages")
struct OutageCaseTests {
    private let now = Int(Date().timeIntervalSince1970) * 1000

    private func publish(_ count: Int, to site: Site, _ message: @escaping CountingPublisher.Maker) async throws {
        try await CountingPublisher(port: site.broker.port, clientID: "device").publish(count: count, message: message)
    }

    /// Source: Koenkk/zigbee2mqtt#2586. A fridge that was warm at night seemed to be warm when the gateway came back.
    @Test("Messages that the broker kept have the device's time or a mark, and `max_rate` drops none of them")
    func kept() async throws {
        let site = try await Site(
            more: FieldCase.device("{device}", "zigbee2mqtt/{device}", "zigbee2mqtt")
                + FieldCase.device("pump", "plant/pump", "number", #"max_rate = "2/s""#))
        try await site.start()
        _ = await site.terminate()
        let times = [3, 2, 1].map { now - $0 * 3_600_000 }
        try await publish(3, to: site) {
            ("zigbee2mqtt/fridge", Array(#"{"temperature":\#($0),"last_seen":\#(times[$0])}"#.utf8))
        }
        try await publish(600, to: site) { ("plant/pump", Array("\($0)".utf8)) }
        try await site.start()
        let rows = try await site.rows()
        let fridge = rows.filter { $0.device == "fridge" }
        #expect(fridge.map(\.t) == times)
        #expect(fridge.map(\.quality) == ["good", "good", "good"])
        let pump = rows.filter { $0.device == "pump" }
        #expect(pump.count == 600)
        #expect(Set(pump.map(\.t)).count == 600, "a database would merge readings with equal times")
        #expect(pump.allSatisfy { $0.quality == "stale" })
        #expect(try await site.status().ledger.balances)
        await site.end()
    }

    @Test("Messages that a broker sends again after a crash are recognized")
    func brokerCrash() async throws {
        let site = try await Site()
        try await site.start()
        _ = await site.terminate()
        try await publish(50, to: site) { ("load/meter", Array("\($0)".utf8)) }
        kill(site.broker.processID, SIGUSR1)
        #expect(await site.broker.waitForLog(containing: "Saving in-memory database"))
        try await site.start()
        #expect(try await site.rows().count { $0.device == "meter" } == 50)
        await site.broker.kill()
        try await site.broker.start()
        while try await site.status().ledger.duplicate < 50 { try await Task.sleep(for: .milliseconds(50)) }
        #expect(try await site.rows().count { $0.device == "meter" } == 50)
        let ledger = try await site.status().ledger
        #expect(ledger.duplicate == 50 && ledger.balances)
        await site.end()
    }

    /// Source: allangood/rtlamr2mqtt#312
    @Test("Two gateways from a cloned card report that they have the same client id")
    func clonedCard() async throws {
        let site = try await Site()
        try await site.start()
        let other = try site.clone()
        defer { other.send(SIGKILL) }
        // mosquitto 2.0.21 says why it ends the connection. With 2.0.11 the gateway must conclude it.
        let causes = [
            "another client has connected with this client id", "another client probably uses the client id covey-site",
        ]
        for gateway in [other, try #require(site.gateway)] {
            _ = await gateway.waitForLog(containing: "give each gateway a name of its own")
            try #require(
                gateway.log.contains { line in causes.contains { line.contains($0) } }, "\(gateway.log.suffix(5))")
        }
        await other.kill()
        await site.end()
    }

    /// Source: gpiozero/gpiozero#1166
    @Test("A missing GPIO chip is reported, and affects only its own device")
    func missingChip() async throws {
        let door = "[[device]]\nid = \"door\"\ndriver = \"gpio\"\nchip = \"gpiochip4\"\nline = 17\n"
        let site = try await Site(more: door)
        try await site.start()
        #expect(await site.gateway?.waitForLog(containing: "no chip gpiochip4: is the overlay loaded?") == true)
        try await publish(3, to: site) { ("load/meter", Array("\($0)".utf8)) }
        #expect(try await site.rows().count { $0.device == "meter" } == 3)
        await site.end()
    }

    /// Source: arendst/Tasmota#17295
    @Test("A topic without messages is reported")
    func silentTopic() async throws {
        let site = try await Site(
            brokerAlarm: "1 s", more: FieldCase.device("{device}", "tele/{device}/SENSOR", "tasmota"))
        try await site.start()
        try await publish(1, to: site) { _ in ("gas/tele/SENSOR", Array(#"{"COUNTER":{"C1":1156}}"#.utf8)) }
        while try await site.status().health == .ok { try await Task.sleep(for: .milliseconds(50)) }
        let reasons = try await site.status().reasons
        #expect(reasons.contains { $0.contains("no message for") && $0.contains("tele/+/SENSOR") }, "\(reasons)")
        await site.end()
    }

    @Test("A gateway is degraded while every message of a device is rejected")
    func unreadable() async throws {
        let site = try await Site()
        try await site.start()
        try await publish(3, to: site) { _ in ("load/scale", Array("heavy".utf8)) }
        while try await site.status().health == .ok { try await Task.sleep(for: .milliseconds(50)) }
        #expect(try await site.status().reasons.first?.hasPrefix("no message of device scale can be read") == true)
        try await publish(1, to: site) { _ in ("load/scale", Array("12".utf8)) }
        while try await site.status().health != .ok { try await Task.sleep(for: .milliseconds(50)) }
        await site.end()
    }

    @Test("A configuration that a power cut has damaged is reported, and the last valid one is used")
    func damagedConfiguration() async throws {
        let site = try await Site()
        try await site.start()
        _ = await site.terminate()
        let text = try String(contentsOfFile: site.configuration, encoding: .utf8)
        let whole = Array(text.utf8)
        for damaged in [
            Array(whole.prefix(whole.count * 2 / 3)), Array(whole.prefix(200)) + [UInt8](repeating: 0, count: 300),
        ] {
            try Data(damaged).write(to: URL(fileURLWithPath: site.configuration))
            try await site.start()
            #expect(try await site.status().reasons.first?.contains("is damaged, as by a power cut") == true)
            #expect(try await String(decoding: site.statusDocument(), as: UTF8.self).contains("data-lost"))
            #expect(
                try await String(decoding: site.statusDocument(), as: UTF8.self).contains(#""remedy":"run sudo cp "#))
            _ = await site.terminate()
        }
        try Data(whole).write(to: URL(fileURLWithPath: site.configuration))
        try await site.start()
        #expect(try await site.status().health == .ok)
        await site.end()
    }

    @Test("Messages for a former client id are stored after a restart with a new one")
    func newClientID() async throws {
        let site = try await Site()
        try await site.start()
        _ = await site.terminate()
        try await publish(20, to: site) { ("load/meter", Array("\($0)".utf8)) }
        let text = try String(contentsOfFile: site.configuration, encoding: .utf8)
        try text.replacing("name = \"local\"", with: "name = \"local\"\nclient_id = \"other\"")
            .write(toFile: site.configuration, atomically: true, encoding: .utf8)
        try await site.start()
        while try await site.status().ledger["meter"]?.stored != 20 { try await Task.sleep(for: .milliseconds(50)) }
        #expect(try await site.status().ledger.balances)
        await site.end()
    }
}
