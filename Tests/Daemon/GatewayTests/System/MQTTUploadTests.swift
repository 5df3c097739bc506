import APIDocuments
import FoundationEssentials
import TestKit
import Testing

@Suite("Uploads to an MQTT broker", .serialized)
struct MQTTUploadTests {
    private struct Batch: Decodable {
        struct Reading: Decodable { let offset: UInt64 }
        let log: String
        let readings: [Reading]
    }

    /// The number of devices, and of readings of each. One batch of them has some 40 kB.
    private static let (devices, readings) = (20, 30)

    @Test("Uploads wait for a subscriber, log that, and respect the broker's size limit")
    func keptAndCut() async throws {
        let site = try await Site(
            brokerOptions: Site.largeQueues + ["max_packet_size 20000"],
            more: """
                [[upload]]
                name = "bus"
                sink = "mqtt"
                topic = "up/{gateway}"

                """)
        try await site.start()
        let publisher = CountingPublisher(port: site.broker.port, clientID: "load")
        let count = Self.devices * Self.readings
        try await publisher.publish(count: count) { number in
            ("load/a-device-with-a-long-name-\(number % Self.devices)", Array("\(number)".utf8))
        }
        try await site.receiver.waitForReadings(count)
        try await until("it says that nobody subscribes") {
            try await site.runCommand("uploads", "--json").lines.joined().contains("no subscriber for up/site")
        }
        #expect(try await site.status().ledger.sinks["bus"]?.pending == count)

        let subscriber = try ChildProcess(
            "/usr/bin/mosquitto_sub",
            ["-p", String(site.broker.port), "-V", "5", "-i", "receiver", "-q", "1", "-t", "up/#"])
        try await until("all is uploaded") { try await site.status().ledger.sinks["bus"]?.pending == 0 }
        #expect(try await site.status().ledger.sinks["bus"]?.uploaded == count)
        var offsets: [UInt64] = []
        try await until("all has come") {
            let batches = subscriber.log.filter { $0.hasPrefix("{") }
            offsets = try batches.flatMap {
                try JSONDecoder().decode(Batch.self, from: Data($0.utf8)).readings.map(\.offset)
            }
            return offsets.count >= count
        }
        #expect(offsets.count == count && Set(offsets).count == count)
        await site.end()
    }
}
