import Model
import Settings
import TOMLConfiguration
import Testing

@testable import GatewayStatus

@Suite struct DifferenceTests {
    private static let common =
        "[[broker]]\nname = 'b'\nurl = 'mqtt://b'\n[[device]]\nid = '{device}'\ndriver = 'mqtt'\ndecoder = 'tasmota'\n"
    private static let file = "[[upload]]\nname = 'log'\nsink = 'file'\npath = 'f'\n"

    private static func alarm(_ series: String, below: Int = 2) -> String {
        "[[alarm]]\nname = 'frost'\nseries = '\(series)'\nbelow = \(below)\n"
    }

    private static func sum(_ inputs: String) -> String {
        "[[derived]]\nname = 'all'\nfunction = 'sum'\nseries = [\(inputs)]\n"
    }

    private static func tank(_ id: String) -> String {
        "[[device]]\nid = '\(id)'\ndriver = 'mqtt'\ntopic = 'tank'\ndecoder = 'number'\n"
    }

    private static func meter(_ host: String, unit: Int = 1) -> String {
        "[[device]]\nid = 'm'\ndriver = 'modbus'\nhost = '\(host)'\nunit_id = \(unit)\nregisters.u = { address = 0 }\n"
    }

    /// North stores `shed/t` from the broker and its own `door/t`; south stores its own `well/t`.
    private func differences(_ north: String, _ south: String, isShared: Bool = true) throws -> [String] {
        func side(_ name: String, _ text: String, _ devices: [String]) throws -> Differences.Side {
            Differences.Side(
                name: name,
                configuration: try GatewayConfiguration.load(text: Self.common + text, path: "/c", files: .none).get(),
                series: devices.map { Series(device: DeviceID($0), metric: "t") })
        }
        return try Differences(
            own: side("north", north, ["shed", "door"]), peer: side("south", south, ["well"]),
            sharedBrokers: isShared ? ["b"] : [], elements: [DeviceID("shed"): "{device}", DeviceID("door"): "door"]
        ).conditions.map(\.text)
    }

    @Test(arguments: [
        (alarm("*/t"), "", "alarm frost is missing on south, which may store shed/t"),
        (alarm("well/t"), "", "alarm frost is missing on south, which may store well/t"),
        (alarm("*/t"), alarm("*/t", below: 3), "alarm frost differs between north and south in below"),
        (sum("'well/t', 'door/t'"), "", "derived all is missing on south, which may store well/t"),
        (sum("'shed/t'"), sum("'well/t'"), "derived all differs between north and south in series"),
        ("rules.t = { scale = 2 }", "", "the device of tele/+/SENSOR differs between north and south in rules"),
        (
            tank("a"), tank("b"),
            "the device of tank differs between north and south in id, so each message is stored twice"
        ),
        (
            meter("Meter.local"), meter("meter.local:502"),
            "north and south both poll holding register 0 of unit 1 at meter.local:502"
        ),
    ])
    func `a difference that changes results is named`(north: String, south: String, text: String) throws {
        #expect(try differences(north, south) == [text])
    }

    @Test(arguments: [
        (alarm("*/t") + file, alarm("*/t")), (alarm("door/t"), ""), (sum("'door/t', 'well/t'"), ""),
        ("priority = 1", ""),
        (tank("a"), ""), (meter("127.0.0.1"), meter("127.0.0.1")), (meter("m"), meter("m", unit: 2)),
        (meter("m"), meter("m").replacing("address = 0", with: "address = 9")),
    ])
    func `other differences are not`(north: String, south: String) throws {
        #expect(try differences(north, south) == [])
    }

    @Test func `gateways with brokers of their own need nothing alike`() throws {
        #expect(try differences("rules.t = { scale = 2 }\n" + Self.alarm("*/t"), "", isShared: false) == [])
    }
}
