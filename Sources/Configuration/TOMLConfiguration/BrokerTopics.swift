import ConnectorKit
import Decoders
import Devices
import Drivers
import Outputs
import Settings

/// The topics that a configuration uses at one broker. The checks of the file and the broker's access list both follow
/// from them.
package struct BrokerTopics {
    /// Topics at which gateways publish.
    struct Publication {
        /// It matches them for any name of a gateway.
        let filter: String
        /// The same for the known names. `+` stands only for levels with the id of a node or a log.
        let named: [String]
    }

    /// The gateways' retained values. Devices may have topics beside them.
    package static let valuesFilter = "covey/#"
    /// Topics of commands and state, which sensors may never use. The last is free for notifications.
    package static let reservedFilters = [
        "covey-set/#", "covey-result/#", "covey-state/#", "covey-state-set/#", "covey-values/#", "covey-alarms/#",
    ]

    private let configuration: GatewayConfiguration
    private let broker: String
    private let gateways: [String]
    private let deviceFilters: [String]

    /// - Parameter peers: The names of the other gateways, whose readings this one may upload.
    package init(_ configuration: GatewayConfiguration, at broker: String, peers: [String] = []) {
        self.configuration = configuration
        self.broker = broker
        gateways = [configuration.gateway.name] + peers
        deviceFilters = configuration.sources(at: broker).flatMap(Self.filters)
    }

    // MARK: Declarations

    /// All that a device sends and receives, except for the topics that it announces.
    static func filters(of source: MQTTSource) -> [String] {
        guard let output = source.commands else { return source.subscriptions }
        let requests = [output.topic, output.question?.topic, output.timerSetting?.topic].compactMap(\.self)
        let hasTimer = output.defaultTimer != nil || output.hasTimedPower
        let timers = hasTimer ? output.timerProbes + [output.timerStart] : []
        return source.subscriptions + output.topics + requests + timers.map(\.topic)
    }

    func publication(of use: BrokerUse) -> Publication {
        let site = configuration.site?.name
        let levels = TopicFilter.split(use.topic)
        if use.hasSession, levels.first == "spBv1.0" {
            // Sensors may be edge nodes of the same group.
            let filter = "spBv1.0/\(levels[1])/+/\(site ?? configuration.gateway.name)/#"
            return Publication(filter: filter, named: [filter])
        }
        let named = gateways.map { gateway in
            use.topic.replacing("{gateway}", with: gateway.asTopicLevel)
                .replacing("{site}", with: (site ?? gateway).asTopicLevel)
        }
        return Publication(filter: Self.widened(use.topic), named: named.map(Self.widened))
    }

    private static func widened(_ template: String) -> String {
        TopicFilter.split(template).map { $0.contains("{") ? "+" : $0 }.joined(separator: "/")
    }

    /// Those of uploads and notifiers.
    private var publications: [Publication] {
        let uploads = configuration.uploads.compactMap(\.target.brokerUse).filter { $0.broker == broker }
        let notifiers = configuration.monitoring.notifiers.filter { $0.target.broker == broker }
        return uploads.map(publication)
            + notifiers.compactMap(\.target.topic).map { Publication(filter: $0, named: [$0]) }
    }

    /// The filters of the uploads and notifiers.
    package var publishedFilters: [String] { publications.map(\.filter) }

    // MARK: The access list

    /// The filters that are closed to sensors. One that could cut a device off has an entry in `narrowed`, with the
    /// filters to close in its place.
    package var denials: (filters: [String], narrowed: [String: [String]]) {
        var narrowed: [String: [String]] = [:]
        if deviceFilters.contains(where: { Self.filter(Self.valuesFilter, covers: $0) }) {
            let names = gateways + [configuration.site?.name].compactMap(\.self)
            narrowed[Self.valuesFilter] = names.map { "covey/\($0)/#" }.sorted().filter { closed in
                !deviceFilters.contains { Self.filter(closed, covers: $0) }
            }
        }
        let own = [Self.valuesFilter] + Self.reservedFilters
        let further = publications.filter { publication in
            !own.contains { narrowed[$0] == nil && Self.filter($0, covers: publication.filter) }
        }
        let hasAnnouncedTopics = configuration.sources(at: broker).contains(where: \.readsAnnouncedTopics)
        for (filter, equal) in Dictionary(grouping: further, by: \.filter)
        where hasAnnouncedTopics || !canClose(filter) {
            let named = Set(equal.flatMap(\.named)).filter(canClose).sorted()
            if named != [filter] { narrowed[filter] = named }
        }
        return (own + Set(further.map(\.filter)).sorted(), narrowed)
    }

    /// `true` if no device needs a topic of the filter. The wildcard of a device does not claim a single topic at which
    /// gateways publish.
    func canClose(_ filter: String) -> Bool {
        guard filter.contains("+") else { return !deviceFilters.contains(filter) }
        return !filter.hasPrefix("+") && !deviceFilters.contains { Self.filter(filter, overlaps: $0) }
    }

    // MARK: Filters

    /// `true` if `outer` matches every topic that `inner` matches.
    package static func filter(_ outer: String, covers inner: String) -> Bool {
        var rest = TopicFilter.split(inner)[...]
        for level in TopicFilter.split(outer) {
            if level == "#" { return true }
            guard let other = rest.popFirst(), other != "#", level == "+" || level == other else { return false }
        }
        return rest.isEmpty
    }

    private static func filter(_ one: String, overlaps other: String) -> Bool {
        (try? TopicFilter(one).overlaps(TopicFilter(other))) ?? false
    }
}

extension SiteConfiguration.Login {
    /// Its password on a board that is in no site, from `covey init --open-broker`. A site that begins there keeps it.
    ///
    /// - Parameter folder: That of `covey.toml`.
    package func boardPasswordFile(in folder: String) -> String { "\(folder)/broker-\(rawValue).password" }
}

extension GatewayConfiguration {
    /// The mosquitto on this board that Covey sets up; `nil` if the gateway uses none.
    package var ownBroker: BrokerConfiguration? {
        if site?.address != nil { return brokers.first { $0.name == SiteConfiguration.brokerName } }
        let passwordFile = SiteConfiguration.Login.gateway.boardPasswordFile(in: folder)
        return brokers.first { $0.address.isLoopback && $0.passwordFile == passwordFile }
    }
}
