// Pure.
package import Decoders
package import Devices
import Drivers
package import MQTTLink
package import Model
import Outputs
package import SharedFeeds
package import TOMLConfiguration

/// One topic filter of a configured or announced device, and how to decode its messages. A class, as each message that
/// is remembered for another gateway keeps its route.
package final class BrokerRoute: Sendable, Equatable {
    package let topic: TopicRoute
    package let decoder: any Decoder
    package let device: DeviceConfiguration
    package let id: RouteID
    package let kind: DecoderKind
    /// The announcement that the decoder was made from, if any.
    private let announced: DeviceCatalog.Feed?
    let decoding: DecoderSettings
    let descriptions: TopicDescriptions?
    fileprivate let source: EntryReader.Source
    /// `true` if a `describe` entry has the same announcements, which makes the route count as the file's last.
    fileprivate let comesLast: Bool

    init(
        topic: TopicRoute, device: DeviceConfiguration, kind: DecoderKind, decoding: DecoderSettings,
        announced: DeviceCatalog.Feed? = nil, descriptions: TopicDescriptions? = nil, comesLast: Bool = false,
        id: RouteID? = nil
    ) {
        self.topic = topic
        self.device = device
        self.kind = kind
        self.announced = announced
        self.decoding = decoding
        self.descriptions = descriptions
        self.comesLast = comesLast
        source = announced.map { .announcement(paths: $0.paths) } ?? .settings(decoding, kind)
        let reader = announced?.decoder(zone: decoding.zone) ?? kind.makeDecoder(decoding)
        decoder = descriptions?.describing(reader, settings: decoding) ?? reader
        var naming: [String] = []
        if case .payload(let paths) = topic.naming { naming = ["device " + FingerprintText.list(paths)] }
        self.id = id ?? RouteID(([topic.filter.text, topic.id] + naming).joined(separator: "\n").stableHash)
    }

    /// Returns the same route under another id, as a gateway with a planted bug has it.
    package func identified(as id: RouteID) -> BrokerRoute {
        BrokerRoute(
            topic: topic, device: device, kind: kind, decoding: decoding, announced: announced,
            descriptions: descriptions, comesLast: comesLast, id: id)
    }

    /// Decoders need no comparison, as they are made from these parts.
    package static func == (left: BrokerRoute, right: BrokerRoute) -> Bool {
        left.device == right.device && left.topic == right.topic && left.announced == right.announced
            && left.decoding == right.decoding && left.descriptions == right.descriptions
            && left.comesLast == right.comesLast
    }
}

extension [BrokerRoute] {
    /// The filters to subscribe to, sorted.
    package var subscriptions: [String] { Set(map(\.topic.filter.subscription)).sorted() }

    /// Returns the entries that read a message, for ``MessageOverlap``.
    ///
    /// - Parameter sparkplug: Returns the decoder that knows the births of a device.
    package func readers(of routing: TopicRouter.Routing, sparkplug: (DeviceID) -> (any Decoder)? = { _ in nil })
        -> [EntryReader]
    {
        let targets = (routing.targets + routing.furtherTargets).filter { !self[$0.route].topic.isImplied }
        let ordered = targets.filter { !self[$0.route].comesLast } + targets.filter { self[$0.route].comesLast }
        return ordered.map { target in
            let route = self[target.route]
            let decoder = (route.kind == .sparkplug ? sparkplug(target.device) : nil) ?? route.decoder
            return EntryReader(
                route.topic, device: target.device, decoder: decoder, source: route.source, rules: route.device.rules)
        }
    }
}

extension GatewayConfiguration {
    /// The routes of all devices on this broker. Throws for an invalid topic, which a loaded configuration does not
    /// have.
    ///
    /// - Parameter catalog: Returns what a source has announced.
    package func routes(
        from broker: String, catalog: (AnnouncementSource) -> DeviceCatalog = { DeviceCatalog($0) }
    ) throws -> [BrokerRoute] {
        let feed = BrokerConfiguration.feed(of: broker)
        let sources = sources(at: broker)
        let timers = sources.compactMap(\.commands?.reportedTimer)
        let describing = sources.filter(\.onlyDescribes).compactMap(\.discovery)
        let hasEntries = sources.contains { !$0.topics.isEmpty }
        let descriptions = TopicDescriptions(hasEntries ? Set(sources.compactMap(\.describingSource)).map(catalog) : [])
        return try devices.flatMap { device -> [BrokerRoute] in
            guard let source = device.mqtt, source.broker == feed, !source.onlyDescribes else { return [] }
            if let discovery = source.discovery {
                return catalog(discovery).feeds.compactMap { feed in
                    guard let id = device.deviceID(named: feed.device),
                        let topic = try? TopicRoute(filter: TopicFilter(feed.topic), id: id.rawValue)
                    else { return nil }
                    return BrokerRoute(
                        topic: topic, device: device, kind: source.decoder, decoding: source.decoding, announced: feed,
                        comesLast: describing.contains(discovery))
                }
            }
            return try source.routes(id: device.id).map { route, decoding in
                var decoding = decoding
                if source.decoder == .shelly { decoding.deadManTimers = timers }
                return BrokerRoute(
                    topic: route, device: device, kind: source.decoder, decoding: decoding, descriptions: descriptions)
            }
        }
    }

    /// Returns the announced topics that no entry reads. Only their devices are certain to get values.
    package func unreadFeeds(of catalog: DeviceCatalog, at broker: String) -> [DeviceCatalog.Feed] {
        let routes = sources(at: broker).flatMap(\.topics).compactMap {
            try? TopicRoute(filter: TopicFilter($0), id: "reader")
        }
        var readers = TopicRouter(routes: routes, roster: DeviceRegistry())
        return catalog.feeds.filter { readers.routes(matching: $0.topic).isEmpty }
    }
}

extension GatewayConfiguration {
    /// The commit window is the shortest of the broker's devices, those that are not announced yet included.
    package func ingestSettings(of broker: BrokerConfiguration) -> BrokerSettings {
        let windows = devices.compactMap { device -> Duration? in
            guard let source = device.mqtt, source.broker == broker.feed else { return nil }
            return device.commitWindow
        }
        return settings(of: broker, commitWindow: windows.min() ?? storage.commitWindow)
    }
}
