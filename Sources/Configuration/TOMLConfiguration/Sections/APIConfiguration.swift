import Model
import Posix
package import Settings

/// `[api]`.
package struct APIConfiguration: Hashable, Sendable {
    /// Absolute path of the Unix socket, at most 107 bytes.
    package var socket: String
    /// Additional address for HTTP; `nil` for only the socket.
    package var listen: HostPort?
    /// Absolute paths. Outside the loopback there are a token, a certificate and its key.
    package var readTokenFile: String?
    package var controlTokenFile: String?
    package var certFile: String?
    package var keyFile: String?
    /// The names under which `listen` answers; empty for any.
    package var hosts: [String] = []
    /// The address of the listener that `covey web` opens.
    package var webListen = Self.defaultWebListen

    private static let defaultWebListen = HostPort(host: "0.0.0.0", port: 8474)
}

extension APIConfiguration {
    init(_ table: TableReader) {
        let socketPath = ValueType.path.checked("path of up to \(UnixAddress.longestPath) bytes") { path in
            guard path.utf8.count > UnixAddress.longestPath else { return }
            throw InvalidValue(
                "has \(path.utf8.count) bytes; the path of a Unix socket may have at most \(UnixAddress.longestPath)")
        }
        socket = table.value(
            "socket", socketPath, default: "/run/covey/covey.sock",
            "The Unix socket that `covey status` and the other commands use.")
        listen = table.optional(
            "listen", .hostPort(example: "127.0.0.1:8470"),
            "The address for the web UI, `/v1/…`, `/metrics` and `/healthz`. A non-loopback address requires a token and TLS."
        )
        readTokenFile = table.optional(
            "read_token_file", .secretFile,
            "The token for read access. Without it, any client of a loopback address can read.")
        controlTokenFile = table.optional(
            "control_token_file", .secretFile,
            "The token that also allows commands and changes to shared state. Without it, only the Unix socket allows them."
        )
        certFile = table.optional(
            "cert_file", .certificateFile, "The server's TLS certificate. It requires `key_file`.")
        keyFile = table.optional("key_file", .privateKeyFile, "The private key for `cert_file`.")
        let hostName = ValueType.identifier.checked("name or address") { name in
            guard name.isEmpty || name.contains(where: "/* ".contains) else { return }
            throw InvalidValue(
                "cannot have \(quoted(name))", suggestion: "write only the name or the address, such as \"localhost\"")
        }
        hosts =
            table.optional(
                "hosts", .list(of: hostName), unset: "any with `read_token_file`",
                "The host names that `listen` responds to, such as that of a proxy. Without a read token, it always responds to `localhost` and IP addresses."
            ) ?? []
        webListen = table.value(
            "web_listen", .hostPort(example: "0.0.0.0:8474"), default: Self.defaultWebListen,
            "The HTTPS address of the web UI and the API for phones. It stays closed until you run `covey web`, and uses that command's tokens and certificate."
        )
        if table.has("cert_file") != table.has("key_file") {
            table.addError("cert_file", "and `key_file` must be set together")
        }
        if let listen, !listen.isLoopback, certFile == nil || readTokenFile ?? controlTokenFile == nil {
            table.findings.addError(
                at: table.valuePosition("listen"),
                "`listen`: \(listen) is not a loopback address, and needs a token and TLS",
                suggestion: "set read_token_file, cert_file and key_file, or write \"127.0.0.1:\(listen.port)\"")
        }
    }
}
