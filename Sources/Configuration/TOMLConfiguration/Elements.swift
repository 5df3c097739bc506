import ConnectorKit
import Rules
import Settings

/// Names an element of the configuration: `alarm frost`.
package struct ElementName: Hashable, Sendable, CustomStringConvertible {
    package let section: String
    package let name: String

    package init(_ section: String, _ name: String) {
        self.section = section
        self.name = name
    }

    package var description: String { "\(section) \(name)" }
}

/// The sections that both `covey.toml` and a site file may have, with their places in the file.
struct Elements {
    var site: Located<SiteConfiguration>?
    var brokers: [Located<BrokerConfiguration>] = []
    var devices: [Located<DeviceConfiguration>] = []
    var uploads: [Located<UploadConfiguration>] = []
    var buckets: [Located<StateConfiguration>] = []
    var notifiers: [Located<NotifierConfiguration>] = []
    var alarms: [Located<AlarmRule>] = []
    var controls: [Located<ControlRule>] = []
    var derived: [Located<DerivedSeries>] = []
    /// See ``GatewayConfiguration/fingerprints``.
    var fingerprints: [ElementName: String] = [:]
    /// The place of `listen` in `[api]`, which only `covey.toml` has.
    var apiPosition = TextPosition.local
    /// `false` for those of one file if the gateway may have another.
    var isComplete: Bool = true
}

extension Elements {
    /// Alarms, and as many controls and derived series. Each new series is matched against all of them.
    private static let ruleLimit = 256

    /// Second spellings, which the manual has offered. Stored site files may have them.
    private static var aliases: [String: [Alias]] {
        let id: Alias = .key("id", for: "name")
        return [
            "device": [.key("name", for: "id"), .value("home-assistant", for: "homeassistant", ofKey: "discover")],
            "upload": [
                id, .key("aggregate", for: "aggregates"), .value("home-assistant", for: "homeassistant", ofKey: "sink"),
            ],
            "alarm": [id, .key("aggregates", for: "aggregate")],
            "broker": [id], "state": [id], "notify": [id], "control": [id], "derived": [id],
        ]
    }

    init(_ document: DocumentReader, gateway: String, storage: StorageConfiguration) {
        document.resolve(Self.aliases)
        isComplete = document.otherNames == nil
        site = document.optionalSection(
            "site", inSite: true,
            "Combines the gateways of a cluster into a site for high availability: one live gateway does each task, and another takes over if it fails. A site file implies this section."
        ) { Located(SiteConfiguration($0), at: $0.position) }
        brokers = document.sections("broker", limit: 32, inSite: true, "An MQTT broker.") {
            BrokerConfiguration($0, gateway: gateway)
        }
        if let site, let address = site.value.address {
            brokers.append(Located(BrokerConfiguration(site: address, gateway: gateway), at: site.position))
        }
        devices = DeviceConfiguration.all(in: document, storage: storage)
        uploads = document.sections(
            "upload", limit: 32, inSite: true, "An upload sends readings to another system, which is called its sink.",
            UploadConfiguration.init)
        // Each bucket on disk has a file and a thread.
        buckets = document.sections(
            "state", limit: 32, inSite: true, "A bucket of shared state. Use the same settings on all gateways."
        ) {
            StateConfiguration($0, gateway: gateway)
        }
        var fingerprints: [ElementName: String] = [:]
        func record(_ section: String, _ table: TableReader) {
            if let name = table.peek("name") { fingerprints[ElementName(section, name)] = table.fingerprint }
        }
        // Each has a queue.
        notifiers = document.sections(
            "notify", limit: 16, inSite: true,
            "A notifier sends alarms and faults to people or programs. Its type depends on which keys you set."
        ) {
            record("notify", $0)
            return NotifierConfiguration($0)
        }
        alarms = document.sections(
            "alarm", limit: Self.ruleLimit, inSite: true,
            "An alarm begins when a value crosses a limit or enters a state, or a series stops reporting. It needs at least one of `above`, `below`, `is` and `silent`. Each matching series has its own alarm."
        ) { [notifiers] in
            AlarmRule($0, notifiers: notifiers.map(\.value))
        }
        controls = document.sections(
            "control", limit: Self.ruleLimit, inSite: true,
            "A control switches a relay based on a sensor, a schedule, or both. It is not a safety interlock.",
            ControlRule.init
        )
        derived = document.sections(
            "derived", limit: Self.ruleLimit, inSite: true, "A series that is computed from others."
        ) {
            DerivedSeries($0)
        }
        self.fingerprints = fingerprints
    }
}

extension GatewayConfiguration {
    /// `true` if an upload or a notifier sends to the broker.
    package func isOutlet(_ broker: BrokerConfiguration) -> Bool {
        uploads.contains { $0.target.brokerUse?.broker == broker.name }
            || monitoring.notifiers.contains { $0.target.broker == broker.name }
    }

    /// Applies the default of `publish`. The broker of a supplier or a neighbour must neither learn other values, nor
    /// switch relays.
    private func withDefaultPublish(_ broker: BrokerConfiguration) -> BrokerConfiguration {
        let ownHosts = [site?.address?.host, cluster?.advertise?.host, cluster?.listen.host]
        let isOfSite = broker.isOnThisBoard || ownHosts.contains(broker.address.host)
        guard broker.isPublishImplied, broker.control != true, !isOfSite else { return broker }
        var broker = broker
        broker.isOnlyOutlet = isOutlet(broker) && sources(at: broker.name).isEmpty
        broker.publish = !broker.isOnlyOutlet
        broker.publishesOnlyIfLocal = broker.publish
        return broker
    }

    /// Adopts the elements, and runs the checks that need all sections.
    mutating func adopt(_ elements: Elements, _ findings: Findings) {
        site = elements.site?.value
        brokers = elements.brokers.map { [backendName, gateway] in
            $0.value.shared(by: backendName, gateway: gateway.name)
        }
        devices = elements.devices.map(\.value)
        uploads = elements.uploads.map(\.value)
        buckets = elements.buckets.map(\.value)
        monitoring.notifiers = elements.notifiers.map(\.value)
        monitoring.alarms = elements.alarms.map(\.value)
        monitoring.controls = elements.controls.map(\.value)
        monitoring.derived = elements.derived.map(\.value)
        brokers = brokers.map(withDefaultPublish)
        if let index = brokers.firstIndex(where: { $0.name == ownBroker?.name }) {
            brokers[index].isSetUpByCovey = true
        }
        CommandChecks(findings: findings, configuration: self).run(elements.devices)
        CommandChecks(findings: findings, configuration: self).run(controls: elements.controls)
        CommandChecks(findings: findings, configuration: self).run(alarms: elements.alarms)
        CrossChecks(
            findings: findings, gateway: gateway.name, brokers: elements.brokers, devices: elements.devices,
            uploads: elements.uploads, cluster: cluster, hasDerivedSeries: !elements.derived.isEmpty
        ).run()
        ContactChecks(findings: findings).run(elements)
        StateChecks(findings: findings, elements: elements, hasPeers: cluster != nil).run()
        TopicChecks(findings: findings, configuration: self).run(elements)
        BackendChecks(findings: findings, configuration: self).run(elements)
        SiteChecks(findings: findings, configuration: self).run(elements)
        checkPorts(elements, findings)
    }
}
