import TestKit
import Testing

@testable import PlantSimulator

@Suite struct LiveCaseTests {
    /// Each product, and both cases that pass and cases that are listed as failing.
    private static let names = [
        "Readings/each-product", "Readings/queued-during-stop", "Relays/sensor-loses-power", "Relays/relay-reboots",
        "Alarms/open-door-and-bridge-restart", "States/online-again-with-alarm",
        "Relays/window-after-bridge-restart", "Relays/alarm-loses-probe", "Relays/timer-ends-override",
        "Alarms/bridge-stuck-offline", "Readings/buffer-every-second", "States/online-again",
    ]

    /// They run at the same time, and take seven minutes.
    @Test func `the real program gives the simulator's result`() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for name in Self.names { group.addTask { try await Self.compare(name, restarts: false) } }
            group.addTask { try await Self.compare("Relays/sensor-loses-power", restarts: true) }
        }
    }

    private static func compare(_ name: String, restarts: Bool) async throws {
        let tests = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        let story = try Case(path: "/\(tests)/Cases/\(name).toml")
        let options = [TestKit.Site.stampsOption, "queue_qos0_messages true", "max_inflight_messages 4096"]
        let broker = try MosquittoBroker(options: options)
        try await broker.start()
        try await onThread {
            let site = try LiveSite(story, broker: broker)
            let (live, simulated) = (
                CaseRun(story, on: site), CaseRun(story, on: PlantSimulator.Site(story, boards: 1))
            )
            for run in [live, simulated] where restarts { run.disturb(at: story.moments[0], as: .restart) }
            let expected = simulated.finish()
            site.run(until: live.end)
            print(name, restarts ? "with a restart" : "", "simulated:", expected, "real:", live.findings)
            #expect(live.findings.map(withoutTimes) == expected.map(withoutTimes), "\(name)")
        }
    }

    private static func withoutTimes(_ finding: CaseRun.Finding) -> Substring {
        finding.description.split(separator: " at ")[0]
    }
}
