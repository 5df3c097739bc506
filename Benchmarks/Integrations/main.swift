import APIDocuments
import BenchmarkKit
import Decoders
import Devices
import Model
import TestKit

// integration-benchmark [READINGS] [RUNS]: the time of each decoder, and uploads next to the databases' own bulk
// writes, and the cost of open pages.

func decoding() throws {
    let metrics = ["level", "flow", "pressure"].map {
        SparkplugPayload.Metric(name: $0, content: .value(.number(21.5)))
    }
    let texts: [(DecoderKind, String, String)] = [
        (.json, "a", #"{"temperature":23.4,"humidity":44.7,"meta":{"rssi":-70}}"#), (.number, "a", "21.5"),
        (.text, "a", "Eco"),
        (.tasmota, "tele/a/SENSOR", #"{"Time":"2017-02-16T10:13:52","DS18B20":{"Temperature":20.6},"TempUnit":"C"}"#),
        (.zigbee2mqtt, "zigbee2mqtt/a", #"{"temperature":27.34,"humidity":44.72,"linkquality":120}"#),
        (.esphome, "shed/sensor/soil/state", "23.1"), (.victron, "N/c0/battery/512/Dc/0/Voltage", #"{"value":12.8}"#),
        (
            .shelly, "a/events/rpc",
            #"{"method":"NotifyStatus","params":{"ts":1631186545.04,"switch:0":{"id":0,"output":true,"apower":8.9}}}"#
        ),
        (.senml, "a", #"[{"bn":"d:","bt":1.276020076e9,"n":"u","u":"V","v":120.1},{"n":"i","t":-5,"v":1.2}]"#),
        (.line, "a", "weather,location=north temperature=21.5,humidity=45i 1465839830100400200"),
        (
            .chirpstack, "a",
            #"{"time":"2026-03-01T07:00:00Z","deviceInfo":{"deviceName":"a"},"fCnt":12,"object":{"t":8.4},"rxInfo":[{"rssi":-71,"snr":9.2}]}"#
        ),
        (
            .ttn, "a",
            #"{"end_device_ids":{"device_id":"a"},"uplink_message":{"f_cnt":1,"decoded_payload":{"t":8.4},"rx_metadata":[{"rssi":-71,"snr":9.2}]}}"#
        ),
        (
            .rtl433, "a",
            #"{"time":"2026-03-01 07:00:00","model":"Prologue-TH","id":9,"battery_ok":1,"temperature_C":3.1,"humidity":88}"#
        ),
    ]
    let samples =
        texts.map { ($0, Message(topic: $1, payload: Array($2.utf8))) }
        + [
            (
                .sparkplug,
                Message(topic: "spBv1.0/g/NDATA/n", payload: SparkplugPayload(time: nil, metrics: metrics).encoded)
            )
        ]
    var report = Report(
        "decoding", columns: ["decoder", "bytes", "values", "µs per message", "times `json`"],
        details: ["bytes", "times `json`"])
    let decoders = samples.map { $0.0.makeDecoder(DecoderSettings()) }
    var values = samples.map { _ in 0 }
    // The decoders take turns, so that a slow moment of the machine does not fall on one of them.
    let rounds = (0..<21).map { _ in
        samples.indices.map { index in
            let began = monotonicSeconds()
            for _ in 0..<10_000 { values[index] = decoders[index].decode(samples[index].1).measurements.count }
            return (monotonicSeconds() - began) * 100
        }
    }
    let times = samples.indices.map { index in Spread(rounds.map { $0[index] }).median }
    for (index, (kind, message)) in samples.enumerated() {
        report.add(
            "`\(kind.name)`", "\(message.payload.count)", "\(values[index])", times[index].text(1),
            (times[index] / times[0]).text(1),
            isDetail: !["json", "number", "tasmota", "chirpstack"].contains(kind.name))
    }
    try report.publish()
}

/// The seconds in which a real gateway uploads its backlog, and in which the database's own client writes the same.
func upload(_ count: Int, to kind: DatabaseServer.Kind, lines: Int) async throws -> (covey: Double, plain: Double) {
    let (server, broker) = (try await DatabaseServer(kind), try MosquittoBroker(options: MosquittoBroker.unlimited))
    try await broker.start()
    await server.kill()
    let sink = "[[upload]]\nname = 'db'\nsink = '\(kind == .postgres ? "postgres" : "influx")'\nurl = '\(server.url)'\n"
    let first = try await RunningGateway {
        RunningGateway.head($0) + RunningGateway.mqtt(port: broker.port) + sink
    }
    try await first.launcher.waitForLog(containing: "subscribed to")
    try await CountingPublisher(port: broker.port, clientID: "load").publish(count: count) {
        ("bench/d\($0 % 100)/temp", Array("\(Double($0 % 400) / 10)".utf8))
    }
    try await until("all is stored", every: .milliseconds(200)) { try await first.status().ledger.stored == count }
    _ = await first.process.terminate()
    await broker.stop()
    try await server.start()
    let gateway = try await RunningGateway(folder: first.folder) { RunningGateway.head($0) + sink }
    var began = monotonicSeconds()
    try await until("all is uploaded", every: .milliseconds(50)) {
        let uploads = try await JSONValue(gateway.launcher.get("/v1/uploads"))
        return uploads?.elements.first?["pending"]?.integer == 0
    }
    let covey = monotonicSeconds() - began

    func checkCount() async throws {
        let rows = try await server.query(
            kind == .postgres ? "SELECT count(*) FROM readings" : "SELECT count(value) FROM /./")
        let found = rows.split(separator: "\n").compactMap { $0.split(separator: ",").last.flatMap { Int($0) } }.reduce(
            0, +)
        guard found == count else { throw ChildFailure(description: "the database has \(found) of \(count) readings") }
    }
    try await checkCount()
    let file = gateway.folder + "/rows"
    if kind == .postgres {
        try await server.query("\\copy readings TO \(file)")
        try await server.query("TRUNCATE readings")
        began = monotonicSeconds()
        try await server.query("\\copy readings FROM \(file)")
    } else {
        let export =
            "\(Files.sibling("covey")) query --since 1d --limit \(count) --format line --socket \(gateway.socket)"
        let offsets = #"awk '{ printf "%s%06d\n", substr($0, 1, length - 6), (NR - 1) % 1000000 }'"#
        try await output(of: [
            "sh", "-c", "\(export) | \(offsets) | split -l \(lines) --numeric-suffixes=1000 -a 4 - \(file)",
        ])
        try await server.query("DROP DATABASE site; CREATE DATABASE site")
        let requests = (0..<(count + lines - 1) / lines).map {
            curl(server.url, "--data-binary", "@\(file)\(1000 + $0)").dropFirst()
        }
        began = monotonicSeconds()
        try await output(of: ["curl"] + requests.joined(separator: ["--next"]))
    }
    let plain = monotonicSeconds() - began
    try await checkCount()
    await gateway.end()
    await server.kill()
    return (covey, plain)
}

/// Ingest at full speed from 1,000 devices, while so many clients follow the stream of the view with all values.
func ingest(_ count: Int, pages: Int) async throws -> (rate: Double, residentMiB: Double) {
    let (broker, address) = (
        try MosquittoBroker(options: MosquittoBroker.unlimited), "127.0.0.1:\(try MosquittoBroker.freePort())"
    )
    try await broker.start()
    let gateway = try await RunningGateway {
        RunningGateway.head($0).replacing("[api]", with: "[api]\nlisten = '\(address)'")
            + RunningGateway.mqtt(port: broker.port)
    }
    func publish(_ count: Int) async throws {
        let total = try await gateway.status().ledger.received + count
        try await CountingPublisher(port: broker.port, clientID: "load").publish(count: count) {
            ("bench/d\($0 % 1000)/temp", Array("\($0)".utf8))
        }
        try await until("all is stored", every: .milliseconds(100)) {
            try await gateway.status().ledger.stored == total
        }
    }
    try await publish(1000)
    var streams: [ChildProcess] = []
    for _ in 0..<pages {
        for path in ["/", "/v1/devices", "/v1/latest?history=24"] {
            try await output(of: curl(address + path, "-o", "/dev/null"))
        }
        streams.append(try background(curl(address + "/v1/events?latest", "-o", "/dev/null")))
    }
    let began = monotonicSeconds()
    try await publish(count)
    let result = (Double(count) / (monotonicSeconds() - began), Double(try gateway.usage().residentKiB) / 1024)
    guard streams.allSatisfy(\.isRunning) else { throw ChildFailure(description: "a stream has ended") }
    await gateway.end()
    await broker.stop()
    return result
}

let numbers = CommandLine.arguments.dropFirst().compactMap { Int($0) }
let (count, runs) = (numbers.first ?? 300_000, numbers.dropFirst().first ?? 3)
try decoding()
var report = Report(
    "databases", columns: ["database", "rows in a plain write", "Covey, readings/s", "plain write", "ratio"])
for (kind, name, lines) in [
    (DatabaseServer.Kind.postgres, "PostgreSQL", count), (.influx, "InfluxDB", 512), (.influx, "InfluxDB", 5000),
] {
    var times: [(covey: Double, plain: Double)] = []
    for _ in 0..<runs { times.append(try await upload(count, to: kind, lines: lines)) }
    report.add(
        name, "\(lines)", Spread(times.map { Double(count) / $0.covey }).text,
        Spread(times.map { Double(count) / $0.plain }).text,
        Spread(times.map { $0.plain / $0.covey }).median.text(2))
}
try report.publish()

report = Report("pages", columns: ["open pages", "messages/s", "RSS, MiB"])
var results: [Int: [(rate: Double, residentMiB: Double)]] = [:]
for _ in 0..<runs {
    for pages in [0, 1, 200] { results[pages, default: []].append(try await ingest(2 * count, pages: pages)) }
}
for (pages, runs) in results.sorted(by: { $0.key < $1.key }) {
    report.add("\(pages)", Spread(runs.map(\.rate)).text, Spread(runs.map(\.residentMiB)).median.text(1))
}
try report.publish()
