// Pure.
import ConnectorKit
import Drivers
import Model
package import TOMLConfiguration

/// Separates the changes of a new configuration that apply to the running gateway from those that need a restart.
///
/// | section | result of a reload |
/// |---|---|
/// | `[[device]]` | applied; those that accept commands need a restart |
/// | `[[broker]]` | applied; a new `client_id` needs a restart, as the broker queues messages for the old one |
/// | `[[upload]]` | files, headers, proxy, `timeout` and `gzip` are applied; the rest needs a restart |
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
        var applied = started
        let (commanded, asked) = (started.devices.filter(\.acceptsCommands), new.devices.filter(\.acceptsCommands))
        let changedDevices = Self.names(commanded, asked) { $0.id }
        applied.devices =
            new.devices.filter { !changedDevices.contains($0.id) }
            + started.devices.filter { changedDevices.contains($0.id) }
        applied.brokers = new.brokers.map { $0.keepingClientIDs(of: started.brokers) }
        applied.brokers += started.brokers.filter { old in
            applied.reads(from: old.name) && !new.brokers.contains { $0.name == old.name }
        }
        applied.uploads = started.uploads.map { old in
            new.uploads.first { $0.name == old.name && $0.isSameSink(as: old) } ?? old
        }
        applied.log = new.log
        applied.notes = new.notes
        applied.storage.commitWindow = new.storage.commitWindow
        self.applied = applied

        var waiting: [String] = []
        if started.gateway != new.gateway { waiting.append("[gateway]") }
        if started.api != new.api { waiting.append("[api]") }
        if started.monitoring != new.monitoring { waiting.append("[[alarm]], [[derived]], [[notify]] or [traces]") }
        if applied.storage != new.storage { waiting.append("[storage]") }
        if started.cluster != new.cluster { waiting.append("[cluster]") }
        waiting += Self.names(applied.uploads, new.uploads) { $0.name }.map { "[[upload]] \($0)" }
        for (broker, asked) in zip(applied.brokers, new.brokers) where broker != asked {
            waiting.append("[[broker]] \(broker.name): client_id")
        }
        let changedBrokers = Self.names(started.brokers, applied.brokers) { $0.name }
        for upload in applied.uploads where changedBrokers.contains(where: { $0 == upload.target.sessionBroker }) {
            waiting.append("[[upload]] \(upload.name): its broker")
        }
        let (published, publishing) = (started.publishingBrokers.map(\.name), applied.publishingBrokers.map(\.name))
        waiting += Self.names(published, publishing) { $0 }.map { "[[broker]] \($0): whether it is published to" }
        waiting += changedDevices.map { "[[device]] \($0)" }
        waiting += Self.names(started.buckets, new.buckets) { $0.name }.map { "[[state]] \($0)" }
        for broker in new.brokers {
            guard let old = started.brokers.first(where: { $0.name == broker.name }),
                started.hasControlTopics(at: old) != started.hasControlTopics(at: broker)
            else { continue }
            waiting.append("[[broker]] \(broker.name): control")
        }
        self.waiting = waiting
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
    fileprivate func isSameSink(as old: UploadConfiguration) -> Bool {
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
        broker.publish || monitoring.notifiers.contains { $0.target.broker == broker.name }
            || sources(at: broker.name).contains { $0.commands != nil }
            || uploads.contains { $0.target.brokerUse?.broker == broker.name && $0.target.sessionBroker == nil }
    }

    /// The element with this id, which may contain `{device}`.
    package func device(configuredAs id: String) -> DeviceConfiguration? { devices.first { $0.id == id } }
}
