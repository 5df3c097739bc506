// Pure.
import ConnectorKit
import Decoders
import Devices
import Drivers
package import MQTTLink
package import Model
package import Settings
package import TOMLConfiguration

/// The configuration in effect, and the result of the last reload. A reload is one step, which returns the actions to
/// take.
package struct RunningConfiguration: Sendable {
    /// The reason why a new configuration is not used.
    package struct Refusal: Sendable {
        /// Anybody may read it.
        package let reason: String
        /// The errors of the file, one line each. They quote its values, which may be misplaced secrets.
        package var errors: [String] = []
        /// What to do; `nil` if `covey check` says that.
        package var remedy: String?

        package init(_ reason: String, remedy: String? = nil) {
            self.reason = reason
            self.remedy = remedy
        }

        package init(_ faults: ConfigurationErrors) {
            let count = faults.errors.count == 1 ? "an error" : "\(faults.errors.count) errors, the first"
            reason = "\(faults.path) has \(count) in line \(faults.errors.first?.line ?? 1); run sudo covey check"
            errors = faults.lines
        }
    }

    /// The configuration at the start. Its settings stay in effect where a change needs a restart.
    package let started: GatewayConfiguration
    package private(set) var current: GatewayConfiguration
    /// Wall time at which ``current`` was applied.
    package private(set) var since: UnixTime
    /// `nil` if the last reload was applied.
    package var refusal: Refusal?
    /// Changed settings in the file that need a restart.
    package private(set) var waiting: [String] = []
    /// Increases with each reload.
    package private(set) var edition = 0

    package init(_ started: GatewayConfiguration, since: UnixTime) {
        self.started = started
        current = started
        self.since = since
    }

    /// Applies a new file. `moment`: the wall time.
    ///
    /// - Returns: The actions for the running gateway, in the order of ``ReloadSteps``.
    package mutating func reload(_ new: GatewayConfiguration, at moment: UnixTime) -> ReloadSteps {
        let change = ConfigurationChange(started: started, new: new)
        let steps = ReloadSteps(from: current, to: change.applied)
        (current, since, refusal, waiting) = (change.applied, moment, nil, change.waiting)
        edition += 1
        return steps
    }

    /// Records a further change that needs a restart, until the next reload.
    package mutating func postpone(_ change: String) { waiting.append(change) }
}

/// The actions of a reload, in this order: new devices, so that messages find them; then brokers and uploads; and last
/// the removed or changed devices, when no message can create them again.
package struct ReloadSteps: Sendable {
    package let old: GatewayConfiguration
    package let new: GatewayConfiguration

    init(from old: GatewayConfiguration, to new: GatewayConfiguration) {
        self.old = old
        self.new = new
    }

    /// Devices of the new configuration, without patterns. Ignore those that already run.
    package var namedDevices: [DeviceConfiguration] { new.devices.filter { !$0.isPattern } }

    /// Brokers that no device uses any more, and those of boards that have left the site.
    package var unusedBrokers: [BrokerConfiguration] {
        let used = Set(usedBrokers.map(\.name))
        return old.brokers.filter { !used.contains($0.name) }
    }

    /// Brokers with at least one device.
    package var usedBrokers: [BrokerConfiguration] { new.brokers.filter { new.reads(from: $0.name) } }

    /// The uploads that the core must drop and add, and those that only need a new sink. Most need one even with the
    /// same settings, because tokens and certificates may have changed in files with the same names.
    package var uploads: (removed: [UploadConfiguration], added: [UploadConfiguration], remade: [UploadConfiguration]) {
        func stays(_ was: UploadConfiguration, _ now: UploadConfiguration) -> Bool {
            guard now.isSameSink(as: was), old.duty(of: was) == new.duty(of: now) else { return false }
            return old.sessionSettings(of: was) == new.sessionSettings(of: now)
        }
        let kept = new.uploads.filter { now in old.uploads.contains { stays($0, now) } }
        return (
            old.uploads.filter { was in !kept.contains { $0.name == was.name } },
            new.uploads.filter { !kept.contains($0) },
            kept.filter { $0.target.isRemadeByReload || !old.uploads.contains($0) }
        )
    }

    /// The drivers of elements with `{device}` that are removed, changed or new.
    package var patternDrivers: (stopped: [DeviceConfiguration], started: [DeviceConfiguration]) {
        func difference(_ one: GatewayConfiguration, _ other: GatewayConfiguration) -> [DeviceConfiguration] {
            one.devices.filter {
                $0.isPattern && $0.hasDriver && other.device(configuredAs: $0.id)?.source.isEqual(to: $0.source) != true
            }
        }
        return (difference(old, new), difference(new, old))
    }

    package enum DeviceChange: Hashable, Sendable {
        case none
        /// Only the limits changed. The driver or broker continues.
        case policy(DeviceConfiguration)
        case all(DeviceConfiguration)
        case removed
    }

    /// The change for a running device.
    ///
    /// - Parameter pattern: The id of the element that created the device. A device that was discovered by its topic
    ///   may have its own element in the new configuration.
    package func change(of device: DeviceID, configuredAs pattern: String) -> DeviceChange {
        guard let now = new.device(configuredAs: pattern) ?? new.device(configuredAs: device.rawValue) else {
            return .removed
        }
        // A device without an element in the old configuration has just been added.
        guard let was = old.device(configuredAs: pattern), was != now else { return .none }
        return now.hasDriver && now.source.isEqual(to: was.source) ? .policy(now) : .all(now)
    }
}

extension GatewayConfiguration {
    /// `true` if any device uses this broker. The site's broker on this board is always read, which shows whether it
    /// lives.
    package func reads(from broker: String) -> Bool {
        let feed = BrokerConfiguration.feed(of: broker)
        return devices.contains { $0.mqtt?.broker == feed }
            || broker == SiteConfiguration.brokerName && site?.address != nil
    }

    /// The connection of an upload that has one of its own.
    package func sessionSettings(of upload: UploadConfiguration) -> BrokerSettings? {
        brokers.first { $0.name == upload.target.sessionBroker }?.settings(
            clientSuffix: "upload-" + upload.name, publishes: true)
    }
}

extension DeviceConfiguration {
    /// `true` if the element creates a device for each name in its topic or payload.
    package var isPattern: Bool { DevicePattern(id) != nil }

    /// The id with `name` in place of `{device}`; `nil` if that is no valid name.
    package func deviceID(named name: String?) -> DeviceID? {
        guard let pattern = DevicePattern(id) else { return DeviceID(validating: id) }
        guard let name, !name.isEmpty, !name.contains(DevicePattern.placeholder) else { return nil }
        return DeviceID(validating: pattern.id(named: name))
    }

    /// The device whose `state` says whether zigbee2mqtt is online; `nil` unless the element reads that.
    package var bridge: DeviceID? {
        guard isPattern, let mqtt, mqtt.decoder == .zigbee2mqtt || mqtt.discovery?.format == .zigbee2mqtt else {
            return nil
        }
        return deviceID(named: Zigbee2MQTTTopic.bridgeState.device)
    }

    /// `true` if a driver reads the device, and not a broker connection.
    package var hasDriver: Bool { mqtt == nil }
}
