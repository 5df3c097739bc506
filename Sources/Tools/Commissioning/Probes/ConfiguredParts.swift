import Gateway
package import MQTTLink
import TOMLConfiguration

// Settings of the links that `init` and `doctor` use for a moment.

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

/// A client id that no other client has, within the 23 characters that every broker accepts.
package func probeClientID() -> String { "covey-probe-" + String(UInt32.random(in: .min ... .max), radix: 16) }
