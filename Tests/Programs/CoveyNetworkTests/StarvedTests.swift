import APIDocuments
import FoundationEssentials
import Glibc
import Model
import TestKit
import Testing

@Suite("Slow gateways and wrong clocks", .serialized)
struct StarvedTests {
    @Test("A gateway that is stopped, or has a tenth of a processor, makes no other one look dead")
    func starved() async throws {
        let lab = try await LabNetwork(4)
        let fleet = try await Fleet(4, acks: 2, network: lab)
        try await fleet.openSink()
        try await fleet.start()
        let load = fleet.load(rate: 30)
        let victim = fleet.members[3]
        let watch = Watch(fleet)
        try await until("readings arrive from everywhere") { fleet.receiver.snapshot().byDevice.count == 4 }

        victim.process?.send(SIGSTOP)
        try await Task.sleep(for: .seconds(5))
        victim.process?.send(SIGCONT)
        try await fleet.waitUntilSettled()
        let stood = watch.troubles
        #expect(stood.allSatisfy { $0.subject == victim.name || $0.state == .suspect }, "\(stood)")

        let group = try ControlGroup()
        try group.limit(toPercent: 10)
        try group.add(try #require(victim.process).processID)
        let before = fleet.acknowledged
        // Longer than a suspicion that others confirm.
        try await until("it was starved for long enough") { fleet.acknowledged >= before + 4 * 30 * 15 }
        group.release()
        try await fleet.waitUntilSettled()
        load.cancel()
        try await load.value
        let snapshot = try await fleet.waitUntilAllUploaded()
        await watch.stop()
        #expect(watch.deaths.allSatisfy { $0.subject == victim.name }, "\(watch.deaths)")
        #expect(watch.looks.count == 4, "\(watch.looks)")
        print("starved: \(snapshot.readings) readings, \(snapshot.duplicates) came again, \(watch.troubles)")
        await fleet.end()
    }

    @Test(
        "Gateways whose clocks are years off join, replicate and upload, and continue after the clocks are corrected"
    )
    func wrongClocks() async throws {
        let lab = try await LabNetwork(4)
        let fleet = try await Fleet(4, acks: 2, network: lab)
        try await fleet.openSink()
        let offsets = [2: "-5y", 3: "+7y"]
        for (index, member) in fleet.members.enumerated() {
            try await member.start(under: offsets[index].map(Self.clock) ?? [])
        }
        try await fleet.waitUntilSettled()
        for member in fleet.members { try await member.publish(100, rate: 100) }
        try await fleet.waitUntilAllHold(400)
        _ = try await fleet.waitUntilAllUploaded()
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        let years = fleet.members.map { member -> Int in
            let times = fleet.receiver.readings().filter { $0.device == member.device }.map(\.time)
            return Int((Double(times[0].rawValue) / 1000 - Double(now.tv_sec)) / (365 * 86_400) + 100.5) - 100
        }
        #expect(years == [0, 0, -5, 7], "the clocks were really wrong")

        for index in offsets.keys.sorted() {
            try await killUnderTool(fleet.members[index])
            try await fleet.members[index].start()
        }
        try await fleet.waitUntilSettled()
        for member in fleet.members { try await member.publish(100, rate: 100) }
        try await fleet.waitUntilAllHold(800)
        let snapshot = try await fleet.waitUntilAllUploaded()
        print("wrong clocks: \(snapshot.readings) readings, \(snapshot.duplicates) came again")
        await fleet.end()
    }

    /// Kills the gateway that runs under the tool, which then cleans up and ends.
    private func killUnderTool(_ member: Member) async throws {
        let tool = try #require(member.process)
        let text = try String(
            contentsOfFile: "/proc/\(tool.processID)/task/\(tool.processID)/children", encoding: .utf8)
        let gateway = try #require(text.split(separator: " ").first.flatMap { pid_t($0) })
        #expect(kill(gateway, SIGKILL) == 0)
        _ = await tool.waitForExit()
    }

    /// Command prefix that changes a gateway's wall clock by `offset`, and not its monotonic clock. The gateway ends
    /// with this tool, which gets the signals. (The tool's library does not work alone: it changes the environment
    /// before Swift looks for the program's arguments next to it.)
    private static func clock(_ offset: String) -> [String] {
        ["/usr/bin/faketime", "-m", "--exclude-monotonic", "-f", offset, "/usr/bin/setpriv", "--pdeathsig", "KILL"]
    }
}
