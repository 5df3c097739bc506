package import Model

/// One `[[broker]]`.
package struct BrokerConfiguration: Hashable, Sendable {
    package var name: String
    package var address: HostPort
    /// `nil` for a URL with `mqtt://`.
    package var tls: TLSFiles?
    package var username: String?
    /// Absolute path. The first line of the file is the password. It is read at each connection.
    package var passwordFile: String?
    package var clientID: String
    /// Client id of the second connection, which publishes.
    package var publishClientID: String
    /// ALPN protocol for a TLS port that several protocols share; `nil` for none.
    package var alpn: String?
    package var version: MQTTVersion
    /// 5 s to 18 h.
    package var keepAlive: Duration
    /// How long the broker keeps the session and queues messages while the gateway is offline.
    package var sessionExpiry: Duration
    /// 10 to 65535 messages that the broker may send without an acknowledgement.
    package var receiveMaximum: Int
    /// Time without a message on an open connection before an alarm; `nil` for never.
    package var silentAlarm: Duration?
    /// `true` to publish the retained topics `covey/GATEWAY/…` at this broker.
    package var publish: Bool
    /// `true` if the gateways of a cluster share the processing of this broker's messages.
    package var shared: Bool
    /// `nil` for the default; see ``GatewayConfiguration/hasControlTopics(at:)``.
    package var control: Bool?
}

/// One `[[upload]]`.
package struct UploadConfiguration: Hashable, Sendable {
    package var name: String
    package var target: Target
    /// `true` if readings must be uploaded here before their space may be reused.
    package var required: Bool
    /// How long a partial chunk waits for more readings.
    package var linger: Duration
    /// Maximum rate of readings; `nil` for no limit.
    package var maximumRate: Rate?
    /// 1 to 4 chunks.
    package var chunksInFlight: Int
    package var filter: SeriesFilter

    package enum Target: Hashable, Sendable {
        case http(HTTPTarget)
        case mqtt(MQTTTarget)
        case file(FileTarget)
        case postgres(PostgresTarget)
        case kafka(KafkaTarget)
        case homeAssistant(broker: String, prefix: String)
        case sparkplug(SparkplugTarget)

        /// Where the readings go, for messages. Uploads with equal places would store everything twice.
        package var place: String {
            switch self {
            case .http(let http): http.url
            case .mqtt(let mqtt): "\(mqtt.topic) of broker \(mqtt.broker)"
            case .file(let file): file.path
            case .postgres(let postgres): "\(postgres.table) of \(postgres.url)"
            case .kafka(let kafka): "\(kafka.topic) of \(kafka.servers.sorted().joined(separator: ","))"
            case .homeAssistant(let broker, let prefix): "\(prefix) of broker \(broker)"
            case .sparkplug(let sparkplug): "spBv1.0/\(sparkplug.group) of broker \(sparkplug.broker)"
            }
        }

        /// The broker to which the sink has a connection of its own, if any.
        package var sessionBroker: String? {
            switch self {
            case .homeAssistant(let broker, _): broker
            case .sparkplug(let sparkplug): sparkplug.broker
            case .http, .mqtt, .file, .postgres, .kafka: nil
            }
        }

        /// The sink's name in the configuration.
        package var sink: SinkKind {
            switch self {
            case .http(let target): target.kind
            case .mqtt: .mqtt
            case .file: .file
            case .postgres: .postgres
            case .kafka: .kafka
            case .homeAssistant: .homeAssistant
            case .sparkplug: .sparkplug
            }
        }
    }

    /// Raw values are the words of the configuration.
    package enum SinkKind: String, Hashable, Sendable, CaseIterable {
        case http
        case mqtt
        case file
        case influx
        case postgres
        case kafka
        case prometheus
        case homeAssistant = "homeassistant"
        case sparkplug
    }

    package struct HTTPTarget: Hashable, Sendable {
        /// `http`, `influx` or `prometheus`.
        package var kind: SinkKind
        /// An `http://` or `https://` URL with a host and an optional port and path.
        package var url: String
        /// In the order of the file.
        package var headers: [Header]
        /// Absolute path. The first line of the file is sent as `Authorization: Bearer`.
        package var tokenFile: String?
        /// For basic authentication; both or none.
        package var username: String?
        package var passwordFile: String?
        package var tls: TLSFiles
        package var proxy: Proxy?
        package var gzip: Bool
        /// The required content of an answer: `echo`, or a text. With `nil` only its status is checked.
        package var confirm: String?
        /// Limit from the start of a request to the end of its answer.
        package var timeout: Duration
    }

    package struct Proxy: Hashable, Sendable {
        /// `http://HOST:PORT`
        package var url: String
        package var username: String?
        /// Absolute path. The first line of the file is the password.
        package var passwordFile: String?
    }

    package struct Header: Hashable, Sendable {
        package var name: String
        package var value: String
    }

    package struct MQTTTarget: Hashable, Sendable {
        /// The name of a ``BrokerConfiguration``.
        package var broker: String
        /// The topic of the batches, in which `{gateway}`, `{node}` and `{log}` are replaced by their values.
        package var topic: String
        /// `true` if a message that the broker discards without a subscriber does not count as delivered.
        package var needsSubscriber = true
    }

    package struct PostgresTarget: Hashable, Sendable {
        /// A connection URI of libpq, without a password.
        package var url: String
        package var table: String
        package var passwordFile: String?
        package var timeout: Duration
    }

    package struct KafkaTarget: Hashable, Sendable {
        package var servers: [String]
        package var topic: String
        /// Those of librdkafka.
        package var properties: [String: String]
        package var passwordFile: String?
        package var timeout: Duration
    }

    package struct SparkplugTarget: Hashable, Sendable {
        package var broker: String
        package var group: String
        package var primaryHost: String?
        package var needsSubscriber: Bool
    }

    package struct FileTarget: Hashable, Sendable {
        /// Absolute path of a file with one batch per line.
        package var path: String
        /// Size at which the file is renamed and a new one is created.
        package var rotateAt: ByteCount
    }
}
