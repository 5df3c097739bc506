import Glibc
import Model
import Sinks
import TestKit
import Testing
import Uploads

private let lines = device("m", "mqtt", "topic = 'lines'", "decoder = 'line'")

extension Site {
    /// Publishes one reading of `tank.level` for each age in seconds.
    fileprivate func publish(ages: some Sequence<Int>, now: Int = time(nil)) async throws {
        let all = ages.map { "tank level=\($0) \(now - $0)\n" }
        for start in stride(from: 0, to: all.count, by: 500) {
            try await publish("lines", all[start...].prefix(500).joined())
        }
    }

    fileprivate func expect(_ upload: String, uploaded: Int64, refused: Int64) async throws {
        var state = JSONValue.null
        try await until("\(uploaded) are uploaded and \(refused) refused: \(state.plain)", every: .milliseconds(50)) {
            state = try await self.state(of: upload)
            return state["uploaded"]?.integer == uploaded && state["refused"]?.integer == refused
        }
    }

    fileprivate func resend(_ expected: String, isComplete: Bool = true) async throws {
        let result = try await runCommand("uploads", "resend")
        #expect(result.lines.joined().contains(expected) && (result.ending == .exited(0)) == isComplete, "\(result)")
    }
}

@Suite struct InfluxRefusalTests {
    @Test func `readings beyond the retention are named, and cost the others nothing`() async throws {
        let server = try await DatabaseServer(.influx)
        try await server.query("CREATE RETENTION POLICY hour ON site DURATION 1h REPLICATION 1 DEFAULT")
        await server.kill()
        try await Site.run(lines + upload("influx", "url = '\(server.url)'")) { site in
            try await site.publish(ages: (20_000..<22_000).reversed() + (1...700).reversed())
            try await server.start()
            try await site.expect("influx", uploaded: 700, refused: 2000)
            #expect(try await server.query(#"SELECT count("tank.level") FROM m"#).hasSuffix(",700"))
            try await site.expectInStatus("m/tank.level: older than the database's retention policy allows")
            let result = try await site.runCommand("uploads", "resend", "--discard")
            #expect(result.lines == ["influx: 2000 readings given up"])
            #expect(try await !site.document("/v1/status").plain.contains("readings-refused"))
        }
    }

    @Test func `a type conflict is named across a restart, and after the repair its readings are sent again`()
        async throws
    {
        let server = try await DatabaseServer(.influx)
        try await output(of: curl(server.url, "--data-binary", #"m,gateway=other tank.level="low""#))
        try await Site.run(lines + upload("influx", "url = '\(server.url)'")) { site in
            let now = time(nil)
            try await site.publish("lines", (1...300).map { "tank level=\($0),flow=1 \(now - 301 + $0)\n" }.joined())
            try await site.expect("influx", uploaded: 300, refused: 300)
            _ = await site.terminate()
            try await site.start()
            let status = try await site.runCommand("status").lines.joined(separator: " ").replacing(/\s+/, with: " ")
            #expect(
                status.contains(
                    "300 readings were refused by sink influx: type conflict: m/tank.level is a float here and string"))
            #expect(try await site.runCommand("uploads").lines.contains { $0.contains("refused: 300 of m/tank.level") })
            try await site.resend("0 readings sent, 300 refused: type conflict", isComplete: false)
            try await server.query("DROP MEASUREMENT m")
            try await site.resend("influx: 300 readings sent")
            #expect(try await server.query(#"SELECT sum("tank.level") FROM m"#).hasSuffix(",45150"))
            #expect(try await site.runCommand("status").lines.first?.contains("all of them uploaded") == true)
            let range = try await site.runCommand(
                "uploads", "resend", "--upload", "influx", "--since", "1h", "*/tank.flow")
            #expect(range.lines == ["influx: 300 readings sent"])
            #expect(try await server.query(#"SELECT count("tank.flow") FROM m"#).hasSuffix(",300"))
        }
    }

    @Test func `covey doctor finds a missing database`() async throws {
        let server = try await DatabaseServer(.influx)
        try await Site.run(upload("influx", "url = '\(server.url)2'")) { site in
            let finding = try await site.finding(of: "influx")
            #expect(finding.contains("database not found"))
        }
    }
}

@Suite struct PrometheusTests {
    @Test func `without a window a backlog arrives in order, and late readings can be sent again with one`()
        async throws
    {
        let server = try await DatabaseServer(.prometheus)
        await server.kill()
        try await Site.run(lines + upload("prometheus", "url = '\(server.url)'")) { site in
            let now = time(nil)
            try await site.publish(ages: (1501...3000).reversed(), now: now)
            try await site.expect("m/tank.level 1501")
            try await site.restart()
            try await site.publish(ages: (1...1500).reversed(), now: now)
            try await site.publish("lines", #"tank mode="eco""#)
            try await server.start()
            try await site.expect("prometheus", uploaded: 3001, refused: 0)
            try await site.publish(ages: [9000, 3100, 0], now: now)
            try await site.expect("prometheus", uploaded: 3002, refused: 2)
            try await site.expectInStatus("set storage.tsdb.out_of_order_time_window")
            await server.kill()
            try await server.start(settings: "storage: { tsdb: { out_of_order_time_window: 7d } }")
            try await site.resend("prometheus: 2 readings sent")
            #expect(try await server.query("count_over_time(sensor_tank_level[3h])").contains(#""3003""#))
        }
    }

    @Test func `readings beyond the window do not hold up the others`() async throws {
        let server = try await DatabaseServer(.prometheus)
        await server.kill()
        try await server.start(settings: "storage: { tsdb: { out_of_order_time_window: 1h } }")
        try await Site.run(lines + upload("prometheus", "url = '\(server.url)'")) { site in
            try await site.publish(ages: [0])
            try await site.expectUploaded(1)
            try await site.publish(ages: (9000..<9020).reversed() + (100..<120).reversed())
            try await site.expect("prometheus", uploaded: 21, refused: 20)
            #expect(try await server.query("count_over_time(sensor_tank_level[3h])").contains(#""21""#))
        }
    }
}

@Suite struct PostgresRefusalTests {
    private static let columns = """
        (t timestamptz NOT NULL, gateway text, device text, metric text, unit text, quality text, value double precision,
        text text, node text, log text, "offset" bigint, PRIMARY KEY (node, log, "offset", t))
        """

    @Test func `rows without a partition are named, through PgBouncer, and arrive once it exists`() async throws {
        let server = try await DatabaseServer(.postgres)
        try await server.query("CREATE TABLE readings \(Self.columns) PARTITION BY RANGE (t)")
        let probe = NativeBatch(node: NodeID(high: 1, low: 2), gateway: "g", log: LogID(0), base: .zero, items: [])
        let outcome = try await PostgresSink(
            url: server.url, table: "readings", passwordFile: nil, timeout: .total(hangLimit)
        )
        .send(probe)
        #expect(outcome.failure?.hasPrefix("no partition") == true)
        try await server.query(
            "CREATE TABLE recent PARTITION OF readings FOR VALUES FROM (now() - interval '1 h') TO (MAXVALUE)")
        let (bouncer, url) = try await server.startBouncer()
        try await Site.run(lines + upload("postgres", "url = '\(url)'")) { site in
            try await site.publish(ages: (20_000..<21_200).reversed() + (1...100).reversed())
            try await until("all are decided", every: .milliseconds(200)) {
                try await site.publish(1...1)
                return try await site.state(of: "postgres")["refused"]?.integer == 1200
            }
            try await site.expectInStatus("no partition of relation")
            try await server.query("CREATE TABLE older PARTITION OF readings DEFAULT")
            try await site.resend("postgres: 1200 readings sent")
            #expect(try await server.query("SELECT count(*) FROM readings WHERE device = 'm'") == "1300")
        }
        await bouncer.kill()
    }

    @Test func `covey doctor finds a missing privilege, and a table with row-level security gets its rows`()
        async throws
    {
        let server = try await DatabaseServer(.postgres)
        try await server.query("CREATE ROLE north LOGIN")
        try await Site.run(upload("postgres", "url = '\(server.url.replacing("covey@", with: "north@"))'")) { site in
            #expect(try await site.finding(of: "postgres").contains("permission denied for schema public"))
            try await server.query(
                """
                CREATE TABLE readings \(Self.columns); GRANT SELECT, INSERT ON readings TO north;
                ALTER TABLE readings ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON readings USING (value <> 2)
                """)
            #expect(try await site.finding(of: "postgres").contains("accepts batches"))
            try await site.publish(1...3)
            try await site.expectOneRefusal()
            try await site.expectInStatus("violates row-level security")
            #expect(try await server.query("SELECT count(DISTINCT value) FROM readings") == "2")
        }
    }

    @Test func `a text that the database's encoding lacks costs only itself`() async throws {
        let server = try await DatabaseServer(.postgres)
        try await server.query("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0")
        try await Site.run(lines + upload("postgres", "url = '\(server.url.replacing("/site", with: "/latin"))'")) {
            site in
            try await site.publish("lines", #"tank a="Küche",b="水",c=1"#)
            try await site.expect("postgres", uploaded: 2, refused: 1)
            try await site.expectInStatus("m/tank.b: character with byte sequence")
        }
    }
}

@Suite struct BrokerLimitTests {
    @Test(arguments: [
        ("message_size_limit 20000", "5", ""), ("max_packet_size 20000", "5", ""),
        ("max_packet_size 20000", "3.1.1", ""),
        ("message_size_limit 20000", "3.1.1", "max_request = '19 KiB'"),
    ])
    func `batches above the broker's limit are split`(limit: String, version: String, key: String) async throws {
        let far = try MosquittoBroker(options: [limit])
        try await far.start()
        let subscriber = try background([
            "stdbuf", "-oL", "mosquitto_sub", "-h", "127.0.0.1", "-p", "\(far.port)", "-d", "-q", "1", "-t", "up",
        ])
        try await subscriber.expect("SUBACK")
        let broker =
            "[[broker]]\nname = 'far'\nurl = 'mqtt://127.0.0.1:\(far.port)'\npublish = false\nversion = '\(version)'\n"
        let lines = lines + "broker = 'local'\n"
        try await Site.run(broker + lines + upload("mqtt", "broker = 'far'", "topic = 'up'", key)) { site in
            try await site.publish(ages: (1...500).reversed())
            try await site.expect("mqtt", uploaded: 500, refused: 0)
            try await until("the subscriber has all") {
                let batches = subscriber.log.compactMap { JSONValue(Array($0.utf8)) }
                return Set(batches.flatMap { $0["readings"]?.elements ?? [] }.map { $0["offset"] }).count == 500
            }
        }
        await far.stop()
    }
}
