import Model
import Glibc
import TestKit
import Testing

@testable import covey

/// `covey doctor` with real brokers and receivers.
@Suite(.timeLimit(.minutes(10))) struct DoctorTests {
    /// The findings, by check.
    private typealias Findings = [String: (result: String, text: String, remedy: String?)]

    @Test func `each part of a configuration is checked, beside a running gateway and without one`() async throws {
        let site = try await Site()
        let stopped = try await doctor(site.configuration)
        #expect(stopped.findings["gateway"]?.remedy == "covey run --config \(site.configuration)", "\(stopped)")
        #expect(stopped.findings["broker local"]?.text.contains("keeps sessions, 1 subscription") == true, "\(stopped)")
        let lines = try await Child.run(["doctor", site.configuration]).output
        #expect(lines.contains(/warning +broker local +port \d+ is open only on the loopback address/), "\(lines)")
        #expect(stopped.findings["upload cloud"]?.result == "ok", "\(stopped)")
        #expect(stopped.findings["clock"]?.result == "ok", "clock = \"always\": \(stopped)")

        try await site.start()
        let running = try await doctor(site.configuration)
        #expect(running.findings["gateway"]?.result == "ok", "\(running)")
        #expect(running.findings["storage"]?.result == "ok", "\(running)")
        #expect(running.code == 0, "\(running)")
        #expect(site.receiver.snapshot().readings == 0)
        await site.end()
    }

    @Test func `a problem is exit code 1, with the part, the reason and what to do`() async throws {
        let port = try MosquittoBroker.freePort()
        let receiver = HTTPReceiver()
        let sink = try await receiver.start()
        try await withFolder { folder in
            let path = folder + "/covey.toml"
            let text = """
                [gateway]
                data_dir = "/dev/shm"
                [api]
                socket = "\(folder)/api.sock"
                listen = "127.0.0.1:\(sink)"
                [[broker]]
                name = "local"
                url = "mqtt://127.0.0.1:\(port)"
                [[device]]
                id = "door"
                driver = "gpio"
                chip = "gpiochip999"
                line = 1
                [[upload]]
                name = "cloud"
                sink = "http"
                url = "http://127.0.0.1:\(port)/"
                [[upload]]
                name = "archive"
                sink = "file"
                path = "\(folder)/none/a.jsonl"

                """
            try MosquittoBroker.write(text, to: path)
            let outcome = try await doctor(path)
            #expect(outcome.code == 1)
            for (check, text) in [
                ("storage", "in memory"), ("gpio door", "no chip gpiochip999"), ("broker local", "nothing listens"),
                ("upload cloud", "connection refused"), ("upload archive", "no folder"), ("port \(sink)", "in use"),
            ] {
                let finding = outcome.findings[check]
                #expect(finding?.result == "problem" && finding?.text.contains(text) == true, "\(check): \(outcome)")
            }
            let lines = try await Child.run(["doctor", path]).output.split(separator: "\n")
            #expect(lines.count == outcome.count && lines.allSatisfy { $0.contains(/^(ok|warning|problem) +\w/) })
        }
        await receiver.stop()
    }

    @Test func `what hangs is reported, and the command ends`() async throws {
        let broker = try MosquittoBroker()
        try await broker.start()
        try await withFolder { folder in
            let path = folder + "/covey.toml"
            let text = """
                [gateway]
                data_dir = "\(folder)"
                [api]
                socket = "\(folder)/api.sock"
                [[broker]]
                name = "local"
                url = "mqtt://127.0.0.1:\(broker.port)"
                [[upload]]
                name = "cloud"
                sink = "http"
                url = "http://127.0.0.1:\(broker.port)/"

                """
            try MosquittoBroker.write(text, to: path)
            // The kernel still accepts connections.
            broker.freeze()
            let start = ContinuousClock.now
            let outcome = try await doctor(path)
            #expect(ContinuousClock.now - start < .seconds(19), "Child gives up after 20 s without output")
            #expect(outcome.code == 1)
            #expect(outcome.findings["broker local"]?.text.contains("no answer") == true, "\(outcome)")
            #expect(outcome.findings["upload cloud"]?.text.contains("no answer") == true, "\(outcome)")
        }
        await broker.stop()
    }

    @Test func `a configuration with faults is a problem`() async throws {
        try await withFolder { folder in
            let path = folder + "/covey.toml"
            try MosquittoBroker.write("[gatway]\n", to: path)
            let outcome = try await doctor(path)
            #expect(outcome.code == 1 && outcome.findings["configuration"]?.text.contains("gateway") == true)
        }
        let missing = try await doctor("/tmp/covey-no-such.toml")
        #expect(missing.code == 1 && missing.findings["configuration"]?.result == "problem")
    }

    private func doctor(_ path: String) async throws -> (code: Int32, count: Int, findings: Findings) {
        let outcome = try await Child.run(["doctor", path, "--json"])
        let elements = try #require(JSONValue(outcome.output.utf8), "\(outcome)").elements
        var findings: Findings = [:]
        for element in elements {
            let check = try #require(element["check"]?.string)
            let (result, text) = (element["result"]?.string, element["text"]?.string)
            // The first finding of a part is the most important one.
            guard findings[check] == nil else { continue }
            findings[check] = (try #require(result), try #require(text), element["remedy"]?.string)
        }
        return (outcome.code, elements.count, findings)
    }
}
