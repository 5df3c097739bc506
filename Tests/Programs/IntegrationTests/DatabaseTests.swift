import APIDocuments
import Sinks
import Glibc
import HTTPClient
import Model
import Uploads
import TestKit
import Testing

private let json = device("{device}", "mqtt", "topic = 'json/{device}'", "decoder = 'json'")
private let tasmota = #"{"AM2301":{"Temperature":20.5},"TempUnit":"C"}"#

private func batch(_ values: [Value], at time: Int64 = 1_763_700_000_123, device: String = "a", metric: String = "b")
    -> NativeBatch
{
    let items = values.enumerated().map {
        NativeBatch.Item(
            offset: Offset(UInt64($0)), series: Series(device: DeviceID(device), metric: metric),
            time: UnixTime(time),
            value: $1, quality: .good)
    }
    return NativeBatch(node: NodeID(high: 1, low: 2), gateway: "g", log: LogID(3), base: .zero, items: items)
}

@Suite struct PostgresTests {
    @Test func `each reading is there once after crashes of both sides, and the recipe finds its sensor`() async throws
    {
        let server = try await DatabaseServer(.postgres)
        let upload = try recipe(#"sink = "postgres""#).replacing("127.0.0.1", with: server.address)
            .replacing("password_file", with: "# password_file")
        try await Site.run(tasmotaDevice + upload) { site in
            try await site.uploadThroughCrashes {
                await server.kill()
            } start: {
                try await server.start()
            }
            #expect(try await server.query("SELECT count(*), count(DISTINCT value) FROM readings") == "3000|3000")
            try await site.publish("tele/greenhouse/SENSOR", tasmota)
            try await site.expectUploaded(3001)
            let query = try recipe("date_bin").replacing("$__timeFilter(t)", with: "t > now() - interval '1 h'")
            #expect(try await server.query(query).hasSuffix("|greenhouse|20.5"))
        }
    }

    @Test func `a bad row costs only itself, and a type conflict names series, types and remedy`() async throws {
        let server = try await DatabaseServer(.postgres)
        try await Site.run(json + upload("postgres", "url = '\(server.url)'", "except = '*/rssi'")) { site in
            try await site.publish("json/tank", #"{"open":true,"rssi":-70}"#)
            try await site.expectUploaded(2)
            try await server.query("ALTER TABLE readings ALTER value TYPE integer")
            try await site.publish("json/tank", #"{"level":1.5,"count":2,"note":"a\tb\\.\n\u0000'"}"#)
            try await site.expectOneRefusal()
            try await site.gateway?.expect(
                #"tank/level is a float here and integer in the database; ALTER TABLE "readings" ALTER value"#)
            let rows = try await server.query(
                #"SELECT metric, value, text FROM readings WHERE device = 'tank' ORDER BY "offset""#)
            #expect(rows == "open|1|\ncount|2|\nnote||a\tb\\.\n\u{FFFD}'")
        }
    }

    @Test func `covey doctor finds a wrong password, and with the right one the readings arrive`() async throws {
        let server = try await DatabaseServer(.postgres)
        try await server.query("CREATE ROLE north SUPERUSER LOGIN PASSWORD 'it''s ä secret'")
        try MosquittoBroker.write(
            "host all north all scram-sha-256\nhost all covey all trust\n", to: server.directory + "/pg_hba.conf")
        try await server.query("SELECT pg_reload_conf()")
        let (url, file) = (server.url.replacing("covey@", with: "north@"), server.directory + "/password")
        try MosquittoBroker.write("wrong\n", to: file)
        try await Site.run(upload("postgres", "url = '\(url)'", "password_file = '\(file)'")) { site in
            #expect(try await site.finding(of: "postgres").contains("password authentication failed"))
            try MosquittoBroker.write("it's ä secret\r\n", to: file)
            #expect(try await site.finding(of: "postgres").contains("accepts batches"))
            try await site.publish(1...3)
            try await site.expectUploaded(3)
        }
    }

    @Test func `a row keeps its first time, and a server that hangs or lacks the key gets nothing`() async throws {
        let server = try await DatabaseServer(.postgres)
        func sink(_ table: String, _ timeout: Duration = hangLimit) throws -> PostgresSink {
            try PostgresSink(url: server.url, table: table, passwordFile: nil, timeout: .total(timeout))
        }
        #expect(try await sink("readings").send(batch([])) == .accepted)
        #expect(try await server.query("SELECT to_regclass('readings') IS NULL") == "t")
        for time in [5000, 1_763_700_000_123] as [Int64] {
            var unsynced = batch([.number(1)], at: time)
            unsynced.mayChangeTimes = true
            #expect(try await sink("public.readings").send(unsynced) == .accepted)
        }
        #expect(try await server.query("SELECT extract(epoch FROM t)::bigint FROM readings") == "5")
        #expect(try await server.query("SELECT count(*) FROM pg_indexes WHERE indexdef LIKE '%(metric, t)'") == "1")
        try await server.query("CREATE TABLE bare (LIKE readings)")
        #expect(try await "\(sink("bare").send(batch([.number(1)])))".contains("needs a unique key"))

        let impatient = try sink("readings", .seconds(1))
        try await until("it is connected") { await impatient.send(batch([])) == .accepted }
        let newest =
            "SELECT pid FROM pg_stat_activity WHERE application_name = 'covey' ORDER BY backend_start DESC LIMIT 1"
        let backend = try #require(await pid_t(server.query(newest)))
        kill(backend, SIGSTOP)
        defer { kill(backend, SIGKILL) }
        #expect(
            await impatient.send(batch([.number(1)])) == .unavailable(reason: "no answer within 1 s", retryAfter: nil))
    }
}

@Suite struct InfluxTests {
    @Test func `each reading is there once after crashes of both sides, and the recipe finds its sensor`() async throws
    {
        let server = try await DatabaseServer(.influx)
        let upload = try recipe(#"sink = "influx""#).replacing("127.0.0.1:8086", with: server.address)
        try await Site.run(tasmotaDevice + upload) { site in
            try await site.uploadThroughCrashes {
                await server.kill()
            } start: {
                try await server.start()
            }
            #expect(try await server.query("SELECT count(value), sum(value) FROM meter").hasSuffix(",3000,4501500"))
            try await site.publish("tele/greenhouse/SENSOR", tasmota)
            try await site.expectUploaded(3001)
            let query = try recipe("mean(").replacing("$timeFilter", with: "time > now() - 1h").replacing(
                "$__interval", with: "1m")
            #expect(try await server.query(query).hasSuffix(",20.5"))
        }
    }

    @Test func `odd names arrive, and a type conflict costs one reading`() async throws {
        let server = try await DatabaseServer(.influx)
        try await Site.run(json + upload("influx", "url = '\(server.url)'", "gzip = true")) { site in
            try await site.publish("json/Küche, Nord\\", #"{"a b=c":"say \"x\"\\","time":5,"level":1}"#)
            try await site.expectUploaded(3)
            // The gateway keeps the type of a series, but two metrics can share a field.
            try await site.publish("json/Küche, Nord\\", #"{"time_":"low","open":true}"#)
            try await site.expectOneRefusal()
            try await site.gateway?.expect("/time_ is a string here and float in the database; use `rename`")
            let query = #"SELECT last("a b=c"), last(level), last(open), last(time_) FROM "Küche, Nord/""#
            try await until("the rest of the batch has arrived") {
                try await server.query(query).hasSuffix(#""say ""x""\",1,true,5"#)
            }
        }
    }

    @Test func `readings wait until the password is right`() async throws {
        let server = try await DatabaseServer(.influx)
        try await server.query("CREATE USER north WITH PASSWORD 'a: secret' WITH ALL PRIVILEGES")
        await server.kill()
        try await server.start(settings: "auth-enabled = true")
        let file = server.directory + "/password"
        try MosquittoBroker.write("wrong\n", to: file)
        let upload = upload("influx", "url = '\(server.url)'", "username = 'north'", "password_file = '\(file)'")
        try await Site.run(upload) { site in
            try await site.publish(1...3)
            try await site.expectInStatus("authorization failed")
            try MosquittoBroker.write("a: secret\n", to: file)
            try await site.expectUploaded(3)
            #expect(try await site.status().ledger.sinks.values.allSatisfy { $0.refused == 0 })
        }
    }

    @Test func `VictoriaMetrics takes both protocols`() async throws {
        let server = try await DatabaseServer(.victoriaMetrics)
        let uploads =
            upload("influx", "url = '\(server.url)'")
            + upload("prometheus", "url = 'http://\(server.address)/api/v1/write'")
        try await Site.run(json + uploads) { site in
            try await site.publish("json/tank", #"{"mode":"eco","a\"b":1}"#)
            try await site.publish("load/tank", "21.5")
            for name in ["tank_value", #"sensor_value{device="tank"}"#] {
                try await until("\(name) is there", every: .milliseconds(200)) {
                    try await server.query(name).contains("[21.5]")
                }
            }
            #expect(try await server.query("tank_a_b").contains("[1]"))
            #expect(try await server.query("tank_mode").isEmpty, "a text would be stored as 0")
        }
    }

    @Test(arguments: [false, true])
    func `what VictoriaMetrics drops for its time counts as refused`(isRemoteWrite: Bool) async throws {
        let server = try await DatabaseServer(.victoriaMetrics)
        let transport = HTTPTransport()
        func refusals(retention: Duration?) async throws -> [String] {
            var settings = HTTPSinkConfiguration(
                url: isRemoteWrite ? "http://\(server.address)/api/v1/write" : server.url)
            settings.retention = retention
            let format: any HTTPFormat = isRemoteWrite ? RemoteWriteFormat(now: wallNow) : InfluxFormat()
            var readings = batch([])
            readings.items = [-32, -30, 0, 3].enumerated().map { place, days in
                NativeBatch.Item(
                    offset: Offset(UInt64(place)), series: Series(device: DeviceID("a"), metric: "b"),
                    time: UnixTime(wallNow().rawValue + days * 86_400_000), value: .number(Double(days)),
                    quality: .good)
            }
            let outcome = try await HTTPSink(settings, format: format, transport: transport).send(readings)
            guard case .partial(let verdict) = outcome else { return ["\(outcome)"] }
            return verdict.refused.map { "\($0.offset.rawValue): \($0.reason)" }
        }
        #expect(
            try await refusals(retention: nil) == [
                "0: older than the sink's retention of 31 d", "3: over 2 d ahead of the sink's clock",
            ])
        try await until("exactly the others are stored", every: .milliseconds(200)) {
            let rows = try await server.query(isRemoteWrite ? "sensor_b" : "a_b")
            return rows.contains(#""values":[-30,0]"#) || rows.contains("[-30]") && rows.contains("[0]")
        }
        #expect(try await refusals(retention: .seconds(7 * 86_400)).map(\.first) == ["0", "1", "3"])
    }

    @Test(arguments: [("1", 744), ("0.5", 372), ("2M", 1488), ("36h", 36), ("1w3D", 240), ("100y", 876_000)])
    func `the retention of VictoriaMetrics is read in all its units`(value: String, hours: Int) {
        let metrics = "vm_rows 1\nflag{name=\"retentionPeriod\", value=\"\(value)\", is_set=\"true\"} 1\n"
        #expect(VictoriaMetrics.retention(inMetrics: metrics)?.past == .seconds(hours * 3600))
    }
}

@Suite struct KafkaTests {
    @Test func `each reading arrives with its key after outages of both sides`() async throws {
        let cluster = try counterpart("kafka")
        try await cluster.expect("listening on")
        let address = String(try #require(cluster.log.first { $0.hasPrefix("listening") }?.split(separator: " ").last))
        try await Site.run(upload("kafka", "servers = '\(address)'")) { site in
            try await site.uploadThroughCrashes {
                cluster.send(SIGUSR1)
                try await cluster.expect("is down")
            } start: {
                cluster.send(SIGUSR2)
            }
            let lines = try await output(of: ["kcat", "-CqeK|", "-b", address, "-t", "readings"]).split(separator: "\n")
            #expect(lines.count >= 4000 && lines.allSatisfy { $0.hasPrefix("site|") })
            let records = Set(lines).compactMap { JSONValue($0.utf8.dropFirst(5)) }
            #expect(records.compactMap { $0["value"]?.integer }.sorted() == Array(1...3000))
            #expect(Set(records.map { [$0["node"], $0["log"], $0["offset"]] }).count == 3000)
        }
        let wrong = try KafkaSink(
            servers: [address], topic: "t", properties: ["ack": "1"], passwordFile: nil, timeout: hangLimit)
        #expect(await "\(wrong.send(batch([])))".contains("No such configuration property"))
        func sink(_ topic: String) throws -> KafkaSink {
            try KafkaSink(
                servers: [address], topic: topic, properties: ["enable.idempotence": "false", "acks": "1"],
                passwordFile: nil,
                timeout: hangLimit)
        }
        #expect(
            try await sink("forbidden").send(batch([])).failure?.hasPrefix(
                "topic forbidden: Broker: Topic authorization") == true)
        #expect(try await sink("times").send(batch([.number(1)])) == .accepted)
        #expect(try await output(of: ["kcat", "-Cqe", "-f", "%T\n", "-b", address, "-t", "times"]) == "1763700000123")
        await cluster.kill()
    }
}
