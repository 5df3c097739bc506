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

    package enum Target: Hashable, Sendable {
        case http(HTTPTarget)
        case mqtt(MQTTTarget)
        case file(FileTarget)

        /// The sink's name in the configuration.
        package var sink: SinkKind {
            switch self {
            case .http: .http
            case .mqtt: .mqtt
            case .file: .file
            }
        }
    }

    /// Raw values are the words of the configuration.
    package enum SinkKind: String, Hashable, Sendable, CaseIterable {
        case http
        case mqtt
        case file
    }

    package struct HTTPTarget: Hashable, Sendable {
        /// An `http://` or `https://` URL with a host and an optional port and path.
        package var url: String
        /// In the order of the file.
        package var headers: [Header]
        /// Absolute path. The first line of the file is sent as `Authorization: Bearer`.
        package var tokenFile: String?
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

    package struct FileTarget: Hashable, Sendable {
        /// Absolute path of a file with one batch per line.
        package var path: String
        /// Size at which the file is renamed and a new one is created.
        package var rotateAt: ByteCount
    }
}
