import Settings
import Testing

@testable import TOMLConfiguration

@Suite struct SensorLimitsTests {
    private static let site = """
        [site]
        address = "192.168.1.50"
        [[device]]
        id = "pump"
        driver = "mqtt"
        topic = "tele/pump/SENSOR"
        decoder = "tasmota"
        commands = "tasmota"
        """

    private func board(_ name: String, _ entries: String = "") throws -> GatewayConfiguration {
        try loaded("[gateway]\nname = '\(name)'\n[cluster]\nkey_file = 'key'\n" + entries).merging(
            SettingsFile(bytes: Array(Self.site.utf8), path: "site")
        ) { $0 }
    }

    @Test func `a board's broker also guards the uploads, relays and client id of its peer`() throws {
        let north = try board(
            "north",
            """
            [[upload]]
            name = "office"
            sink = "mqtt"
            broker = "site"
            topic = "office/readings"
            [[control]]
            name = "fill"
            series = "tank/level"
            device = "pump"
            on_below = 20
            off_above = 80
            """)
        let south = try board("south")
        #expect(south.sensorLimits(peers: [], ofPeers: []).commands.isEmpty)

        let limits = south.sensorLimits(peers: ["north"], ofPeers: [north.limitsForPeers])
        #expect(limits.topicsOfPeers == ["office/readings"])
        #expect(limits.commands.contains("cmnd/pump/*"))
        #expect(limits.clients.contains("covey-north"))
    }
}
