import APIDocuments
import FoundationEssentials
import Model
import TestKit
import Testing

let checkout = URL(fileURLWithPath: #filePath + "/../../../..").standardized.path

/// Starts a script of `Tests/Counterparts` with the Python of `make lab`.
func counterpart(_ name: String, _ arguments: String...) throws -> ChildProcess {
    let python = try #require(ProcessInfo.processInfo.environment["COVEY_LAB_PYTHON"], "make test-system sets it")
    return try background([python, "-u", "\(checkout)/Tests/Counterparts/\(name).py"] + arguments)
}

/// The wildcard device for Tasmota sensors. The guides assume that `covey init` has written it.
let tasmotaDevice = "\n" + device("{device}", "mqtt", "decoder = 'tasmota'")

/// The first code block that contains `mark` in the guides to uploads and Home Assistant.
func recipe(_ mark: String) throws -> String {
    let guides: [String] = try ["Uploads", "HomeAssistant"].map { name in
        try String(contentsOfFile: "\(checkout)/Documentation/Guides/\(name).md", encoding: .utf8)
    }
    let text: String = guides.joined(separator: "\n")
    let parts = text.split(separator: "```")
    let block = parts.enumerated().first { $0.offset % 2 == 1 && $0.element.contains(mark) }?.element
    return String(try #require(block).drop { $0 != "\n" })
}

extension ChildProcess {
    func expect(_ text: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let isThere = await waitForLog(containing: text)
        try #require(
            isThere, "no \(text) in:\n\(log.suffix(30).joined(separator: "\n"))", sourceLocation: sourceLocation)
    }
}

extension Site {
    /// Runs `body` with a started site that has this TOML too. `@DIR@` in it is the site's folder.
    static func run(_ more: String, under wrapper: [String] = [], _ body: (Site) async throws -> Void) async throws {
        let site = try await Site()
        try site.edit { $0 + more.replacing("@DIR@", with: site.directory) + "\n" }
        do {
            try await site.start(under: wrapper)
            try await body(site)
            #expect(try await site.status().ledger.balances)
        } catch {
            Issue.record("\(error)\n\(site.gateway?.log.suffix(30).joined(separator: "\n") ?? "")")
        }
        #expect(await site.terminate() == .exited(0))
        await site.end()
    }

    func edit(_ change: (String) -> String) throws {
        try MosquittoBroker.write(change(String(contentsOfFile: configuration, encoding: .utf8)), to: configuration)
    }

    func write(_ text: String, to name: String) throws {
        let file = URL(fileURLWithPath: directory + "/" + name)
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: file, options: .atomic)
    }

    func restart() async throws {
        await kill()
        try await start()
    }

    func publish(_ topic: String, _ payload: String, retain: Bool = false) async throws {
        try write(payload, to: "payload")
        let options = (payload.isEmpty ? ["-n"] : ["-f", directory + "/payload"]) + (retain ? ["-r"] : [])
        try await output(
            of: ["mosquitto_pub", "-h", "127.0.0.1", "-p", "\(broker.port)", "-q", "1", "-t", topic] + options)
    }

    /// One message of the device `meter` for each number.
    func publish(_ numbers: ClosedRange<Int>) async throws {
        let command = "mosquitto_pub -h 127.0.0.1 -p \(broker.port) -q 1 -t load/meter -l"
        try await output(of: ["sh", "-c", "seq \(numbers.lowerBound) \(numbers.upperBound) | " + command])
    }

    func document(_ target: String) async throws -> JSONValue {
        try #require(JSONValue(await launcher.get(target)))
    }

    /// Waits until these are the latest readings of their series, each as `DEVICE/METRIC VALUE UNIT`.
    func expect(_ readings: String...) async throws {
        var latest: [String] = []
        do {
            try await until("the readings are there", every: .milliseconds(50)) {
                latest = try await document("/v1/latest").elements.map {
                    "\($0.text("device"))/\($0.text("metric")) \($0["value"]?.plain ?? "")"
                        + ($0["unit"]?.string.map { " " + $0 } ?? "")
                }
                return readings.allSatisfy(latest.contains)
            }
        } catch is WaitTimeout {
            throw WaitTimeout(description: "\(readings) are not all in \(latest)")
        }
    }

    func expectInStatus(_ text: String) async throws {
        try await until("the status says \(text)", every: .milliseconds(50)) {
            try await document("/v1/status").plain.contains(text)
        }
    }

    /// Waits until so many readings are stored, and no sink lacks one.
    func expectUploaded(_ count: Int) async throws {
        try await until("\(count) readings are uploaded", every: .milliseconds(50)) {
            let ledger = try await status().ledger
            return ledger.stored == count && ledger.pending == 0
        }
    }

    /// The entry of `covey uploads --json`.
    func state(of upload: String) async throws -> JSONValue {
        try #require(await document("/v1/uploads").elements.first { $0.text("name") == upload })
    }

    /// The finding of `covey doctor`.
    func finding(of upload: String) async throws -> String {
        let doctor = try ChildProcess(Site.program, ["doctor", "--json", configuration])
        _ = await doctor.waitForExit()
        let findings = JSONValue(Array(doctor.log.filter { !$0.hasPrefix("covey: ") }.joined().utf8))
        return try #require(findings?.elements.first { $0.text("check") == "upload \(upload)" }).plain
    }

    /// A reading counts as refused only once the sink has accepted a later one, so `meter` keeps sending.
    func expectOneRefusal() async throws {
        try await until("one reading is refused", every: .milliseconds(200)) {
            try await publish(1...1)
            return try await status().ledger.sinks.values.contains { $0.refused == 1 }
        }
    }

    /// 3,000 readings, while the receiver and the gateway are killed. The gateway then returns with its data from
    /// before the upload of the second thousand, and so sends it again.
    func uploadThroughCrashes(kill killReceiver: () async throws -> Void, start startReceiver: () async throws -> Void)
        async throws
    {
        try await publish(1...1000)
        try await expectUploaded(1000)
        try await killReceiver()
        try await publish(1001...2000)
        try await expect("meter/value 2000")
        await kill()
        try await output(of: ["cp", "-a", directory + "/data", directory + "/earlier"])
        try await start()
        try await startReceiver()
        try await expectUploaded(2000)
        await kill()
        try await output(of: ["cp", "-aT", directory + "/earlier", directory + "/data"])
        try await publish(2001...3000)
        try await start()
        try await expectUploaded(3000)
    }
}

func device(_ id: String, _ driver: String, _ lines: String...) -> String {
    (["[[device]]", "id = '\(id)'", "driver = '\(driver)'"] + lines + [""]).joined(separator: "\n")
}

func upload(_ sink: String, _ lines: String...) -> String {
    (["[[upload]]", "name = '\(sink)'", "sink = '\(sink)'", "linger = '50 ms'"] + lines + [""]).joined(separator: "\n")
}
