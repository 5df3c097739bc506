import Decoders
import Devices
import Drivers
import Model
import TOMLConfiguration

/// Gives proposed elements ids with which no two senders share a series. Pure.
///
/// For example, `farm/pump/events/rpc` and `barn/pump/events/rpc` would both be the device `pump`. They become
/// `farm-pump` and `barn-pump`. That also happens for two elements that differ only in their prefix, as a later
/// device could have a name that the other prefix has already.
struct SenderSeparation {
    /// A proposed or configured element, and the topics from which it gets each series.
    private struct Reader {
        let device: ProposedDevice
        var topics: [Series: Set<String>] = [:]

        init(_ device: ProposedDevice, source: MQTTSource?, messages: [Message]) {
            self.device = device
            guard let source, let routes = try? source.routes(id: device.id) else { return }
            let decoders = routes.map { source.decoder.makeDecoder($0.decoding) }
            var router = TopicRouter(routes: routes.map(\.route), roster: DeviceRegistry())
            for message in messages {
                for target in router.route(message).targets {
                    for found in decoders[target.route].decode(message).measurements {
                        topics[Series(device: target.device, metric: found.metric), default: []].insert(message.topic)
                    }
                }
            }
        }

        func collides(with other: Reader) -> Bool {
            device.isTwin(of: other.device)
                || topics.contains { series, own in other.topics[series].map(own.isDisjoint) ?? false }
        }
    }

    /// The proposed elements, in their order.
    private(set) var devices: [ProposedDevice] = []

    /// - Parameters:
    ///   - proposed: The elements, each with the settings that the gateway would load from it.
    ///   - configured: The elements that the configuration has at this broker. They keep their ids.
    init(
        _ proposed: [(device: ProposedDevice, source: MQTTSource)], beside configured: [DeviceConfiguration],
        messages: [Message]
    ) {
        let new = proposed.map { Reader($0.device, source: $0.source, messages: messages) }
        let old: [Reader] = configured.compactMap { element in
            guard let source = element.mqtt, !source.topics.isEmpty else { return nil }
            let device = ProposedDevice(
                id: element.id, topics: source.topics, decoder: source.decoder, metric: source.decoding.metric)
            return Reader(device, source: source, messages: messages)
        }
        for (index, reader) in new.enumerated() {
            let rivals = new.indices.filter { $0 != index && new[$0].collides(with: reader) }
            let oldRivals = old.filter(reader.collides).map(\.device.id)
            var device = reader.device
            if !rivals.isEmpty || !oldRivals.isEmpty {
                let taken = oldRivals + rivals.filter { $0 < index }.map { devices[$0].id }
                device.id = Self.id(of: device, avoiding: taken)
            }
            devices.append(device)
        }
    }

    /// Returns the id after its prefix. A number follows if that is not enough.
    private static func id(of device: ProposedDevice, avoiding taken: [String]) -> String {
        let prefix = shortened(device.prefix.joined(separator: "-"), to: Limits.deviceNameBytes / 4)
        let id = prefix.isEmpty ? device.id : "\(prefix)-\(device.id)"
        return ([id] + (2...taken.count + 2).map { "\(id)-\($0)" }).first { !taken.contains($0) } ?? id
    }
}

extension ProposedDevice {
    /// The position of the level that names the device, or else of the first wildcard.
    private var namingLevel: Int {
        let levels = levels(of: topics[0])
        return levels.lastIndex(of: id[...]) ?? levels.firstIndex { $0.contains("{") || $0 == "+" || $0 == "#" } ?? 0
    }

    /// The levels before the device's name, without those that all topics of its product have.
    fileprivate var prefix: [Substring] {
        let usual = decoder.defaultTopics().flatMap { levels(of: $0) }
        return levels(of: topics[0]).prefix(namingLevel).filter { !$0.isEmpty && !usual.contains($0) }
    }

    /// `true` if both would give the same series to senders of one name under different prefixes.
    fileprivate func isTwin(of other: ProposedDevice) -> Bool {
        guard id == other.id, decoder == other.decoder, metric == other.metric, prefix != other.prefix else {
            return false
        }
        let isProduct = !decoder.defaultTopics().isEmpty
        return isProduct
            || levels(of: topics[0]).dropFirst(namingLevel) == levels(of: other.topics[0]).dropFirst(other.namingLevel)
    }
}
