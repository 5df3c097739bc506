import APIDocuments
import TestKit
import Testing

@Suite(.timeLimit(.minutes(10))) struct ServiceSearchTests {
    @Test func `covey init names the gateways that other machines announce, and not its own`() async throws {
        let network = try await AvahiNetwork()
        let (one, two) = (network.machines[0], network.machines[1])
        let key = "\(network.directory)/key"
        try await Fleet.makeKey(at: key)
        for machine in network.machines {
            try await machine.startAvahi()
            try await machine.startGateway(key: key)
        }
        try await until("\(two.name) has met \(one.name)") { try await two.status().alivePeers.count == 1 }
        let process = try #require(two.gateway).processID
        let command = [
            "--target=\(process)", "--net", "/usr/bin/env",
            "DBUS_SYSTEM_BUS_ADDRESS=unix:path=\(network.directory)/\(two.name).bus", Site.program, "init", "--yes",
            "--wait", "1", "--output", "\(network.directory)/new.toml",
        ]
        let search = try ChildProcess("/usr/bin/nsenter", command)
        // There is no sensor on this network, which is no fault.
        #expect(await search.waitForExit() == .exited(0))
        #expect(search.log.contains { $0.hasPrefix("gateway \(one.name) at ") }, "\(search.log)")
        #expect(!search.log.contains { $0.hasPrefix("gateway \(two.name) ") }, "\(search.log)")
        for machine in network.machines { await machine.stopGateway() }
    }
}
