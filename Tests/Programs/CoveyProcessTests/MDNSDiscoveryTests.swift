import APIDocuments
import TestKit
import Testing

@Suite("Discovery by mDNS", .serialized)
struct MDNSDiscoveryTests {
    @Test("Two gateways with the same key find each other without seeds, through real Avahi daemons")
    func findEachOther() async throws {
        let network = try await AvahiNetwork()
        let (one, two) = (network.machines[0], network.machines[1])
        let key = "\(network.directory)/key"
        try await Fleet.makeKey(at: key)
        for machine in network.machines { try await machine.startAvahi() }
        for machine in network.machines { try await machine.startGateway(key: key) }
        for machine in network.machines {
            try await until("\(machine.name) has met the other") { try await machine.status().alivePeers.count == 1 }
        }
        // The other may have found it first.
        try await until("it is announced, and has found the other") {
            let mdns = try await one.status().cluster?.mdns
            return mdns?.isAnnounced == true && mdns?.found == 1
        }
        let mdns = try await one.status().cluster?.mdns
        #expect(mdns?.foreign == 0)
        #expect(mdns?.error == nil)

        // A gateway that stops removes its announcement.
        await two.stopGateway()
        try await until("the announcement is gone") { try await one.status().cluster?.mdns?.found == 0 }
        await one.stopGateway()
    }

    @Test("A gateway with another key is counted as foreign, and not contacted")
    func passesStrangersOver() async throws {
        let network = try await AvahiNetwork()
        for machine in network.machines {
            let key = "\(network.directory)/\(machine.name).key"
            try await Fleet.makeKey(at: key)
            try await machine.startAvahi()
            try await machine.startGateway(key: key)
        }
        for machine in network.machines {
            try await until("\(machine.name) sees a stranger") {
                try await machine.status().cluster?.mdns?.foreign == 1
            }
            let status = try await machine.status()
            #expect(status.cluster?.mdns?.found == 0)
            #expect(status.peers.isEmpty)
            // No gateway has contacted the other, so there is nothing to refuse.
            #expect(status.cluster?.link?.refused == [:])
        }
        for machine in network.machines { await machine.stopGateway() }
    }

    @Test("Without Avahi a gateway warns once, and announces itself when Avahi starts or returns")
    func waitsForAvahi() async throws {
        let network = try await AvahiNetwork()
        let (one, two) = (network.machines[0], network.machines[1])
        let key = "\(network.directory)/key"
        try await Fleet.makeKey(at: key)
        try await two.startAvahi()
        try await two.startGateway(key: key)
        try await one.startGateway(key: key)
        let warning = "no gateways are found by mDNS: "
        try await within(hangLimit, "the log says that there is no Avahi") {
            await one.gateway?.waitForLog(containing: warning)
        }
        let status = try await one.status()
        #expect(status.health == .degraded)
        #expect(status.reasons.contains { $0.hasPrefix(warning) })
        #expect(status.cluster?.mdns?.isAnnounced == false)

        try await one.startAvahi()
        try await until("they have met") { try await one.status().alivePeers.count == 1 }
        #expect(one.gateway?.log.count { $0.contains(warning) } == 1)
        #expect(try await one.status().reasons.contains { $0.hasPrefix(warning) } == false)

        await one.stopAvahi()
        try await until("it notices") { try await one.status().cluster?.mdns?.error != nil }
        // On a busy machine the other may be suspected for a moment.
        try await until("they still see each other") { try await one.status().alivePeers.count == 1 }
        try await one.startAvahi()
        try await until("it announces itself again") { try await one.status().cluster?.mdns?.isAnnounced == true }
        for machine in network.machines { await machine.stopGateway() }
    }
}
