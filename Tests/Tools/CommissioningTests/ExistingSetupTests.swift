import Commissioning
import Decoders
import Devices
import Drivers
import Glibc
import Posix
import Settings
import TOMLConfiguration
import Testing

/// Changes of a configuration that a person has written.
@Suite struct ExistingSetupTests {
    private static let own = """
        # The barn.
        [[broker]]  # Debian's
        name = "local"
        url  = "mqtt://localhost"

        # In the soil.
        [[device]]
        id = "{device}"
        driver = "mqtt"
        topic = [
            "tele/{device}/SENSOR",
        ]
        decoder = "tasmota"
        [device.rules.Level]
        scale = 2

        [[device]]
        id = "boiler"
        driver = "mqtt"
        topic = "plant/boiler"
        decoder = "number"

        [[device]]
        id = "board"
        driver = "system"
        """

    @Test(arguments: ["\n", "\r\n"])
    func `a login and a second broker leave all other settings and comments as they are`(lineBreak: String) throws {
        let existing = try existing(Self.own.replacing("\n", with: lineBreak))
        var plan = SetupPlan()
        plan.existing = existing
        #expect(plan.text == existing.text)
        plan.brokers = [
            SetupPlan.Broker(name: "local", url: "", username: "gateway", passwordFile: "/etc/covey/password"),
            SetupPlan.Broker(
                name: "nas", url: "mqtt://nas",
                devices: [ProposedDevice(id: "meter", topics: ["meter"], decoder: .json)]),
        ]
        let changed = try load(plan.text)
        #expect(changed.brokers.map(\.passwordFile) == ["/etc/covey/password", nil])
        #expect(Array(changed.devices.prefix(3)) == existing.configuration.devices)
        #expect(changed.devices.last?.mqtt?.broker == "nas")
        let lines = Set(plan.text.split(whereSeparator: \.isNewline))
        #expect(lines.isSuperset(of: Self.own.split(separator: "\n")))
    }

    @Test(arguments: [false, true]) func `a new file records the host name, and a Pi's health`(isPi: Bool) throws {
        var plan = SetupPlan()
        plan.describeNewBoard(detectsUndervoltage: isPi)
        #expect(plan.text.contains("[gateway]\nname = \"\(Paths.hostName)\"\n"))
        #expect(try load(plan.text).devices.map(\.id) == (isPi ? ["board-" + Paths.hostName] : []))
    }

    @Test func `a broker with discovery gets no devices, as they might read its topics again`() throws {
        let text = Self.own + "\n[[device]]\nid = 'z-{device}'\ndriver = 'mqtt'\ndiscover = 'zigbee2mqtt'\n"
        var proposal = DeviceProposal(
            messages([("zigbee2mqtt/bridge/state", "online")]), beside: try load(text).devices)
        proposal.addCommonFirmwares()
        #expect(proposal.devices.isEmpty)
    }

    private static let installed = """
        storage.ring_size = "64 MiB"
        [[broker]]
        name = "local"
        url = "mqtt://127.0.0.1:1883"
        [[device]]
        id = "{device}"
        driver = "mqtt"
        topic = "tele/{device}/SENSOR"
        decoder = "tasmota"

        """
    private static let emptySite = "[site]\naddress = \"192.168.1.50\"\n"

    @Test func `a joining board gives up the installed broker, but none with devices of its owner`() throws {
        try withFile(Self.installed) { path in
            var board = try SiteBoard(path: path, name: nil, force: false)
            #expect(try board.giveUpBroker(for: load("")) == false)
            #expect(try board.giveUpBroker(for: load(Self.emptySite)) == true)
            #expect(try board.planned.brokers.isEmpty)
            #expect(try board.planned.storage == load(Self.installed).storage)
        }
        try withFile(Self.own) { path in
            var board = try SiteBoard(path: path, name: nil, force: false)
            let error = #expect(throws: (any Error).self) { try board.giveUpBroker(for: load(Self.emptySite)) }
            #expect(String(describing: error).contains("not all of its devices"))
        }
    }

    @Test func `no filter is added that shares topics with one of the configuration`() throws {
        let devices = try load(Self.own.replacing("plant/boiler", with: "farm/c/+")).devices(at: "local")
        let proposal = DeviceProposal(messages([("farm/a/temp", "1"), ("farm/b/temp", "2")]), beside: devices)
        #expect(!proposal.devices.contains { $0.topics.contains("farm/{device}/temp") })
    }

    @Test func `a further prefix gets no series of the configured devices`() throws {
        let found = messages([("barn/pump/tele/LWT", "Online"), ("tele/pump/LWT", "Online")])
        #expect(DeviceProposal(found, beside: try load(Self.installed).devices).devices.map(\.id) == ["barn-{device}"])
    }

    private func existing(_ text: String) throws -> ExistingSetup {
        try #require(try withFile(text) { try ExistingSetup(path: $0) })
    }

    private func withFile<Result>(_ text: String, _ body: (_ path: String) throws -> Result) throws -> Result {
        let path = "/tmp/covey-existing-\(UInt64.random(in: .min ... .max)).toml"
        try File.replace(path, with: Array(text.utf8))
        defer { unlink(path) }
        return try body(path)
    }

    private func load(_ text: String) throws -> GatewayConfiguration {
        try GatewayConfiguration.load(text: text, path: "/etc/covey/covey.toml", files: .none).get()
    }
}
