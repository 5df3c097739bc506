import Environment
import Testing

@testable import MQTTLink

@Suite struct LocalNetworkTests {
    private func isLocal(_ address: String, milliseconds: Int? = nil) -> Bool {
        let table = """
            IP address       HW type     Flags       HW address            Mask     Device
            192.168.1.20     0x1         0x0         00:00:00:00:00:00     *        eth0
            10.147.17.4      0x1         0x2         02:00:00:00:00:01     *        ztabcdef
            """
        return LocalNetwork.contains(address, roundTrip: milliseconds.map { .milliseconds($0) }, neighbours: table)
    }

    @Test func `a broker is local in an attached network or behind a near router, but not behind a VPN`() {
        #expect(isLocal("192.168.1.20") && isLocal("::1") && isLocal("192.168.7.2", milliseconds: 1))
        #expect(!isLocal("192.168.1.2") && !isLocal("10.147.17.4") && !isLocal("10.8.0.1", milliseconds: 60))
        #expect(!isLocal("203.0.113.9", milliseconds: 1))
        #expect(LocalNetwork.isOwn("127.0.0.1") && !LocalNetwork.isOwn("127.0.0.2"))
    }

    @Test(arguments: [true, false]) func `only the pauses for a local broker stay short`(isLocal: Bool) {
        var settings = ReconnectSettings()
        settings.localCap = .seconds(2)
        var pacer = ReconnectPacer(settings)
        var random = SeededRandom(seed: 1)
        let pauses = (0..<50).map { _ in pacer.failed(connectedFor: nil, isLocal: isLocal, using: &random) }
        #expect(pauses.allSatisfy { $0 <= .seconds(2) } == isLocal)
    }
}
