import Decoders
import Devices
import Environment
import GatewaySetup
import Settings
import Model
import TOMLConfiguration

/// The devices of the shared broker in a gateway's configuration file. The daemon's own code makes the routes.
struct SiteFile {
    static let source = AnnouncementSource(.homeAssistant, base: "homeassistant")
    /// The topics that every gateway always reads begin with this.
    static let commonPrefix = "tele/"

    /// Selects the id of the plugs.
    var plugName = 0
    private var scale = 1
    private var unit = "V"
    private var readsPumps = true
    private var readsBoiler = false

    mutating func edit(using random: inout SeededRandom) {
        switch random.draw(0, 4) {
        case 0: scale += 1
        case 1: unit = unit == "V" ? "mV" : "V"
        case 2: readsBoiler.toggle()
        default: readsPumps.toggle()
        }
    }

    func routes(_ catalog: DeviceCatalog) -> [BrokerRoute] {
        var lines: [String] = []
        func device(_ id: String, _ settings: String...) {
            lines += ["[[device]]", "id = \"\(id)\"", "driver = \"mqtt\""] + settings
            // Only the messages of such devices are noted for ``DeadbandDevices``.
            lines.append("rules.\"*\" = { deadband = 0.5 }")
        }
        let number = "decoder = \"number\""
        let plug = ["", "socket-", "outlet-"][plugName % 3]
        device(plug + "{device}", "topic = \"tele/{device}/SENSOR\"", number, "rules.value = { scale = \(scale) }")
        device("found-{device}", "discover = \"home-assistant\"")
        if readsPumps { device("pump-{device}", "topic = \"pump/{device}\"", number, "unit = \"\(unit)\"") }
        if readsBoiler { device("boiler", "topic = \"plant/boiler\"", number) }
        return Self.routes(of: lines, catalog)
    }

    static func routes(of devices: [String], _ catalog: DeviceCatalog = DeviceCatalog(source)) -> [BrokerRoute] {
        let broker = ["[[broker]]", "name = \"\(SharedSite.name)\"", "url = \"mqtt://broker\""]
        let text = (broker + devices).joined(separator: "\n") + "\n"
        let loaded = GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none, zone: .utc)
        guard let routes = try? loaded.get().routes(from: SharedSite.name, catalog: { _ in catalog }) else {
            preconditionFailure("the configuration has errors: \(loaded)")
        }
        return routes
    }
}
