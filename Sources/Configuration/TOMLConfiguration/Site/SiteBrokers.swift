import MQTTLink
import Model
import Settings

// Each gateway reads the broker of every board, and so is subscribed wherever the address moves to. It publishes at the
// address, where the devices are.

extension BrokerConfiguration {
    /// The broker on the gateway's own board.
    init(site: SiteConfiguration.Address, gateway: String) {
        self.init(
            name: SiteConfiguration.brokerName, address: HostPort(host: "127.0.0.1", port: site.port),
            username: SiteConfiguration.Login.gateway.rawValue, passwordFile: site.passwordFiles[.gateway],
            clientID: "covey-\(gateway)", publishClientID: "covey-\(gateway)-publish", version: .automatic,
            // A board that has lost its power closes no connection.
            keepAlive: .seconds(10),
            sessionExpiry: Self.defaultSessionExpiry, receiveMaximum: 4096, silentAlarm: .seconds(600), publish: true,
            shared: true,
            siteAddress: site.host)
    }

    /// `true` for the broker of another board of the site.
    package var isOfPeer: Bool { name != feed }

    /// The longest time for which the broker keeps messages for any gateway, which may then deliver them.
    package var longestSession: Duration { siteAddress == nil ? sessionExpiry : Self.defaultSessionExpiry }

    /// The name by which devices refer to it. All brokers behind the site's address are one feed.
    package var feed: String { Self.feed(of: name) }

    /// No configured name has an `@`.
    package static func feed(of name: String) -> String { String(name.prefix { $0 != "@" }) }

    /// The name of the site's broker on another board.
    package static func name(ofPeer gateway: String) -> String { "\(SiteConfiguration.brokerName)@\(gateway)" }
}

extension GatewayConfiguration {
    /// Each has a connection and a thread.
    private static let peerBrokerLimit = 8

    /// The configuration with the brokers of the site's other boards.
    ///
    /// - Parameter peers: Their gateways' names and hosts, the living ones first.
    package func reading(peers: [(name: String, host: String)]) -> GatewayConfiguration {
        var configuration = self
        configuration.brokers.removeAll(where: \.isOfPeer)
        guard let own = configuration.brokers.first(where: { $0.siteAddress != nil }) else { return configuration }
        for (name, host) in peers.prefix(Self.peerBrokerLimit).sorted(by: <) {
            var broker = own
            broker.name = BrokerConfiguration.name(ofPeer: name)
            broker.address.host = host
            broker.publish = false
            // Its own gateway reads it meanwhile, and its queue for a dead board takes memory.
            broker.sessionExpiry = .seconds(3600)
            configuration.brokers.append(broker)
        }
        return configuration
    }

}
