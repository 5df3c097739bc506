import GatewaySetup
import Model
import Rules
import Settings
import Testing

@testable import TOMLConfiguration

/// The loss of a broker or a bridge must concern only the devices that are certainly behind it.
@Suite struct DeviceRouteTests {
    private func configuration(zigbeeID: String, tasmotaID: String) throws -> GatewayConfiguration {
        let text = """
            [[broker]]
            name = "house"
            url = "mqtt://a:1883"
            [[broker]]
            name = "barn"
            url = "mqtt://b:1883"
            [[device]]
            id = "\(zigbeeID)"
            driver = "mqtt"
            decoder = "zigbee2mqtt"
            broker = "house"
            [[device]]
            id = "\(tasmotaID)"
            driver = "mqtt"
            decoder = "tasmota"
            topic = "tele/{device}/SENSOR"
            broker = "barn"
            """
        return try GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none).get()
    }

    @Test(arguments: ["{device}", "door"]) func `entries with one id leave the way of a device open`(id: String) throws
    {
        let configuration = try configuration(zigbeeID: "{device}", tasmotaID: "{device}")
        #expect(configuration.route(of: id) == .unknown && configuration.bridge(of: id) == nil)
    }

    @Test func `a gateway knows the way of a device that only its peer has met`() throws {
        let configuration = try configuration(zigbeeID: "z-{device}", tasmotaID: "t-{device}")
        #expect(["z-door", "t-shed"].map(configuration.route) == [.broker("house"), .broker("barn")])
        #expect(["z-door", "t-shed"].map(configuration.bridge) == [DeviceID("z-bridge"), nil])
    }
}
