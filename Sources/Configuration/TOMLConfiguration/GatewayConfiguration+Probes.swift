package import ConnectorKit
package import MQTTLink
import Model
import Uploads

extension GatewayConfiguration {
    /// Returns what the check of an upload needs.
    ///
    /// - Parameter clientID: For a connection to a broker. No other client may have it.
    package func probe(of upload: UploadConfiguration, account: Account, clientID: String) -> SinkProbe {
        let connections = brokers.map { broker in
            var settings = broker.probe(clientID: clientID, timeout: SinkProbe.timeout / 2)
            // Uploads go to the site's address, not to the broker of this board.
            settings.host = broker.siteAddress ?? settings.host
            return (broker.name, settings)
        }
        var probe = SinkProbe(
            check: "upload \(upload.name)", account: account, gateway: gateway.name,
            node: gateway.node ?? NodeID(high: 0, low: 0), brokers: Dictionary(uniqueKeysWithValues: connections))
        probe.site = backendName
        probe.batch.tags = tags(of: upload)
        probe.batch.site = site?.name.map { ($0, []) }
        return probe
    }
}

extension BrokerConfiguration {
    /// The settings of a connection that leaves nothing at the broker: it has a client id of its own, so that it does
    /// not replace the gateway's connection, and its session ends with it.
    package func probe(clientID: String, timeout: Duration) -> BrokerSettings {
        var settings = settings(commitWindow: .zero)
        settings.clientID = clientID
        settings.sessionExpiry = .zero
        settings.reconnect.connectTimeout = timeout
        return settings
    }
}
