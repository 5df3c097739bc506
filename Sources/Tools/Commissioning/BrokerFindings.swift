package import ConnectorKit
package import Model
import Settings
package import TOMLConfiguration

/// The answers of a broker to a client with the settings of the gateway.
package struct BrokerFacts: Sendable {
    /// A refused subscription.
    package struct RefusedSubscription: Hashable, Sendable {
        package let filter: String
        package let reason: String

        package init(filter: String, reason: String) {
            self.filter = filter
            self.reason = reason
        }
    }

    /// The reason why there was no connection.
    package var failure: String?
    /// `true` if the reason is that no program listens on the broker's port.
    package var isPortClosed = false
    package var version: MQTTVersion?
    /// `true` if the broker kept a session while its client was away; `nil` if that is unknown.
    package var keepsSessions: Bool?
    /// The time for which the broker keeps sessions, if it is shorter than requested.
    package var grantedExpiry: Duration?
    package var subscriptions = 0
    package var refusals: [RefusedSubscription] = []
    /// Subscriptions without an answer.
    package var unanswered = 0

    package init() {}

    /// Limit for the refused subscriptions that are listed.
    private static let maxRefusals = 8

    /// One finding if nothing is wrong, else one for each fault.
    package func findings(for broker: BrokerConfiguration) -> [Finding] {
        let check = "broker \(broker.name)"
        if let failure {
            let isLocal = broker.address.isLoopback && isPortClosed
            return [
                Finding(
                    check, .problem, failure.contains("\(broker.address)") ? failure : "\(broker.address): \(failure)",
                    remedy: isLocal ? "sudo systemctl start mosquitto, or \(LocalBroker.command) to install it" : nil)
            ]
        }
        var findings: [Finding] = []
        if keepsSessions == false {
            findings.append(
                Finding(
                    check, .problem, "it keeps no session, so messages are lost while the gateway is away",
                    remedy: "allow persistent sessions in the broker's settings"))
        } else if let grantedExpiry {
            findings.append(
                Finding(
                    check, .warning,
                    "it keeps messages for \(grantedExpiry.text) at most, less than session_expiry = "
                        + "\"\(broker.sessionExpiry.text)\"",
                    remedy: "raise the broker's limit for sessions (mosquitto: persistent_client_expiration)"))
        }
        for refusal in refusals.prefix(Self.maxRefusals) {
            findings.append(
                Finding(
                    check, .problem, "it refuses the subscription to \(refusal.filter): \(refusal.reason)",
                    remedy: "allow \(broker.username.map { "user \($0)" } ?? "anonymous clients") to read it"))
        }
        if refusals.count > Self.maxRefusals {
            let more = refusals.count - Self.maxRefusals
            findings.append(Finding(check, .problem, "it refuses \(more) more subscriptions"))
        }
        if unanswered > 0 {
            findings.append(Finding(check, .warning, "it has not answered \(unanswered) subscriptions in time"))
        }
        guard findings.isEmpty else { return findings }
        let name = version == .version311 ? "MQTT 3.1.1" : "MQTT 5"
        let kept = keepsSessions == true ? ", keeps sessions" : ""
        return [
            Finding(
                check, .ok,
                "\(broker.address) answers with \(name)\(kept), \(subscriptions) subscription\(subscriptions == 1 ? "" : "s")"
            )
        ]
    }
}
