import Environment
import Model
import TestKit
import Testing

@testable import ClusterLink

// Many containers have no IPv6.
extension LinkTests {
    @Test("Links work over IPv6", arguments: ["::1", "::"])
    func overIPv6(host: String) async throws {
        let (one, two) = (try await RunningLink(1, host: host), try await RunningLink(2, host: "::1"))
        let address = PeerAddress("[::1]:\(one.port)")!
        two.link.send(datagram: [1], to: address)
        two.link.send(frame: [2], to: address)
        try await one.inbox.wait("a datagram and a frame") { $0.datagrams.count == 1 && $0.frames.count == 1 }
        #expect(one.inbox.now.datagrams == [.init(bytes: [1], sender: two.address)])
        #expect(one.inbox.now.frames == [.init(bytes: [2], sender: two.address)])
        await one.stop()
        await two.stop()
    }

    @Test("A link that listens on all IPv6 and IPv4 addresses reaches one with IPv4 only")
    func bothKinds() async throws {
        let (one, two) = (try await RunningLink(1, host: "::"), try await RunningLink(2))
        let address = PeerAddress("127.0.0.1:\(one.port)")!
        two.link.send(datagram: [1], to: address)
        two.link.send(frame: [2], to: address)
        try await one.inbox.wait("a datagram and a frame") { $0.datagrams.count == 1 && $0.frames.count == 1 }
        #expect(one.inbox.now.datagrams == [.init(bytes: [1], sender: two.address)])
        one.link.send(datagram: [3], to: two.address)
        one.link.send(frame: [4], to: two.address)
        try await two.inbox.wait("a datagram and a frame") { $0.datagrams.count == 1 && $0.frames.count == 1 }
        #expect(two.inbox.now.datagrams == [.init(bytes: [3], sender: address)])
        await one.stop()
        await two.stop()
    }
}
