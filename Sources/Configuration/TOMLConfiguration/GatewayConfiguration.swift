import ConnectorKit
package import Drivers
import HTTPClient
import Model
import Rules
package import Settings

/// All settings of a configuration file, with defaults filled in. These are plain values, so two configurations can be
/// compared and their difference applied.
package struct GatewayConfiguration: Hashable, Sendable {
    package var gateway: IdentityConfiguration
    package var api: APIConfiguration
    package var storage: StorageConfiguration
    /// In the order of the file; names are distinct.
    package var brokers: [BrokerConfiguration] = []

    /// In the order of the file; ids are distinct.
    package var devices: [DeviceConfiguration] {
        get { deviceList.all }
        set { deviceList = DeviceList(newValue) }
    }
    private var deviceList: DeviceList = .init([])

    /// `nil` if there is no `[cluster]`.
    package var cluster: ClusterConfiguration?
    /// In the order of the file; names are distinct.
    package var uploads: [UploadConfiguration] = []

    package var log: LogConfiguration
    /// In the order of the file; names are distinct.
    package var buckets: [StateConfiguration] = []

    package var monitoring = MonitoringConfiguration()
    /// `nil` for a gateway that does all of its work itself.
    package var site: SiteConfiguration?
    /// The folder of `covey.toml`.
    @Incidental package var folder = "/"
    /// `covey.toml` as it was read.
    @Incidental package internal(set) var file: SettingsFile? = nil
    /// The elements that come from the site file.
    package var siteElements: Set<ElementName> = []
    /// The text of each notifier of `covey.toml`. Gateways share the work of those that are equal.
    @Incidental package var fingerprints: [ElementName: String] = [:]
    /// All files that the settings depend on.
    @Incidental package var namedFiles: [NamedFile] = []
    /// Notes that are not faults, in the order of the file.
    package var notes: [Diagnostic] = []
    /// The notes about the site file.
    package var siteNotes: [Diagnostic] = []
    /// What the entries of `covey.toml` name in vain, and those of the site file. One without its broker is left out.
    package internal(set) var missingNames: [MissingName] = []
    package internal(set) var missingSiteNames: [MissingName] = []

    /// The element with this id, which may contain `{device}`.
    package func device(configuredAs id: String) -> DeviceConfiguration? { deviceList[id] }

    /// Returns the element with this id, or else all patterns that a device with this id fits.
    package func elements(of id: String) -> [DeviceConfiguration] {
        deviceList[id].map { [$0] } ?? deviceList.patterns(matching: id)
    }

    init(_ document: DocumentReader, inspect: FileInspection) {
        gateway = document.section("gateway", "The identity of this gateway.", IdentityConfiguration.init)

        let locatedAPI = document.section(
            "api", "The addresses at which the command line, browsers and monitoring tools reach the gateway."
        ) {
            Located(APIConfiguration($0), at: $0.valuePosition("listen"))
        }
        api = locatedAPI.value
        storage = document.section(
            "storage", "Readings are stored in the ring, a file of fixed size.", StorageConfiguration.init)
        cluster = document.optionalSection(
            "cluster",
            "The gateways of a cluster replicate their readings, so that any surviving gateway can upload them."
        ) {
            ClusterConfiguration($0, inspect: inspect)
        }
        log = document.section(
            "log", "The gateway's log, which goes to standard error or the journal.", LogConfiguration.init)
        if cluster != nil || document.has("site") { document.otherNames = document.otherNames ?? [:] }
        var elements = Elements(document, gateway: gateway.name, storage: storage)
        elements.apiPosition = locatedAPI.position
        monitoring.traces = document.optionalSection(
            "traces", "Exports an OpenTelemetry span for each commit and each upload over OTLP/HTTP."
        ) {
            HTTPSinkConfiguration($0, example: "http://127.0.0.1:4318/v1/traces")
        }
        namedFiles = document.findings.namedFiles
        folder = document.folder
        fingerprints = elements.fingerprints
        missingNames = document.missingNames
        // Rules may name the devices that wait for a broker of the site file. The merge checks them.
        adopt(elements, missingNames.contains { $0.section == "broker" } ? .discarded : document.findings)
    }
}

extension GatewayConfiguration {
    /// The passwords, tokens, certificates and keys that the settings name, sorted.
    package var files: [String] { paths(of: .credential) }

    /// The paths of the named files with this role, sorted and distinct.
    package func paths(of role: NamedFile.Role) -> [String] {
        Set(namedFiles.filter { $0.role == role }.map(\.path)).sorted()
    }

    /// The MQTT devices that are read from this broker.
    package func sources(at broker: String) -> [MQTTSource] { devices(at: broker).compactMap(\.mqtt) }

    /// The elements that read from this broker.
    package func devices(at broker: String) -> [DeviceConfiguration] {
        let feed = BrokerConfiguration.feed(of: broker)
        return devices.filter { $0.mqtt?.broker == feed }
    }

    /// `true` if other gateways may send commands to this device too.
    package func isShared(_ device: DeviceConfiguration) -> Bool {
        cluster != nil && device.source.commandTerms?.isExclusive == false
    }

    /// `true` if the gateway uses the topics of shared state and commands at this broker.
    package func hasControlTopics(at broker: BrokerConfiguration) -> Bool {
        broker.control
            ?? (broker.publish && (broker.siteName == nil || !sources(at: broker.name).isEmpty)
                && (broker.siteAddress != nil || !buckets.isEmpty || devices.contains(where: \.acceptsCommands)))
    }

    /// The socket of the output service. systemd removes the gateway's own folder when the gateway stops.
    package var outputsSocket: String {
        api.socket.hasPrefix("/run/covey/") ? "/run/covey-outputs/outputs.sock" : api.socket + ".outputs"
    }
}

/// A member that depends on how a file is written, and not on what it means. It takes no part in comparisons.
@propertyWrapper
package struct Incidental<Wrapped: Sendable>: Hashable, Sendable {
    package var wrappedValue: Wrapped

    package init(wrappedValue: Wrapped) { self.wrappedValue = wrappedValue }

    package static func == (left: Incidental, right: Incidental) -> Bool { true }

    package func hash(into hasher: inout Hasher) {}
}
