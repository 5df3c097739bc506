import APIDocuments
import ConnectorKit
import TOMLConfiguration

/// Names the limits of other servers that can lose or repeat readings unnoticed, and what ends each. No probe can read
/// the settings of these servers.
struct StatedLimits {
    let configuration: GatewayConfiguration
    /// The brokers of the running gateway.
    let brokers: [BrokerDocument]

    var findings: [Finding] {
        brokers.compactMap(finding)
            + configuration.uploads.flatMap { upload in
                limits(of: upload).map { Finding("upload \(upload.name)", .ok, "mind that " + $0) }
            }
    }

    private func finding(of broker: BrokerDocument) -> Finding? {
        guard broker.stamps?.state == "absent", !configuration.sources(at: broker.name).isEmpty else { return nil }
        return Finding(
            "broker \(broker.name)", .warning,
            "it has no stamps, so messages that it drops while the gateway is away cannot be detected; "
                + "mosquitto queues only 1,000 by default",
            remedy: "raise max_queued_messages at the broker, and add stamps as in Guides/MQTT.md")
    }

    private func limits(of upload: UploadConfiguration) -> [String] {
        switch upload.target.name {
        case "mqtt": return limits(atBroker: upload.target.brokerUse?.broker)
        case "prometheus":
            return [
                "Prometheus refuses late readings after an outage, unless storage.tsdb.out_of_order_time_window covers it"
            ]
        case "postgres", "influx":
            // In a named site, the copies of a stamped message are one row.
            guard configuration.cluster != nil, configuration.site?.name == nil,
                configuration.devices.contains(where: { $0.mqtt != nil })
            else { return [] }
            return [
                "a message may be stored twice if a gateway returns while its peers are down; "
                    + "Reference/Uploads.md has a query that hides such rows"
            ]
        default: return []
        }
    }

    private func limits(atBroker name: String?) -> [String] {
        guard name != configuration.ownBroker?.name else {
            return ["its subscriber must log in as operator; sensor gets nothing, yet the readings count as uploaded"]
        }
        return [
            "mosquitto queues only 1,000 batches for a subscriber that is away, and drops further ones unnoticed; "
                + "raise max_queued_messages there, or `linger` here"
        ]
    }
}
