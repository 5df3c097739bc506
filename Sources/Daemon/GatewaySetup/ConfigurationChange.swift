// Pure.
import ConnectorKit
import Drivers
package import MQTTLink
import Model
import Rules
import Settings
package import TOMLConfiguration

/// Separates the changes of a new configuration that apply to the running gateway from those that need a restart.
///
/// | section | result of a reload |
/// |---|---|
/// | `[[device]]` | applied; GPIO outputs need a restart, as another process holds their lines, except for `requires` and `proof` |
/// | `[[broker]]` | applied; a new `client_id` needs a restart, as the broker queues messages for the old one |
/// | `[site]`, `[[upload]]`, `[[state]]`, `[[alarm]]`, `[[control]]`, `[[derived]]`, `[[notify]]` | applied |
/// | `[storage]` | `commit_window` is applied; the rest needs a restart |
/// | `[log]` | applied |
/// | `[cluster]` | its key file and certificates are read again; the rest needs a restart |
/// | all others | need a restart |
package struct ConfigurationChange: Equatable, Sendable {
    /// The configuration that is now in effect: the new settings where they can be applied, and otherwise those of the
    /// start.
    package let applied: GatewayConfiguration
    /// Names of the settings that need a restart, for messages: `[api]`, `[[upload]] cloud`.
    package let waiting: [String]

    /// - Parameters:
    ///   - started: The configuration at the start of the gateway.
    ///   - new: The new content of the file.
    package init(started: GatewayConfiguration, new: GatewayConfiguration) {
        var applied = new
        applied.gateway = started.gateway
        applied.api = started.api
        applied.cluster = started.cluster
        applied.monitoring.traces = started.monitoring.traces
        applied.storage = started.storage
        applied.storage.commitWindow = new.storage.commitWindow
        func outputs(_ configuration: GatewayConfiguration) -> [DeviceConfiguration] {
            configuration.devices.filter(\.isOutput).map { device in
                var held = device
                held.protections = Protections()
                held.protections.minimumOn = device.protections.minimumOn
                held.protections.minimumOff = device.protections.minimumOff
                held.protections.interlock = device.protections.interlock
                held.protections.interlockPause = device.protections.interlockPause
                return held
            }
        }
        let changedOutputs = Self.names(outputs(started), outputs(new)) { $0.id }
        applied.devices =
            new.devices.filter { !changedOutputs.contains($0.id) }
            + started.devices.filter { changedOutputs.contains($0.id) }
        applied.brokers = new.brokers.map { $0.keepingClientIDs(of: started.brokers) }
        applied.brokers += started.brokers.filter { old in
            applied.reads(from: old.name) && !new.brokers.contains { $0.name == old.name }
        }
        self.applied = applied

        var waiting: [String] = []
        if started.gateway != new.gateway { waiting.append("[gateway]") }
        if started.api != new.api { waiting.append("[api]") }
        if started.monitoring.traces != new.monitoring.traces { waiting.append("[traces]") }
        if applied.storage != new.storage { waiting.append("[storage]") }
        if started.cluster != new.cluster { waiting.append("[cluster]") }
        for (broker, asked) in zip(applied.brokers, new.brokers) where broker != asked {
            waiting.append("[[broker]] \(broker.name): client_id")
        }
        self.waiting = waiting + changedOutputs.map { "[[device]] \($0)" }
    }

    /// The names of elements that were added, changed or removed: first the new ones in their order, then the removed
    /// ones.
    private static func names<Element: Hashable>(_ old: [Element], _ new: [Element], by name: (Element) -> String)
        -> [String]
    {
        new.filter { !old.contains($0) }.map(name)
            + old.filter { element in !new.contains { name($0) == name(element) } }.map(name)
    }
}

extension BrokerConfiguration {
    fileprivate func keepingClientIDs(of started: [BrokerConfiguration]) -> BrokerConfiguration {
        guard let old = started.first(where: { $0.name == name && $0.address == address }) else { return self }
        var kept = self
        kept.clientID = old.clientID
        kept.publishClientID = old.publishClientID
        return kept
    }
}

extension UploadConfiguration {
    /// `true` if only settings changed that do not affect the accounting of uploads.
    func isSameSink(as old: UploadConfiguration) -> Bool {
        var other = self
        other.target = old.target
        guard other == old else { return false }
        guard target.sessionBroker == nil else { return target.isEqual(to: old.target) }
        return target.name == old.target.name && target.place == old.target.place
    }
}

extension GatewayConfiguration {
    /// Brokers to which the gateway publishes local topics, commands or the batches of an upload.
    package var publishingBrokers: [BrokerConfiguration] { brokers.filter(isPublishing) }

    package func isPublishing(_ broker: BrokerConfiguration) -> Bool {
        guard !broker.isOfPeer else { return false }
        return broker.publish || monitoring.notifiers.contains { $0.target.broker == broker.name }
            || sources(at: broker.name).contains { $0.commands != nil }
            || uploads.contains { $0.target.brokerUse?.broker == broker.name && $0.target.sessionBroker == nil }
    }

    /// A gateway that has silently lost the broker keeps its relays and its topics until it notices that, and a pump
    /// may run dry meanwhile. So a broker with protected relays is watched as closely as that of a site.
    package func settings(of broker: BrokerConfiguration, commitWindow: Duration, publishes: Bool = false)
        -> BrokerSettings
    {
        var settings = broker.settings(commitWindow: commitWindow, publishes: publishes)
        if devices.contains(where: { $0.mqtt?.broker == broker.name && !$0.protections.isEmpty && isShared($0) }) {
            settings.keepAlive = min(settings.keepAlive, .seconds(publishes ? 5 : 10))
        }
        let isMetered = uploads.contains { $0.isMetered && $0.target.brokerUse?.broker == broker.name }
        if isMetered, publishes, !broker.address.isLoopback { settings.reconnect.localCap = nil }
        return settings
    }
}
