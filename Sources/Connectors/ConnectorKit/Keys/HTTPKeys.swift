package import HTTPClient
import Model
package import Settings

extension HTTPSinkConfiguration {
    /// Reads the keys of everything that posts by HTTP.
    ///
    /// - Parameters:
    ///   - example: A URL, for the message about a missing one.
    ///   - mayCompress: `false` if the format has a compression of its own.
    ///   - mayConfirm: `false` if the protocol defines the answers.
    ///   - service: For a known service, the meanings of `url` and `token_file`. Then `url` is empty if it is not
    ///     given.
    package init?(
        _ table: TableReader, example: String, mayCompress: Bool = true, mayConfirm: Bool = true,
        service: (url: String, token: String)? = nil
    ) {
        let type = ValueType(ValueForm("`http://…` or `https://…`", disclosure: .server), read: Address.http)
        let address =
            if let service {
                table.optional("url", type, inSite: true, field: FormField(.url, "Address"), service.url)
            } else {
                table.shared(.http) {
                    table.required(
                        "url", type, example: "\"\(example)\"", inSite: true, field: FormField(.url, "Address"),
                        "The URL to send requests to. Redirects are not followed.")
                }
            }
        self.init(url: address?.url ?? "")
        table.shared(.http) { readConnection(table, isTLS: address?.isTLS ?? true, tokenHelp: service?.token) }
        if mayCompress {
            gzip = table.shared(.http) {
                table.value(
                    "gzip", .flag, default: false, inSite: true,
                    "Compresses each request to about a tenth of its size. The server must support gzip.")
            }
        }
        if mayConfirm {
            confirmation = table.shared(.http) {
                table.optional(
                    "confirm", .text, unset: "status 2xx is enough", inSite: true,
                    "A string that the response must contain, for servers that always respond with 200. In an upload, `echo` requires the batch's `log`, `base` and `count`."
                )
            }.map { $0 == "echo" ? .echo : .text($0) }
        }
        timeout = table.shared(.http) { table.timeout() }
        for (key, needed) in [
            ("username", "password_file"), ("password_file", "username"), ("proxy_username", "proxy"),
            ("proxy_password_file", "proxy_username"),
        ] {
            table.require(needed, with: key)
        }
        if username != nil, table.has("token_file") { table.addError("username", "cannot be used with `token_file`") }
        guard let address else {
            if service != nil, !table.has("url") { return }
            return nil
        }
        let host = Address.parts(url).flatMap { Address.split($0.authority) }?.host ?? ""
        let sendsSecret = (tokenFile != nil || passwordFile != nil) && !table.isSet("digest")
        if sendsSecret, !address.isTLS, !HostPort(host: host, port: 1).isLoopback {
            table.findings.note(
                at: table.valuePosition("url"), "the \(tokenFile == nil ? "password" : "token") is sent unencrypted",
                suggestion: "use https://")
        }
    }

    private mutating func readConnection(_ table: TableReader, isTLS: Bool, tokenHelp: String?) {
        headers =
            table.optional(
                "headers", Self.headerTable, inSite: true, "Additional headers, such as `{ X-Site = \"north\" }`.")
            ?? []
        tokenFile = table.optional(
            "token_file", .secretFile, inSite: true, field: FormField(.secret, "Token"),
            tokenHelp
                ?? "The token for the `Authorization` header. The scheme is `Bearer`, or `Token` for the `influx` sink."
        )
        username = table.optional(
            "username", .text, inSite: true, field: FormField(.text, "User"),
            "The user name for basic authentication. It cannot be combined with `token_file`.")
        passwordFile = table.optional(
            "password_file", .secretFile, inSite: true, field: FormField(.secret, "Password"),
            "The password for that user name.")
        let tls = table.tlsFiles(isTLS: isTLS, scheme: "https://")
        caFile = tls?.caFile
        certFile = tls?.certFile
        keyFile = tls?.keyFile
        proxy = table.optional(
            "proxy", .text("`http://HOST:PORT`", disclosure: .server, read: Address.proxy), inSite: true,
            "The HTTP proxy. The environment variable `http_proxy` is ignored.")
        proxyUsername = table.optional("proxy_username", .text, inSite: true, "The user name for the proxy.")
        proxyPasswordFile = table.optional(
            "proxy_password_file", .secretFile, inSite: true, "The password for that user name.")
    }

    private static let headerLimit = 32
    /// Headers that the sink sets itself.
    private static let reserved = [
        "content-type", "content-length", "content-encoding", "transfer-encoding", "host", "connection",
        "idempotency-key",
    ]

    private static var headerTable: ValueType<[Header]> {
        ValueType(ValueForm("table of up to \(headerLimit) strings", .table(.text))) { item in
            guard case .table(let table) = item.value else {
                throw InvalidValue(
                    "must be a table, not \(item.description)", suggestion: "headers = { X-Site = \"north\" }")
            }
            guard table.entries.count <= headerLimit else {
                throw InvalidValue("may contain at most \(headerLimit) headers")
            }
            return try table.entries.map { entry in
                guard Header.isName(entry.key) else {
                    throw InvalidValue("contains \(quoted(entry.key)), which is not a header name")
                }
                guard !reserved.contains(entry.key.lowercased()) else {
                    throw InvalidValue("must not contain \(entry.key)", suggestion: "the sink sets it itself")
                }
                guard case .string(let value) = entry.item.value, value.utf8.allSatisfy({ (0x20...0x7E).contains($0) })
                else {
                    throw InvalidValue(
                        "must contain only printable ASCII strings, not \(entry.item.description) for \(entry.key)")
                }
                return Header(name: entry.key, value: value)
            }
        }
    }
}

extension HTTPSinkConfiguration {
    /// Reads the keys of an upload by HTTP.
    package init?(upload table: TableReader, example: String, mayCompress: Bool = true, mayConfirm: Bool = true) {
        let settings = HTTPSinkConfiguration(table, example: example, mayCompress: false, mayConfirm: mayConfirm)
        let isCompressed = mayCompress && table.gzip()
        let limit = table.maxRequest()
        guard let settings else { return nil }
        self = settings
        gzip = isCompressed
        maxRequest = limit
        isMetered = table.isMetered
    }

    /// - Parameter compressed: Bytes of a reading with gzip.
    package func cost(plain: Double, compressed: Double) -> TrafficCost {
        TrafficCost(
            perRequest: 750, plain: plain, compressed: gzip ? compressed : nil,
            keepAlive: .seconds(isMetered ? 240 : 60),
            probeBytes: 104)
    }
}

extension TableReader {
    /// For an upload to a database that may drop old readings without saying so.
    package func receiverRetention() -> Duration? {
        shared(.batch) {
            optional(
                "retention", .duration(.seconds(3600)...Duration.seconds(3650 * 86_400)),
                unset: "detected for VictoriaMetrics", inSite: true,
                "The retention period of a sink that silently drops older readings. Such readings are counted as refused."
            )
        }
    }
}

extension SinkContext {
    /// A sink that posts each batch in this format.
    package func httpSink(_ settings: HTTPSinkConfiguration, format: any HTTPFormat) throws -> HTTPSink {
        var settings = settings
        settings.timeout = limited(settings.timeout)
        // Receivers only have to confirm readings.
        if probeLimit != nil { settings.confirmation = nil }
        return try HTTPSink(settings, format: format, transport: transport, meter: meter)
    }
}
