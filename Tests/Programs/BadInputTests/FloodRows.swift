import TestKit
import Testing

/// Topics that name nobody, and devices that send too much, other than what a payload alone can do.
struct FloodRow: Sendable {
    let input: BadInput
    let publish: @Sendable (Bench) async throws -> Void

    init(
        _ thing: String, says message: String?, _ counters: Counter...,
        publish: @escaping @Sendable (Bench) async throws -> Void
    ) {
        input = BadInput(thing: thing, message: message, counters: counters)
        self.publish = publish
    }
}

extension FloodRow {
    /// What the devices of the other rows need, as TOML.
    static let configuration = """
        [[device]]
        id       = "meter-{device}"
        driver   = "mqtt"
        topic    = "meter/{device}"
        decoder  = "number"
        max_rate = "10/s"
        [[device]]
        id      = "inverter-{device}"
        driver  = "mqtt"
        topic   = "inverter/{device}"
        decoder = "json"

        """

    private static let good = Array("1".utf8)

    /// The last one leaves the gateway as full of devices as it can be.
    static let rows = [
        FloodRow(
            "1,000 bad messages of one device", says: "device noise: rejected (not-a-number)",
            Counter("ledger.streams.noise.rejected.not-a-number", .by(1000)),
            publish: { try await $0.publish(Array(repeating: ("load/noise", Array("nan".utf8)), count: 1000)) }),
        FloodRow(
            "a device over its max_rate", says: "device meter-7: sends more than its max_rate",
            Counter("ledger.streams.meter-7.stored", .atLeast(100)),
            Counter("ledger.streams.meter-7.dropped.quota", .atLeast(300)),
            publish: { try await $0.publish(Array(repeating: ("meter/7", good), count: 500)) }),
        FloodRow(
            "4,608 metrics of one device", says: "device inverter-2: rejected (too-many-series)",
            Counter("ledger.streams.inverter-2.stored", .by(4096)),
            Counter("ledger.streams.inverter-2.rejected.too-many-series", .by(512)),
            publish: { try await $0.publish((0..<9).map { ("inverter/2", metrics($0)) }) }),
        FloodRow(
            "a level that can be no name: empty, of 200 bytes", says: "rejected (bad-name): ",
            Counter("ledger.streams.(unrouted).rejected.bad-name", .by(2)),
            publish: { bench in
                let long = "load/" + String(repeating: "x", count: 200)
                try await bench.publish([("load/", good), (long, good)])
            }),
        FloodRow(
            "a retained message, replayed at the subscription", says: nil, Counter("ledger.rejected.retained", .by(0)),
            publish: { bench in
                let answer = try await bench.site.runCommand("latest", "retained", "--json")
                #expect(answer.lines.contains { $0.contains("\"retained\":true") }, "\(answer)")
            }),
        FloodRow(
            "QoS 0 and QoS 2, and the retain flag on something new", says: nil,
            Counter("ledger.streams.qos.stored", .by(30)),
            publish: { bench in
                for (qos, retain) in [(Int32(0), false), (2, false), (1, true)] {
                    let publisher = CountingPublisher(port: bench.site.broker.port, clientID: "qos-\(qos)")
                    try await publisher.publish(count: 10, qos: qos, retain: retain) { _ in ("load/qos", good) }
                }
            }),
        FloodRow(
            "100,000 devices that nobody knows", says: "rejected (too-many-devices): ",
            Counter("ledger.streams.(unrouted).rejected.too-many-devices", .atLeast(61_000)),
            publish: { bench in
                let publisher = CountingPublisher(port: bench.site.broker.port, clientID: "bomb", inFlight: 2000)
                try await publisher.publish(count: 100_000) { ("load/bomb-\($0)", good) }
            }),
    ]

    private static func metrics(_ part: Int) -> [UInt8] {
        Array("{\((part * 512..<part * 512 + 512).map { "\"m\($0)\":1" }.joined(separator: ","))}".utf8)
    }
}
