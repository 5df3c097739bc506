import ConnectorKit
package import MQTTLink
package import Model
import Posix
package import Settings

/// One `[[broker]]`.
package struct BrokerConfiguration: Hashable, Sendable {
    static let defaultSessionExpiry: Duration = .seconds(7 * 86_400)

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
    @Incidental package var isSilentAlarmDeclared: Bool = false
    /// `true` to publish the retained topics `covey/GATEWAY/…` at this broker.
    package var publish: Bool
    /// `true` if the file leaves ``publish`` to the use of the broker.
    var isPublishImplied: Bool = false
    /// `true` if it gets nothing but the messages of its uploads and notifiers, as it has no other use.
    package internal(set) var isOnlyOutlet: Bool = false
    /// `true` if ``publish`` and ``control`` hold only while its host is in the local network.
    package internal(set) var publishesOnlyIfLocal: Bool = false
    /// `true` for the mosquitto that Covey has set up on this board, or on another one of the site.
    var isSetUpByCovey: Bool = false
    /// `true` if the gateways of a cluster share the processing of this broker's messages.
    package var shared: Bool
    /// `nil` for the default; see ``GatewayConfiguration/hasControlTopics(at:)``.
    package var control: Bool?
    /// For a broker on a board of the site, the site's address; `nil` for others.
    package var siteAddress: String?
    /// The site's name, if other sites may use this broker too.
    package var siteName: String?

    /// `true` if its host is a name or a present address of this machine.
    package var isOnThisBoard: Bool {
        let host = address.host.lowercased()
        let name = Paths.hostName.lowercased()
        return address.isLoopback || [name, name + ".local"].contains(host)
            || FoundInterface.all.contains { $0.host == host }
    }

    /// What precedes Covey's own topics here: `farm/`, or nothing.
    package var topicRoot: String { siteName.map { $0.asTopicLevel + "/" } ?? "" }

    /// The broker as a site with this name uses it. Client ids that the user has set stay.
    func shared(by site: String?, gateway: String) -> BrokerConfiguration {
        guard siteAddress == nil, site != siteName else { return self }
        let old = "covey-" + qualifiedName(of: gateway, site: siteName)
        let new = "covey-" + qualifiedName(of: gateway, site: site)
        var broker = self
        broker.siteName = site
        if clientID == old { broker.clientID = new }
        if publishClientID == old + "-publish" { broker.publishClientID = new + "-publish" }
        return broker
    }
}

extension BrokerConfiguration {
    /// `nil` if the name or the address is missing or invalid.
    init?(_ table: TableReader, gateway: String) {
        let name = table.required(
            "name", .name, example: #""local""#, inSite: true,
            "The name by which devices and uploads refer to the broker.")
        let url = table.required(
            "url",
            ValueType(
                ValueForm("`mqtt://HOST[:PORT]` or `mqtts://HOST[:PORT]`", disclosure: .server), read: Address.broker),
            example: #""mqtt://127.0.0.1:1883""#, inSite: true,
            "The broker's address. The default port is 1883, or 8883 with TLS.")
        table.show("url", url.map { TOMLText.quoted("\($0.isTLS ? "mqtts" : "mqtt")://\($0.address)") })
        tls = table.tlsFiles(isTLS: url?.isTLS ?? true, scheme: "mqtts://")
        alpn = table.when(url?.isTLS ?? true, "with mqtts://") {
            table.optional(
                "alpn", .identifier, inSite: true,
                "The ALPN protocol name, for a port that serves several protocols. Port 443 of AWS IoT needs `x-amzn-mqtt-ca`."
            )
        }
        if url?.isTLS == false {
            table.reject("alpn", because: "has no meaning without TLS", suggestion: "did you mean mqtts:// in `url`?")
        }
        username = table.optional("username", .text, inSite: true, "The user name for the broker.")
        passwordFile = table.optional("password_file", .secretFile, inSite: true, "The password for that user name.")
        clientID = table.value(
            "client_id", Self.clientName, default: "covey-\(gateway)", shown: "`covey-` and the gateway's name",
            "The MQTT client id. The broker queues messages under it while the gateway is offline. If you change it, the gateway reads the old session's messages at its next start."
        )
        publishClientID = table.value(
            "publish_client_id", Self.clientName, default: clientID + "-publish", shown: "`client_id` and `-publish`",
            "The client id of the second connection, which is used for publishing. If the broker replaces client ids with user names (mosquitto's `use_username_as_clientid`), set `publish = false`."
        )
        version = table.value(
            "version", .choice, default: .automatic, inSite: true,
            "The MQTT version. `auto` tries 5 first, and then 3.1.1.")
        // MQTT encodes seconds in 16 bits. Below 5 s, short delays would cause disconnects.
        keepAlive = table.value(
            "keep_alive", .duration(.seconds(5) ... .seconds(18 * 3600)), default: .seconds(60), inSite: true,
            "The MQTT keep-alive interval, which detects a dead connection. `commit_window` is limited to a quarter of it."
        )
        // A session of less than a minute would not survive a restart.
        sessionExpiry = table.value(
            "session_expiry", .duration(.seconds(60) ... .seconds(365 * 86_400)), default: Self.defaultSessionExpiry,
            inSite: true,
            "How long an MQTT 5 broker keeps messages while the gateway is offline.")
        // Below 10, almost every message would need its own sync.
        receiveMaximum = table.value(
            "receive_maximum", .integer(10...65_535), default: 4096, inSite: true,
            "The maximum number of unacknowledged messages. One commit covers up to half of them. Set the broker's own limit (mosquitto's `max_inflight_messages`) at least as high."
        )
        let silence = table.value(
            "silent_alarm", .duration(.seconds(1) ... .seconds(365 * 86_400), zero: "off"), default: .seconds(600),
            inSite: true,
            "The gateway becomes `degraded` if no message arrives for this long. The default is 130 min while all sensors are Zigbee devices or sleepers."
        )
        isSilentAlarmDeclared = table.has("silent_alarm")
        silentAlarm = silence == .zero ? nil : silence
        let declared = table.optional(
            "publish", .flag,
            unset:
                "`true` in the local network, unless the broker is on another machine and only uploads or notifiers use it",
            inSite: true,
            "Publishes the retained topics `covey/GATEWAY/status` and `covey/GATEWAY/DEVICE/METRIC`.")
        publish = declared ?? true
        isPublishImplied = declared == nil
        shared = table.value(
            "shared", .flag, default: true, inSite: true,
            "Whether the gateways of a cluster divide this broker's messages among themselves.")
        control = table.optional(
            "control", .flag,
            unset:
                "`true` if the gateway publishes here and has shared state or commands; with `shared_backend`, it must also read devices here",
            inSite: true,
            "Accepts commands, alarm actions and changes to shared state from anyone who can publish to this broker. It requires `publish`."
        )
        table.suggest([
            "password": "write the password to a file, and its path to password_file",
            "host": "write url = \"mqtt://HOST:PORT\"", "port": "write url = \"mqtt://HOST:PORT\"",
            "user": "did you mean `username`?", "tls": "write mqtts:// in `url`",
        ])
        table.require("username", with: "password_file")
        if let url, passwordFile != nil, !url.isTLS, !url.address.isLoopback {
            table.findings.note(
                at: table.valuePosition("url"), "the password is sent unencrypted to \(url.address)",
                suggestion: "use mqtts://")
        }
        if publishClientID == clientID {
            table.addError("publish_client_id", "must differ from `client_id`: a broker allows one connection per id")
        }
        if control == true, !publish {
            table.findings.addError(at: table.valuePosition("control"), "`control` needs publish = true")
        }
        if let name, table.document.impliedNames["broker"]?.contains(name) ?? false {
            table.addError(
                "name", "is reserved for the broker at the site's virtual IP",
                suggestion: "remove this [[broker]], or rename it")
        }
        guard let name, let url else { return nil }
        self.name = name
        address = url.address
    }

    private static var clientName: ValueType<String> {
        ValueType.identifier.checked("string of up to \(Bounds.nameBytes) bytes") { text in
            if text.utf8.count > Bounds.nameBytes { throw InvalidValue("must have at most \(Bounds.nameBytes) bytes") }
        }
    }
}

extension BrokerConfiguration {
    /// - Parameter window: How long a message may wait for its commit: the shortest time of the broker's devices.
    package func settings(commitWindow window: Duration, publishes: Bool = false) -> BrokerSettings {
        var settings = BrokerSettings(
            name: name, host: address.host, port: address.port,
            tls: tls, clientID: publishes ? publishClientID : clientID)
        settings.alpn = alpn
        settings.username = username
        settings.passwordFile = passwordFile
        settings.keepAlive = keepAlive
        settings.sessionExpiry = sessionExpiry
        settings.receiveMaximum = receiveMaximum
        settings.silentAlarm = silentAlarm
        settings.commitWindow = window
        settings.version = isSetUpByCovey && version == .automatic ? .version5 : version
        settings.isSetUpByCovey = isSetUpByCovey
        settings.reconnect.localCap = .seconds(2)
        guard let siteAddress else { return settings }
        settings.reconnect.base = .milliseconds(250)
        settings.reconnect.cap = .seconds(2)
        settings.reconnect.connectTimeout = .seconds(3)
        if publishes {
            settings.host = siteAddress
            settings.isAtVirtualIP = true
            settings.keepAlive = .seconds(5)
        }
        return settings
    }

    /// For a further connection, which needs a client id of its own.
    package func settings(clientSuffix: String, publishes: Bool = false) -> BrokerSettings {
        var settings = settings(commitWindow: .zero, publishes: publishes)
        settings.clientID = clientID + "-" + clientSuffix
        return settings
    }
}
