package import Drivers
import Model
package import OutputService
import Outputs
package import Settings

/// All settings of a configuration file, with defaults filled in. These are plain values, so two configurations can be
/// compared and their difference applied.
package struct GatewayConfiguration: Hashable, Sendable {
    package var gateway: IdentityConfiguration
    package var api: APIConfiguration
    package var storage: StorageConfiguration
    /// In the order of the file; names are distinct.
    package var brokers: [BrokerConfiguration]
    /// In the order of the file; ids are distinct.
    package var devices: [DeviceConfiguration]
    /// `nil` if there is no `[cluster]`.
    package var cluster: ClusterConfiguration?
    /// In the order of the file; names are distinct.
    package var uploads: [UploadConfiguration]
    package var log: LogConfiguration
    /// In the order of the file; names are distinct.
    package var buckets: [StateConfiguration]
    package var monitoring: MonitoringConfiguration
    /// The passwords, tokens, certificates and keys that the settings name, sorted.
    package var files: [String]
    /// Notes that are not faults, in the order of the file.
    package var notes: [Fault] = []

    init(_ document: DocumentReader, inspect: FileInspection) {
        gateway = document.section("gateway", "The identity of this gateway.", IdentityConfiguration.init)
        let name = gateway.name
        api = document.section("api", "How commands, browsers and monitors reach the gateway.", APIConfiguration.init)
        storage = document.section("storage", "The ring that holds the readings.", StorageConfiguration.init)
        cluster = document.optionalSection(
            "cluster", "Gateways of a cluster copy readings to one another, and any survivor uploads them."
        ) {
            ClusterConfiguration($0, inspect: inspect)
        }
        log = document.section(
            "log", "The gateway's log, which goes to standard error or the journal.", LogConfiguration.init)
        let brokers = document.sections("broker", limit: 32, "An MQTT broker.") {
            BrokerConfiguration($0, gateway: name)
        }
        let devices = DeviceConfiguration.all(in: document, storage: storage)
        let uploads = document.sections("upload", limit: 32, "A receiver of the readings.", UploadConfiguration.init)
        self.brokers = brokers.map(\.value)
        self.devices = devices.map(\.value)
        self.uploads = uploads.map(\.value)
        // Each bucket on disk has a file and a thread.
        buckets = document.sections("state", limit: 32, "A bucket of shared state. Configure it alike on all gateways.")
        {
            StateConfiguration($0, gateway: name)
        }.map(\.value)
        monitoring = MonitoringConfiguration(document)
        files = document.findings.namedFiles.sorted()
        CommandChecks(findings: document.findings, configuration: self).run(devices)
        CrossChecks(
            findings: document.findings, gateway: name, brokers: brokers, devices: devices, uploads: uploads,
            cluster: cluster, hasDerivedSeries: !monitoring.derived.isEmpty
        ).run()
    }
}

extension GatewayConfiguration {
    package var outputs: [OutputSettings] {
        devices.compactMap { device in
            guard let gpio = device.gpio, let rules = gpio.output else { return nil }
            return OutputSettings(name: device.id, line: gpio.line, rules: rules)
        }
    }

    /// The MQTT devices that are read from this broker.
    package func sources(at broker: String) -> [MQTTSource] {
        devices.compactMap(\.mqtt).filter { $0.broker == broker }
    }

    /// `true` if other gateways may send commands to this device too.
    package func isShared(_ device: DeviceConfiguration) -> Bool {
        guard cluster != nil, let commands = device.mqtt?.commands else {
            return false
        }
        return !commands.isExclusive
    }

    /// `true` if the gateway uses the topics of shared state and commands at this broker.
    package func hasControlTopics(at broker: BrokerConfiguration) -> Bool {
        broker.control ?? (broker.publish && (!buckets.isEmpty || devices.contains(where: \.acceptsCommands)))
    }

    /// The socket of the output service. systemd removes the gateway's own folder when the gateway stops.
    package var outputsSocket: String {
        api.socket.hasPrefix("/run/covey/") ? "/run/covey-outputs/outputs.sock" : api.socket + ".outputs"
    }
}
