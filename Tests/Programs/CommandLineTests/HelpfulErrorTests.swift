import Console
import HTTPAPI
import GatewaySetup
import Model
import Testing

@testable import APIClient
@testable import covey

@Suite struct HelpfulErrorTests {
    @Test(arguments: [
        (["staus"], "unknown command \"staus\"; did you mean covey status?"),
        (["Latest"], "unknown command \"Latest\"; did you mean covey latest?"),
        (["key", "genrate", "x"], "unknown command \"genrate\"; did you mean covey key generate?"),
        (["fly"], "unknown command \"fly\"; the commands are init, edit, check"),
    ])
    func `a mistyped command is reported with the closest one`(words: [String], message: String) async throws {
        let outcome = try await Child.run(words)
        #expect(outcome.code == 2)
        #expect(outcome.errors.hasPrefix("covey: " + message), "\(outcome)")
    }

    @Test(arguments: [
        ("query", "sol-3", "did you mean soil-3?"), ("query", "soil-3/mosture", "did you mean soil-3/moisture?"),
        ("latest", "plugg", "did you mean plug?"), ("latest", "soil-3/x*", "metrics of soil-3: moisture"),
        ("query", "nothing-like-it", #"known devices: 'door, "front"', plug, soil-3"#),
    ])
    func `a pattern that matches nothing is an error that lists known names`(
        command: String, glob: String, help: String
    ) async throws {
        // The daemon returns nothing for the pattern, but these readings without one.
        var daemon = FakeDaemon(latestReadings: Samples.readings)
        daemon.filtersLatest = true
        let outcome = try await ask(daemon, [command, glob])
        #expect(outcome.code == 2, "\(outcome)")
        #expect(outcome.errors == "covey: nothing matches \"\(glob)\"; \(help)\n")
    }

    @Test func `an unknown name is an error only if all gateways were searched over all of time`()
        async throws
    {
        var daemon = FakeDaemon(peersText: #"[{"name":"shed","state":"alive"}]"#, latestReadings: Samples.readings)
        daemon.filtersLatest = true
        let remark = "covey: nothing matches \"sol-3\"; did you mean soil-3?\n"
        let all = try await ask(daemon, ["query", "sol-3"])
        #expect(all.code == 2 && all.errors == remark)
        let late = try await ask(daemon, ["query", "sol-3", "--since", "1h"])
        #expect(late.code == 0 && late.errors == "covey: no readings in that time\n" + remark, "\(late)")
        daemon.readings = [#"{"note":"the answer may be partial"}"#]
        let partial = try await ask(daemon, ["query", "sol-3"])
        #expect(partial.code == 0 && partial.errors.hasSuffix("covey: no readings\n" + remark), "\(partial)")
    }

    @Test func `an unknown pattern next to a valid one is a remark`() async throws {
        var daemon = FakeDaemon(latestReadings: Samples.readings)
        daemon.filtersLatest = true
        let outcome = try await ask(daemon, ["latest", "soil-3", "plugg"])
        #expect(outcome.code == 0)
        #expect(outcome.output.contains("moisture"))
        #expect(outcome.errors == "covey: nothing matches \"plugg\"; did you mean plug?\n")
    }

    @Test func `a pattern for a device without readings is valid`() async throws {
        let outcome = try await ask(FakeDaemon(devicesText: Samples.devices), ["query", "soil-*"])
        #expect(outcome.code == 0)
        #expect(outcome.errors == "covey: no readings\n")
    }

    @Test func `invalid ranges are reported in local time`() async throws {
        let now = UnixTime.now
        let daemon = FakeDaemon(statusText: #"{"health":"ok","ring":{"oldest_t":\#(now.rawValue - 60_000)}}"#)
        for (options, message) in [
            (
                ["--since", "2001-09-09T08:00", "--until", "2001-09-09T07:00"],
                "(2001-09-09 08:00:00) is not before --until"
            ),
            (["--since", "2999-01-01"], "--since (2999-01-01 00:00:00) is in the future"),
            (["--until", "1h"], "is before the oldest reading held"),
        ] {
            let outcome = try await ask(daemon, ["query"] + options)
            #expect(outcome.code == 2 && outcome.errors.contains(message), "\(outcome)")
        }
        let outcome = try await ask(daemon, ["query", "--since", "1h"])
        #expect(outcome.code == 0 && outcome.errors == "covey: no readings in that time\n", "\(outcome)")
    }

    @Test func `a denied connection is reported with the group to join`() {
        let path = "/run/covey/covey.sock"
        #expect(
            SocketDiagnosis.denied(path, .init(group: "covey", user: "ada"))
                == "\(path): permission denied: you are not in group covey: sudo usermod -aG covey ada, then log in again"
        )
        #expect(
            SocketDiagnosis.denied(path, .init(group: "covey", user: "ada", isMember: true)).hasSuffix("log in again"))
        #expect(SocketDiagnosis.denied(path, .init()).hasSuffix("try it with sudo"))
    }

    @Test func `a file in place of the socket is reported`() async throws {
        let outcome = try await Child.run(["status", "--socket", "/etc/passwd"])
        #expect(outcome.code == 3)
        #expect(outcome.errors == "covey: no gateway answers at /etc/passwd: that is a file, not a socket\n")
    }

    @Test func `version --json prints one object, and latest --history needs --json`() async throws {
        let outcome = try await Child.run(["version", "--json"])
        #expect(JSONValue(outcome.output.utf8)?["version"]?.string == programVersion)
        #expect(try await Child.run(["latest", "--history"]).code == 2)
    }
}
