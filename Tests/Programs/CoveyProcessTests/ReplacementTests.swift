import APIDocuments
import FoundationEssentials
import TestKit
import Testing

@Suite("Replacing a gateway whose card is lost", .serialized)
struct ReplacementTests {
    @Test("One command gives a new gateway the configuration, the identity and the readings of the lost one")
    func replace() async throws {
        let fleet = try await Fleet(3)
        try await fleet.start()
        let (lost, other) = (fleet.members[0], fleet.members[1])
        try await lost.publish(200)
        try await until("the others have copies") { try await other.status().ring.readings >= 200 }
        let node = try #require(try await other.peers().first { $0.name == lost.name }).node
        let configuration = try String(contentsOfFile: lost.configuration, encoding: .utf8)
        await lost.kill()
        lost.removeDisk()
        try FileManager.default.removeItem(atPath: lost.configuration)

        let address = "127.0.0.1:\(other.port)"
        let command = [
            "restore", lost.name, "--cluster-key", lost.keyFile, "--seed", address, "--output", lost.configuration,
        ]
        let restoring = try ChildProcess(Site.program, command)
        #expect(await restoring.waitForExit() == .exited(0), "\(restoring.log)")
        let restored = try String(contentsOfFile: lost.configuration, encoding: .utf8)
        for line in configuration.split(separator: "\n") { #expect(restored.contains(line)) }

        try await lost.start()
        try await fleet.waitUntilSettled()
        #expect(try #require(try await other.peers().first { $0.name == lost.name }).node == node)
        // On a busy machine the others may not answer the first query in time.
        try await until("its readings are back") {
            let query = try lost.runCommand(["query", "--gateway", lost.name, "--format", "csv"])
            return await query.waitForExit() == .exited(0) && query.log.count { $0.contains(lost.device) } == 200
        }
        try await fleet.openSink()
        try await fleet.waitForReadings(200)
        await fleet.end()
    }
}
