import ConnectorKit
import GatewayCore
import GatewaySetup
import MQTTLink
import Model
import RingLog
import Sinks

/// The retained topics for other programs of the site: `covey/GATEWAY/status` and `covey/GATEWAY/DEVICE/METRIC`.
/// Series of the site have its name in place of the gateway's.
struct LocalTopics: Sendable {
    private let names: SiteNames
    private let publishers: Publishers

    init(names: SiteNames, publishers: Publishers) {
        self.names = names
        self.publishers = publishers
    }

    /// The prefix of all topics that the gateway publishes.
    static func prefix(_ gateway: String) -> String { "covey/\(gateway.asTopicLevel)/" }

    static func presence(_ gateway: String, root: String = "") -> PublishLink.Presence {
        PublishLink.Presence(
            root: root, topic: prefix(gateway) + "status", online: Array("online".utf8), offline: Array("offline".utf8))
    }

    /// Publishes the current values among readings that have become durable.
    ///
    /// - Parameter commitWindow: Returns that of a device.
    func announce(
        _ readings: [StoredReading], latest: LatestTable, commitWindow: (DeviceID) -> Duration, at timestamp: Timestamp
    ) {
        let links = links
        guard !links.isEmpty else { return }
        let selected = latest.valuesToPublish(among: readings, at: timestamp)
        let isNamed = names.name != nil
        for link in links {
            let root = link.topicRoot
            let values = selected.map { reading, isEvent in
                let device = reading.series.device
                let isOfSite = isNamed && names.isOfSite(device)
                let lifetime =
                    isOfSite
                    ? RetainedSchedule.lifetime(of: reading, commitWindow: commitWindow(device), at: timestamp) : nil
                return PublishLink.LatestValue(
                    topic: root + topic(of: reading.series, isOfSite: isOfSite), payload: reading.value.plainText,
                    lifetime: lifetime, isEvent: isEvent)
            }
            link.offerLatest(values)
        }
    }

    /// Only brokers with `publish` have the gateway's presence.
    var links: [PublishLink] { publishers.all.values.filter { $0.presence != nil } }

    /// Publishes values of the table again.
    ///
    /// - Parameter topics: `nil` for all.
    func publish(_ values: [NewestValue], to link: PublishLink, topics: Set<String>?) {
        for value in values where value.reading.quality != .bad {
            let topic = link.topicRoot + topic(of: value.reading.series, isOfSite: value.isOfSite)
            guard topics?.contains(topic) != false else { continue }
            link.offerLatest(
                topic: topic, payload: value.reading.value.plainText,
                lifetime: value.isOfSite ? RetainedSchedule.lifetime : nil)
        }
    }

    func topic(of series: Series, isOfSite: Bool) -> String {
        Self.topic(of: series, below: isOfSite ? names.name ?? names.gateway : names.gateway)
    }

    static func topic(of series: Series, below owner: String) -> String {
        if isPlain(owner), isPlain(series.device.rawValue), isPlain(series.metric) {
            return plainTopic(owner, series.device.rawValue, series.metric)
        }
        // Slashes in a device's name separate topic levels.
        let device = series.device.rawValue.split(separator: "/", omittingEmptySubsequences: false).map {
            String($0).asTopicLevel
        }
        return prefix(owner) + "\(device.joined(separator: "/"))/\(series.metric.asTopicLevel)"
    }

    /// Joins the levels with one allocation.
    private static func plainTopic(_ owner: String, _ device: String, _ metric: String) -> String {
        let length = "covey".utf8.count + owner.utf8.count + device.utf8.count + metric.utf8.count + 3
        return String(unsafeUninitializedCapacity: length) { buffer in
            var end = 0
            func append(_ level: String) {
                if end > 0 {
                    buffer[end] = UInt8(ascii: "/")
                    end += 1
                }
                end = buffer[end...].initialize(fromContentsOf: level.utf8)
            }
            append("covey")
            append(owner)
            append(device)
            append(metric)
            return end
        }
    }

    /// `true` for the usual names, which are a topic level as they are. It runs for each reading.
    private static func isPlain(_ name: String) -> Bool {
        name.utf8.allSatisfy { $0 > UInt8(ascii: "+") && $0 != UInt8(ascii: "/") }
    }
}
