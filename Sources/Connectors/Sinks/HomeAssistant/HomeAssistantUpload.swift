import ConnectorKit
import Model
import Settings
import Uploads

struct HomeAssistantUpload: SinkConnector {
    static let name = "homeassistant"
    static let isAllowedInSite = true
    static let summary = "Announces each series to Home Assistant by MQTT discovery, and publishes its current value."
    static let example = #"discovery_prefix = "homeassistant""#
    static let defaults = UploadDefaults(isRequired: false, isSerial: true)

    let broker: String
    let prefix: String
    let classes: HomeAssistantClasses
    let showsEnds: Bool

    init?(_ table: TableReader) {
        let broker = table.broker()
        prefix = table.value(
            "discovery_prefix", .topic, default: "homeassistant", inSite: true,
            "The discovery prefix in Home Assistant's MQTT settings.")
        classes =
            table.optional(
                "classes", HomeAssistantClasses.type, unset: "inferred from name and unit", inSite: true,
                "Sets the device class and state class of matching series, such as `{ \"meter/volume\" = \"water total_increasing\" }`."
            )
            ?? HomeAssistantClasses()
        let showsUnavailable = table.optional(
            "show_unavailable", .flag, unset: "`true`", inSite: true,
            "Shows an entity as unavailable while its value has ended, as after a last will or a probe's failure.")
        showsEnds = showsUnavailable ?? true
        guard let broker else { return nil }
        self.broker = broker
    }

    var place: String { "\(prefix) of broker \(broker)" }
    var brokerUse: BrokerUse? { BrokerUse(broker: broker, topic: "covey-values/series", hasSession: true) }

    func identity(node: NodeID) -> String { localIdentity(node: node) }

    func makeSink(_ context: SinkContext) throws -> any Sink {
        HomeAssistantSink(try context.requireSession(), prefix: prefix, classes: classes, showsEnds: showsEnds)
    }

    /// The check of the broker covers it. A message would change what the receiver shows.
    func probe(_ probe: SinkProbe) -> [Finding] { [] }
}
