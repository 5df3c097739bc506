import CMosquitto
import COpenSSL
import Environment
import Glibc
import Model
import TLS

/// Events of a connection. They are called on the link's thread, from ``Connection/read()`` or ``Connection/write()``.
protocol ConnectionOwner: AnyObject {
    func received(_ message: mosquitto_message, properties: MessageProperties)
    /// A line of the library's debug log, while ``Connection/listenToLog(_:)`` is on.
    func logged(_ line: UnsafePointer<CChar>)
    func subscribed(messageID: Int32, codes: [Int32])
    func unsubscribed(messageID: Int32)
    /// The broker's answer to a publish. `code` is 0 or an MQTT 5 reason code.
    func published(messageID: Int32, code: Int32)
}

/// One MQTT connection through libmosquitto, from opening to end. It is never reused, and belongs to one thread.
///
/// The library is set to threaded mode, so that it only queues packets until ``write()``. This matters for PUBACK,
/// which the library creates before it passes on the message: without a call of ``write()``, nothing is acknowledged.
final class Connection {
    struct Will {
        var topic: String
        var payload: [UInt8]
        var isRetained = true
    }

    enum Session {
        /// The broker keeps the session while the client is offline.
        case persistent
        case clean
    }

    /// The broker's answer to CONNECT.
    struct ConnectAck {
        var code: Int32
        var isSessionPresent: Bool
        /// Seconds; `nil` if the broker keeps the session for the requested time.
        var sessionExpiry: UInt32?
        var supportsSubscriptionIdentifiers: Bool
    }

    /// Limit for the collected log lines of the library. The first ones explain a failure.
    private static let noteLimit = 8
    /// The library reads each packet whole, so a huge one could take all memory at each connection. The broker drops
    /// those beyond this size. Covey's own brokers accept no more.
    private static let packetLimit: UInt32 = 16 << 20

    let client: OpaquePointer
    let settings: BrokerSettings
    let version: MQTTVersion
    /// Those of CONNECT; `nil` with MQTT 3.1.1.
    private(set) var properties: OpaquePointer?
    /// Requested expiry of a persistent session in seconds (MQTT 5); `nil` for other sessions.
    private(set) var sessionExpiry: UInt32?
    weak var owner: (any ConnectionOwner)?
    var connectAck: ConnectAck?
    var disconnectCode: Int32?
    private(set) var notes: [String] = []
    /// Set until the broker has answered.
    private var handshake: TLSHandshake?

    /// Prepares a connection without sending anything. `password` replaces that of the settings.
    init(settings: BrokerSettings, version: MQTTVersion, session: Session, will: Will?, password: String? = nil)
        throws(LinkEnd)
    {
        Self.startLibrary
        guard let client = mosquitto_new(settings.clientID, session == .clean, nil) else {
            throw .failure(LinkFailure.system(errno))
        }
        self.client = client
        self.settings = settings
        self.version = version
        mosquitto_user_data_set(client, Unmanaged.passUnretained(self).toOpaque())
        setCallbacks()
        mosquitto_threaded_set(client, true)
        let number = version == .version311 ? MQTT_PROTOCOL_V311 : MQTT_PROTOCOL_V5
        try set(MOSQ_OPT_PROTOCOL_VERSION, number)
        try set(MOSQ_OPT_TCP_NODELAY, 1)
        // `PublishLink` limits its unacknowledged messages itself. The broker's Receive Maximum still applies.
        try set(MOSQ_OPT_SEND_MAXIMUM, 65_535)
        if version != .version311 { try set(MOSQ_OPT_RECEIVE_MAXIMUM, Int32(settings.receiveMaximum)) }
        try setCredentials(password: password)
        if let will {
            let result = mosquitto_will_set(
                client, will.topic, Int32(will.payload.count), will.payload, 1, will.isRetained)
            guard result == MOSQ_ERR_SUCCESS.result else {
                throw unusable("the last will's topic \(will.topic)", result)
            }
        }
        if version != .version311 { try keepProperties(session) }
    }

    deinit {
        mosquitto_destroy(client)
        mosquitto_property_free_all(&properties)
    }

    /// -1 once the connection is gone.
    var socket: Int32 { mosquitto_socket(client) }
    var wantsWrite: Bool { mosquitto_want_write(client) }
    var roundTrip: Duration { .microseconds(Int64(covey_round_trip_microseconds(socket))) }

    /// Reads about one packet, or none if nothing has arrived.
    func read() throws(LinkEnd) {
        watchHandshake()
        try check(mosquitto_loop_read(client, 1))
    }

    /// Sends all queued packets, or as many as the socket accepts.
    func write() throws(LinkEnd) {
        watchHandshake()
        try check(mosquitto_loop_write(client, 1))
    }

    /// Sends all queued packets, as ``write()`` does.
    ///
    /// - Parameter joiningPackets: `true` puts them into full segments, which is cheaper than one segment for each.
    func write(joiningPackets: Bool) throws(LinkEnd) {
        if joiningPackets { setCorked(true) }
        try write()
        if joiningPackets { setCorked(false) }
    }

    /// Sends PINGREQ past the library, whose own one waits behind the queued acknowledgements.
    func pingWithoutWriting() throws(LinkEnd) {
        let packet = [UInt8(CMD_PINGREQ), 0]
        let sent =
            if let session = mosquitto_ssl_get(client) {
                Int(SSL_write(OpaquePointer(session), packet, Int32(packet.count)))
            } else {
                send(socket, packet, packet.count, Int32(MSG_NOSIGNAL))
            }
        guard sent == packet.count else { throw .failure(LinkFailure(.lost, "the broker closed the connection")) }
    }

    /// Handles the keep-alive. Call this about every second.
    func tick() throws(LinkEnd) {
        try check(mosquitto_loop_misc(client))
    }

    /// While `true`, joins small packets to full segments. Otherwise thousands of acknowledgements with four bytes each
    /// would wake up the broker once each.
    func setCorked(_ isHeld: Bool) {
        _ = covey_set_tcp_option(socket, TCP_CORK, isHeld ? 1 : 0)
    }

    /// Makes TCP acknowledge the next segment at once. A broker with Nagle's algorithm sends no further one until then,
    /// and Linux would wait 40 ms after each write.
    func acknowledgeSegmentsAtOnce() { _ = covey_set_tcp_option(socket, TCP_QUICKACK, 1) }

    /// Makes the broker end the connection. The packets that it has sent can still be read.
    func shutDownWriting() {
        _ = shutdown(socket, Int32(SHUT_WR))
    }

    func note(_ line: String) {
        if notes.count < Self.noteLimit { notes.append(line) }
    }

    /// The reason for the end of this connection, after a call returned `result`.
    func failure(_ result: Int32, systemError: Int32) -> LinkFailure {
        if let connectAck, connectAck.code != 0 {
            return LinkFailure.refusal(connectAck.code, version: version, username: settings.username)
        }
        if let disconnectCode, result == MOSQ_ERR_SUCCESS.result, disconnectCode != 0 {
            return LinkFailure.refusal(disconnectCode, version: version, username: settings.username)
        }
        let endedWithoutAnswer = connectAck == nil && settings.tls == nil
        if result == MOSQ_ERR_SUCCESS.result {
            return endedWithoutAnswer ? .closedWithoutAnswer : LinkFailure(.lost, "the broker closed the connection")
        }
        let failed = LinkFailure.library(result, systemError: systemError, notes: notes)
        guard settings.tls != nil else {
            return endedWithoutAnswer && failed.code == .lost ? .closedWithoutAnswer : failed
        }
        let isAfterHandshake = result != MOSQ_ERR_TLS.result
        if notes.isEmpty, connectAck == nil, isAfterHandshake, failed.code == .lost || failed.code == .tls {
            return LinkFailure(
                .lost,
                "the broker ended the connection right after the TLS handshake: it probably requires a client certificate; check cert_file and key_file"
            )
        }
        guard failed.code == .tls || !notes.isEmpty else { return failed }
        return LinkFailure.tls(notes: notes, verification: handshake?.verdict)
    }

    private func check(_ result: Int32) throws(LinkEnd) {
        let systemError = errno
        if result == MOSQ_ERR_SUCCESS.result, socket >= 0 { return }
        throw .failure(failure(result, systemError: systemError))
    }

    private func watchHandshake() {
        guard settings.tls != nil else { return }
        handshake = connectAck == nil ? handshake ?? TLSHandshake(of: client) : nil
    }

    private func set(_ option: mosq_opt_t, _ value: Int32) throws(LinkEnd) {
        let result = mosquitto_int_option(client, option, value)
        guard result == MOSQ_ERR_SUCCESS.result else { throw unusable("option \(option.rawValue)", result) }
    }

    private func setCredentials(password given: String?) throws(LinkEnd) {
        if let username = settings.username {
            let password: String?
            do { password = if let given { given } else { try settings.password() } } catch {
                throw .configuration(error)
            }
            let result = mosquitto_username_pw_set(client, username, password)
            guard result == MOSQ_ERR_SUCCESS.result else { throw unusable("the username \(username)", result) }
        }
        guard let tls = settings.tls else { return }
        if let alpn = settings.alpn {
            let result = mosquitto_string_option(client, MOSQ_OPT_TLS_ALPN, alpn)
            guard result == MOSQ_ERR_SUCCESS.result else { throw unusable("alpn \(alpn)", result) }
        }
        if tls.caFile == nil {
            try set(MOSQ_OPT_TLS_USE_OS_CERTS, 1)
        }
        guard tls.caFile != nil || tls.certFile != nil else { return }
        // The library requires an authority for a client certificate. The default folder adds none to those of the
        // system.
        let result = mosquitto_tls_set(
            client, tls.caFile.map(PEMPath.readable), tls.caFile == nil ? "/etc/ssl/certs" : nil,
            tls.certFile.map(PEMPath.readable), tls.keyFile.map(PEMPath.readable), nil)
        guard result == MOSQ_ERR_SUCCESS.result else { throw unusable("the TLS files", result) }
    }

    private func keepProperties(_ session: Session) throws(LinkEnd) {
        func check(_ result: Int32) throws(LinkEnd) {
            guard result == MOSQ_ERR_SUCCESS.result else { throw unusable("the properties of the connection", result) }
        }
        sessionExpiry = session == .persistent ? UInt32(settings.sessionExpiry.components.seconds) : nil
        let wanted: [(mqtt5_property, UInt32?)] = [
            (MQTT_PROP_MAXIMUM_PACKET_SIZE, Self.packetLimit), (MQTT_PROP_SESSION_EXPIRY_INTERVAL, sessionExpiry),
        ]
        for case let (property, value?) in wanted {
            try check(mosquitto_property_add_int32(&properties, Int32(property.rawValue), value))
        }
        try check(covey_mosquitto_keep_properties(client, settings.host, properties))
    }

    private func unusable(_ what: String, _ result: Int32) -> LinkEnd {
        .configuration(
            LinkConfigurationError(
                message:
                    "broker \(settings.name): \(what) cannot be used: \(String(cString: mosquitto_strerror(result)))"))
    }

    /// Runs once per process. The library may write to closed sockets, and without this a SIGPIPE would end the
    /// process.
    private static let startLibrary: Void = {
        signal(SIGPIPE, SIG_IGN)
        mosquitto_lib_init()
    }()
}

extension mosq_err_t {
    /// The value as returned by the library's functions.
    var result: Int32 { rawValue }
}
