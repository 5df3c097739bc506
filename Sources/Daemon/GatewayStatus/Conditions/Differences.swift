// Pure.
import ConnectorKit
import Drivers
import Model
import Rules
import TOMLConfiguration

/// Finds the differences between the configurations of two gateways that change results.
///
/// Alarms and derived series run on the gateway that stores a reading, so both gateways need them if either may store
/// the series. Uploads also send the copies of other gateways, and may differ. A difference is worded alike on both
/// gateways, so that the site's conditions have it once.
struct Differences {
    struct Side {
        let name: String
        let configuration: GatewayConfiguration
        /// The series that this gateway has stored.
        let series: [Series]

        /// The side as a peer of the same site sees it.
        var inSite: Side {
            Side(name: name, configuration: configuration.withoutSiteElements, series: series, sharesDuties: true)
        }

        /// `true` if a device that both have is polled once.
        var sharesDuties = false
    }

    /// Keys of the configuration, each with `true` if the two gateways have the same value.
    private typealias Agreement = KeyValuePairs<String, Bool>

    let own: Side
    let peer: Side
    /// The brokers that both read, by this gateway's names for them.
    let sharedBrokers: Set<String>
    /// The id of the element that has made each device of this gateway.
    let elements: [DeviceID: String]

    var conditions: [Condition] {
        let shared = sharedSeries
        return devices + alarms(shared) + derived(shared) + polled
    }

    private var pair: String { [own.name, peer.name].sorted().joined(separator: " and ") }

    private var sharedElements: [DeviceConfiguration] {
        own.configuration.devices.filter { $0.mqtt.map { sharedBrokers.contains($0.broker) } ?? false }
    }

    /// The series that either gateway may store: those of elements that both have.
    private var sharedSeries: [Series] {
        let ids = Set(sharedElements.filter { counterpart(of: $0)?.id == $0.id }.map(\.id))
        return (own.series + peer.series).filter { elements[$0.device].map(ids.contains) ?? false }
    }

    /// The peer's element with the same topics, if possible one with the same id.
    private func counterpart(of element: DeviceConfiguration) -> DeviceConfiguration? {
        let topics = element.mqtt?.subscriptions
        let candidates = peer.configuration.devices.filter { $0.mqtt?.subscriptions == topics }
        return candidates.first { $0.id == element.id } ?? candidates.first
    }

    private func difference(of subject: String, _ agreement: Agreement, consequence: String = "") -> Condition? {
        let keys = agreement.filter { !$0.value }.map(\.key).joined(separator: ", ")
        guard !keys.isEmpty else { return nil }
        return Condition(.configurationDiffers, subject, "\(subject) differs between \(pair) in \(keys)\(consequence)")
    }

    private func absence(of subject: String, for series: Series) -> Condition {
        Condition(
            .configurationDiffers, subject, "\(subject) is missing on \(peer.name), which may store \(series)",
            remedy: "add it to the configuration of \(peer.name)")
    }

    /// A series for which a rule must also run on the peer.
    private func seriesOfPeer(among shared: [Series], where isMeant: (Series) -> Bool) -> Series? {
        // A rule that matches series of this board may be meant for them alone.
        let candidates = shared + (own.series.contains(where: isMeant) ? [] : peer.series)
        // The same one on all gateways.
        return candidates.filter(isMeant).min { $0.description < $1.description }
    }

    private func alarms(_ shared: [Series]) -> [Condition] {
        own.configuration.monitoring.alarms.compactMap { ours in
            let other = peer.configuration.monitoring.alarms.first { $0.name == ours.name }
            guard other != ours,
                let series = seriesOfPeer(among: shared, where: { ours.matches($0) })
            else { return nil }
            guard let other else { return absence(of: "alarm \(ours.name)", for: series) }
            return difference(
                of: "alarm \(ours.name)",
                [
                    "series": ours.series == other.series, "is": ours.state == other.state,
                    "above": ours.above == other.above && ours.aboveKey == other.aboveKey,
                    "below": ours.below == other.below && ours.belowKey == other.belowKey,
                    "except": ours.except == other.except, "when": ours.when == other.when,
                    "unless": ours.unless == other.unless,
                    "schedule": ours.schedule == other.schedule, "hysteresis": ours.hysteresis == other.hysteresis,
                    "hold": ours.hold == other.hold, "silent": ours.silence == other.silence,
                    "window": ours.window == other.window, "aggregate": ours.aggregate == other.aggregate,
                    "its notifiers": Set(ours.notify) == Set(other.notify), "command": ours.command == other.command,
                    "clear_command": ours.clearCommand == other.clearCommand,
                ])
        }
    }

    private func derived(_ shared: [Series]) -> [Condition] {
        own.configuration.monitoring.derived.compactMap { ours in
            let other = peer.configuration.monitoring.derived.first { $0.name == ours.name }
            guard other != ours,
                let series = seriesOfPeer(among: shared, where: { $0.description == ours.inputs.first })
            else { return nil }
            guard let other else { return absence(of: "derived \(ours.name)", for: series) }
            return difference(
                of: "derived \(ours.name)",
                [
                    "function": ours.function == other.function, "series": ours.inputs == other.inputs,
                    "interval": ours.interval == other.interval, "max_age": ours.maximumAge == other.maximumAge,
                ])
        }
    }

    private var devices: [Condition] {
        sharedElements.compactMap { ours in
            guard let other = counterpart(of: ours) else { return nil }
            return difference(
                of: "the device of \(ours.mqtt?.subscriptions.first ?? ours.id)",
                [
                    "id": ours.id == other.id, "rules": ours.rules == other.rules,
                    "its protections": !ours.acceptsCommands || !other.acceptsCommands
                        || ours.protections == other.protections,
                    "decoder": ours.mqtt?.decoder == other.mqtt?.decoder,
                    "the keys of its decoder": ours.mqtt?.decoding == other.mqtt?.decoding,
                ], consequence: ours.id == other.id ? "" : ", so each message is stored twice")
        }
    }

    private var polled: [Condition] {
        let theirs = Set(peer.configuration.devices.flatMap(\.source.polledValues))
        let common = own.sharesDuties ? Set(peer.configuration.devices.map(\.id)) : []
        return own.configuration.devices.filter { !common.contains($0.id) }.compactMap { device in
            device.source.polledValues.filter(theirs.contains).min().map {
                Condition(.polledTwice, device.id, "\(pair) both poll \($0)")
            }
        }
    }
}
