import Glibc
package import Model
import Posix

/// The delay before a reconnect. It is random, and its upper limit begins at `base` and doubles with each failure up to
/// `cap`.
package struct ReconnectSettings: Hashable, Sendable {
    package var base = Duration.seconds(1)
    package var cap = Duration.seconds(60)
    /// Replaces `cap` for a broker of the ``LocalNetwork``; `nil` if the broker never counts as local.
    package var localCap: Duration?
    /// A connection that lasts at least this long resets the delay to `base`.
    package var stableAfter = Duration.seconds(30)
    /// Limit for the TCP connection, the TLS handshake and the broker's answer together.
    package var connectTimeout = Duration.seconds(10)

    package init() {}
}

/// An MQTT broker, and the settings of the client.
package struct BrokerSettings: Hashable, Sendable {
    /// Name in the configuration, for messages and thread names.
    package var name: String
    /// A DNS name or an address.
    package var host: String
    package var port: Int
    /// `nil` for plain TCP.
    package var tls: TLSFiles?
    /// ALPN protocol to request on a TLS port that serves several protocols, such as `x-amzn-mqtt-ca`.
    package var alpn: String?
    package var username: String?
    /// File with the password in its first line. It is read again for every connection.
    package var passwordFile: String?
    /// 1 to 256 bytes. Must be unique: a broker disconnects a client when another one connects with its id.
    package var clientID: String
    /// 5 s to 65,535 s. The connection is closed if the broker is silent for up to twice this long.
    package var keepAlive = Duration.seconds(60)
    /// How long the broker keeps the session and its messages while an MQTT 5 client is offline.
    package var sessionExpiry = Duration.seconds(7 * 86_400)
    /// Number of messages that the broker may send without an acknowledgement (MQTT 5): 1 to 65,535.
    package var receiveMaximum = 4096
    /// A connected link without a message for this long reports an event.
    package var silentAlarm: Duration?
    /// How long a message may wait for its commit and acknowledgement. With 0 it is committed at once, and messages
    /// that arrive during a commit share the next one.
    package var commitWindow = Duration.seconds(1)
    package var version = MQTTVersion.automatic
    package var reconnect = ReconnectSettings()
    /// `true` for a mosquitto that Covey has set up, which may be asked what has become of a message.
    package var isSetUpByCovey: Bool = false
    /// `true` if ``host`` is a site's virtual IP, which can move to another broker.
    package var isAtVirtualIP: Bool = false

    package init(name: String, host: String, port: Int = 1883, tls: TLSFiles? = nil, clientID: String) {
        self.name = name
        self.host = host
        self.port = port
        self.tls = tls
        self.clientID = clientID
    }
}

/// Settings that cannot work, so that retries are useless. The message names the file or value and the action to take.
package struct LinkConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    package let message: String
    package var description: String { message }
}

extension BrokerSettings {
    /// The commit window, as far as the keep-alive allows it.
    package var effectiveCommitWindow: Duration { BatchPolicy(batching).window }

    var batching: BatchPolicy.Settings {
        BatchPolicy.Settings(window: commitWindow, keepAlive: keepAlive, receiveMaximum: receiveMaximum)
    }

    /// Checks ranges, and that all configured files are readable.
    package func validate() throws(LinkConfigurationError) {
        func demand(_ condition: Bool, _ message: @autoclosure () -> String) throws(LinkConfigurationError) {
            guard condition else { throw LinkConfigurationError(message: "broker \(name): \(message())") }
        }
        try demand(!host.isEmpty && !host.utf8.contains(0), "the host is empty")
        try demand((1...65_535).contains(port), "port \(port) is not between 1 and 65535")
        try demand(
            (1...256).contains(clientID.utf8.count) && !clientID.utf8.contains(0),
            "the client id must have 1 to 256 bytes")
        try demand(
            keepAlive >= .seconds(5) && keepAlive <= .seconds(65_535),
            "the keep-alive \(keepAlive.text) is not between 5 s and 65535 s")
        try demand(commitWindow >= .zero, "the commit window must not be below 0")
        try demand(
            (1...65_535).contains(receiveMaximum), "receive maximum \(receiveMaximum) is not between 1 and 65535")
        try demand(
            sessionExpiry >= .zero && sessionExpiry < .seconds(Int64(UInt32.max)),
            "the session expiry is not between 0 s and 136 years")
        try demand(passwordFile == nil || username != nil, "a password_file needs a username")
        let files = [
            ("password_file", passwordFile), ("ca_file", tls?.caFile), ("cert_file", tls?.certFile),
            ("key_file", tls?.keyFile),
        ]
        if let passwordFile, access(passwordFile, F_OK) != 0 {
            try demand(errno != ENOENT, "cannot read \(SavedText.missingSecret): no such file")
        }
        for case (let key, let path?) in files {
            try demand(
                access(path, R_OK) == 0,
                "\(key) \(path) cannot be read: \(describe(errno)); check the path and its owner")
        }
        try demand((tls?.certFile == nil) == (tls?.keyFile == nil), "cert_file and key_file go together")
    }

    /// The first line of the password file.
    func password() throws(LinkConfigurationError) -> String? {
        guard let passwordFile else { return nil }
        // No broker accepts a longer password. The rest of a wrong file is not read.
        guard let text = readTextFile(passwordFile, limit: 65_535) else {
            throw LinkConfigurationError(
                message: "broker \(name): password_file \(passwordFile) cannot be read; check the path and its owner")
        }
        let line: String
        do { line = try SavedText.firstLine(text, of: passwordFile) } catch {
            throw LinkConfigurationError(message: "broker \(name): password_file \(error)")
        }
        return line
    }
}

/// The system's text for an error number.
func describe(_ code: Int32) -> String {
    String(cString: strerror(code))
}

func readTextFile(_ path: String, limit: Int) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { _ = close(descriptor) }
    var bytes = [UInt8](repeating: 0, count: limit)
    var filled = 0
    while filled < limit {
        let count = bytes.withUnsafeMutableBytes { read(descriptor, $0.baseAddress! + filled, limit - filled) }
        if count == 0 { break }
        guard count > 0 else { return nil }
        filled += count
    }
    return Array(bytes[..<filled])
}

extension BrokerSettings {
    /// Returns `true` if a link may ask for the retained messages again. A poor link must not carry them after each of
    /// its failures.
    ///
    /// - Parameter number: Counts the connections of the link from 1.
    package func affordsRetained(atConnection number: UInt64) -> Bool {
        number <= 1 || ["localhost", "127.0.0.1", "::1"].contains(host)
    }
}
