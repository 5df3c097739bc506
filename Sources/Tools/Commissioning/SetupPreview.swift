import Catalogue
import Decoders
package import Devices
import Drivers
package import Model
package import TOMLConfiguration

/// The readings that a configuration makes from messages of one broker. Uses the routes and decoders of the gateway.
package struct SetupPreview {
    package struct Reading: Sendable {
        package let device: DeviceID
        package let measurement: Measurement
    }

    /// Topics that give no reading for the same reason.
    package struct Unread: Sendable {
        package let reason: String
        /// Sorted; at least one.
        package fileprivate(set) var topics: [String]
    }

    /// Sorted by device and metric.
    package private(set) var readings: [Reading] = []
    package private(set) var unread: [Unread] = []

    package init(
        _ configuration: GatewayConfiguration, broker: String, messages: [Message]
    ) throws(TopicFilterError) {
        var routes: [TopicRoute] = []
        var entries: [(decoder: any Decoder, source: EntryReader.Source)] = []
        let descriptions = Self.descriptions(by: configuration.sources(at: broker), in: messages)
        for device in configuration.devices {
            guard let source = device.mqtt, source.broker == broker else { continue }
            for (route, decoding) in try source.routes(id: device.id) {
                routes.append(route)
                let decoder = descriptions.describing(source.decoder.makeDecoder(decoding), settings: decoding)
                entries.append((decoder, .settings(decoding, source.decoder)))
            }
        }
        var router = TopicRouter(routes: routes, roster: DeviceRegistry())
        let bridges = FormatSearch.bridges(messages)
        for message in messages {
            let routing = router.route(message)
            var rejections = routing.rejections
            let count = readings.count
            let readers = (routing.targets + routing.furtherTargets).map { target in
                let (decoder, source) = entries[target.route]
                return EntryReader(
                    routes[target.route], device: target.device, decoder: decoder, source: source, rules: [])
            }
            for device in routing.targets.map(\.device) {
                for part in MessageOverlap(message, readers: readers, device: device, series: SeriesInUse()).parts {
                    rejections += part.decoded.rejections
                    add(part, of: device)
                }
            }
            guard readings.count == count else { continue }
            let purpose = TopicPurpose(levels(of: message.topic), bridges: bridges)
            add(message.topic, purpose?.rawValue ?? Self.reason(message, rejections))
        }
        readings.sort { ($0.device, $0.measurement.metric) < ($1.device, $1.measurement.metric) }
    }

    private mutating func add(_ part: MessageOverlap.Part, of device: DeviceID) {
        for var found in part.decoded.measurements where part.isStoredElsewhere?(found.metric) != true {
            if case .number = found.value {
                found.unit = found.unit ?? part.decoded.descriptions[found.metric]?.impliedUnit
            }
            readings.append(Reading(device: device, measurement: found))
        }
    }

    private static func descriptions(by sources: [MQTTSource], in messages: [Message]) -> TopicDescriptions {
        TopicDescriptions(
            sources.compactMap(\.describingSource).map { source in
                messages.reduce(into: DeviceCatalog(source)) { _ = $0.receive($1) }
            })
    }

    private static func reason(_ message: Message, _ rejections: [Rejection]) -> String {
        if let rejection = rejections.first(where: { $0.reason != .unknownTopic }) { return rejection.detail }
        let decoded = DecoderKind.number.makeDecoder(DecoderSettings()).decode(message)
        return decoded.rejections.first?.detail ?? "not in the configuration"
    }

    private mutating func add(_ topic: String, _ reason: String) {
        if let index = unread.firstIndex(where: { $0.reason == reason }) {
            unread[index].topics.append(topic)
        } else {
            unread.append(Unread(reason: reason, topics: [topic]))
        }
    }
}
