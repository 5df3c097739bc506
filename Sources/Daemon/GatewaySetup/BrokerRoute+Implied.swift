// Pure.
import Decoders
import Devices
import Drivers
import TOMLConfiguration

// The decoders of products know where a device has its will and its answers, so no configuration needs to name these.
extension [BrokerRoute] {
    /// These routes, followed by the implied ones that they do not cover.
    package var includingImplied: [BrokerRoute] {
        var filters = Dictionary(grouping: self, by: \.topic.id).mapValues(\.subscriptions)
        var all = self
        func add(_ topic: String, id: String, beside known: [String], like route: BrokerRoute) {
            guard var implied = try? TopicRoute(filter: TopicFilter(topic), id: id),
                !known.contains(where: { BrokerTopics.filter($0, covers: implied.filter.subscription) })
            else { return }
            implied.isImplied = true
            filters[id, default: []].append(implied.filter.subscription)
            all.append(
                BrokerRoute(
                    topic: implied, device: route.device, kind: route.kind, decoding: route.decoding,
                    descriptions: route.descriptions))
        }
        var bridges: Set<String> = []
        for route in self {
            for topic in route.impliedTopics {
                add(topic, id: route.topic.id, beside: filters[route.topic.id] ?? [], like: route)
            }
            guard let base = route.bridgeBase, bridges.insert(base).inserted else { continue }
            add(
                Zigbee2MQTTTopic.stateTopic(ofBridge: base), id: Zigbee2MQTTTopic.bridgeState.device,
                beside: subscriptions, like: route)
        }
        return all
    }

    /// The filters that only implied routes need.
    package var impliedSubscriptions: Set<String> {
        Set(filter(\.topic.isImplied).subscriptions).subtracting(filter { !$0.topic.isImplied }.subscriptions)
    }
}

extension BrokerRoute {
    /// The base topic of the zigbee2mqtt that forwards its messages; `nil` for other routes.
    package var bridgeBase: String? {
        if kind == .zigbee2mqtt, device.mqtt?.discovery == nil { return decoding.baseTopic }
        if let discovery = device.mqtt?.discovery, discovery.format == .zigbee2mqtt { return discovery.base }
        // Its announcements for Home Assistant do not name the base topic.
        let usual = DecoderSettings().baseTopic
        return topic.filter.text.hasPrefix(usual + "/") ? usual : nil
    }

    /// There are none if the device stands for several senders, as the will of one must not end the values of all.
    fileprivate var impliedTopics: [String] {
        guard let source = device.mqtt, source.discovery == nil, topic.naming == .level,
            let implied = kind.impliedTopics
        else { return [] }
        func levels(_ topic: String) -> [String] { TopicFilter.split(topic).map(String.init) }
        guard let (prefix, endings) = implied(levels(topic.filter.text)),
            !prefix.contains(where: ["+", "#", "{metric}"].contains),
            device.isPattern
                || source.topics.compactMap({ implied(levels($0))?.prefix }).allSatisfy({ $0.starts(with: prefix) })
        else { return [] }
        return endings.map { (prefix + [$0]).joined(separator: "/") }
    }
}
