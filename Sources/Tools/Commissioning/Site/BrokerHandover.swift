import Decoders
import Devices
import Drivers
import Settings
import TOMLConfiguration

/// Gives the board's own mosquitto to a site. The site's address provides that broker, and only the site file may name
/// it, so its `[[broker]]` and its devices must leave `covey.toml`.
struct BrokerHandover {
    /// The name of the `[[broker]]`.
    let broker: String
    /// The indexes of its devices whose topics the site file reads already.
    private(set) var provided: [Int] = []
    /// The indexes of its other devices.
    private(set) var missing: [Int] = []
    /// The ids of the devices that the site file would read under other names, or without their settings.
    private(set) var conflicts: [String] = []

    /// `nil` if the site does not provide a broker that `local` has.
    ///
    /// - Parameters:
    ///   - text: The text of `local`.
    ///   - port: The port of the site's brokers; `nil` if it has none.
    init?(local: GatewayConfiguration, text: ConfigurationText, port: Int?, siteDevices: [DeviceConfiguration]) {
        let positions = text.positions(of: "device")
        guard let port, local.site?.address == nil, text.positions(of: "broker").count == local.brokers.count,
            positions.count == local.devices.count,
            let own = local.brokers.first(where: { $0.address.isLoopback && $0.address.port == port })
        else { return nil }
        broker = own.name
        let atSite = siteDevices.compactMap(\.mqtt).filter { $0.broker == SiteConfiguration.brokerName }
        for (index, device) in local.devices.enumerated() {
            guard let source = device.mqtt, source.broker == broker else { continue }
            let readers = atSite.filter { source.onlyDescribes || !$0.onlyDescribes }
            let read = Set(readers.flatMap(\.subscriptions))
            guard read.isSuperset(of: source.subscriptions) else {
                missing.append(index)
                continue
            }
            provided.append(index)
            // An entry that only describes has no series of its own.
            if source.onlyDescribes { continue }
            if !Self.isProvided(device, text.copy(at: positions[index]), by: siteDevices) {
                conflicts.append(device.id)
            }
        }
    }

    private static func isProvided(
        _ device: DeviceConfiguration, _ table: ConfigurationText.Table, by siteDevices: [DeviceConfiguration]
    ) -> Bool {
        var moved = table
        moved.set("broker", to: TOMLText.quoted(SiteConfiguration.brokerName))
        let file = SettingsFile(bytes: Array(moved.text.utf8), path: "/site.toml")
        let twin = FileEntries(file, beside: [ElementName("broker", SiteConfiguration.brokerName)]).devices.first
        if twin.map(siteDevices.contains) == true { return true }
        // An entry without settings of its own loses nothing. `name` is an alias of `id`.
        return device.rules.isEmpty
            && Set(table.keys).isSubset(of: ["id", "name", "driver", "broker", "topic", "decoder"])
            && siteDevices.contains { other in
                other.id == device.id && other.mqtt?.decoder == device.mqtt?.decoder
            }
    }
}
