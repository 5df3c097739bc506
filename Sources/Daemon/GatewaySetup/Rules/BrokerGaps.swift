// Pure.
import Drivers
package import Environment
package import Model
package import Rules
package import SharedFeeds
import TOMLConfiguration

/// Tells the rules when messages of sensors may have been lost on the way from their brokers, and when none were.
package struct BrokerGaps: Sendable {
    /// The state of the link to one broker.
    package struct Link: Sendable {
        let name: String
        let since: MonotonicInstant?
        fileprivate let look: Look

        /// - Parameters:
        ///   - since: When the link has got its present state.
        ///   - runningSince: Since when the broker has run and kept the session, as far as its stamps show that.
        package init(
            _ name: String, connects: UInt64, since: MonotonicInstant?, losses: BrokerLosses, runningSince: Timestamp?
        ) {
            self.name = name
            self.since = since
            look = Look(connects: connects, losses: losses.missing + losses.periods, runningSince: runningSince)
        }
    }

    fileprivate struct Look: Equatable, Sendable {
        var connects: UInt64 = 0
        var losses: UInt64 = 0
        var runningSince: Timestamp?
    }

    /// The last look at each broker.
    private var looks: [String: Look] = [:]
    /// The last boards that have had the site's virtual IP.
    private var holders: [String] = []

    package init() {}

    /// Returns what has happened since the last call.
    ///
    /// - Parameters:
    ///   - present: The gateways whose boards have the virtual IP.
    ///   - isAlone: `true` while no peer is present.
    package mutating func news(
        of links: [Link], holders present: [String], in gateway: some GatewayKnowledge, rules: RuleSet, isAlone: Bool,
        now: MonotonicInstant, at timestamp: Timestamp
    ) -> [RuleInput] {
        var news: [RuleInput] = []
        // Sensors follow the address only when their connections time out.
        if !present.isEmpty, case let former = exchange(&holders, with: present), !former.isEmpty, former != present {
            news += gateway.devices(at: SiteConfiguration.brokerName).map { .missedChange($0, metric: nil, timestamp) }
        }
        for link in links {
            let look = link.look
            let earlier = looks.updateValue(look, forKey: link.name) ?? Look(connects: 1)
            guard look != earlier else { continue }
            let devices = gateway.devices(at: link.name)
            if look.connects > earlier.connects, earlier.connects > 0, let since = link.since {
                let time = timestamp.earlier(by: Microseconds(since.duration(to: now).nanoseconds / 1000))
                // Peers have heard what this gateway has missed of a common series.
                let unheard = devices.filter { isAlone || !rules.isSite && !rules.isOfSharedBroker($0) }
                news += unheard.map { .reconnected($0, time) }
            }
            if look.losses > earlier.losses { news += devices.map { .missedChange($0, metric: nil, timestamp) } }
            // A site's sensors leave a broker that runs on, when its gateway gives up the address.
            let hasAddress = gateway.configuration.brokers.contains { $0.name == link.name && $0.siteAddress != nil }
            if let since = look.runningSince, !hasAddress { news += devices.map { .kept($0, since: since) } }
        }
        return news
    }
}

extension GatewayKnowledge {
    fileprivate func devices(at broker: String) -> [DeviceID] {
        let ids = Set(configuration.devices.filter { $0.mqtt?.broker == broker }.map(\.id))
        return names.directory.elements.filter { ids.contains($0.pattern) }.map(\.id)
    }
}
