import Model

/// Reads one `[[upload]]`.
struct UploadReader {
    let reader: TableReader
    /// The brokers of the configuration.
    let brokers: BrokerNames

    init(_ table: TOMLTable, findings: Findings, folder: String, brokers: BrokerNames) {
        reader = TableReader(
            table, title: RootReader.title("upload", of: table, by: "name"), findings: findings, folder: folder)
        self.brokers = brokers
    }

    /// For other sections with the keys of `sink = "http"`.
    init(_ reader: TableReader, brokers: BrokerNames) { (self.reader, self.brokers) = (reader, brokers) }

    private static let later = ["mqtt-sn", "nats", "s3"]
    private static let httpKeys = [
        "url", "headers", "confirm", "token_file", "ca_file", "cert_file", "key_file", "proxy", "proxy_username",
        "proxy_password_file", "gzip", "timeout", "username", "password_file",
    ]
    private static let owners: [(UploadConfiguration.SinkKind, [String])] = [
        (.http, httpKeys), (.mqtt, ["broker", "topic", "require_subscriber"]), (.file, ["path", "rotate_at"]),
        (.postgres, ["table"]), (.kafka, ["servers", "properties"]), (.homeAssistant, ["discovery_prefix"]),
        (.sparkplug, ["group", "primary_host"]),
    ]

    /// `nil` if the name or a key that the sink needs is missing or invalid.
    func read() -> UploadConfiguration? {
        let name = reader.required("name", example: "name = \"cloud\"", Names.plain)
        let kind = reader.required("sink", example: "sink = \"http\"") { (item) throws(InvalidValue) in
            try Read.choice(item, UploadConfiguration.SinkKind.self, later: Self.later)
        }
        // No peer can deliver to these two, so none should keep its copies for them.
        let required = reader.flag("required", default: kind?.value != .homeAssistant && kind?.value != .sparkplug)
        let filter = SeriesFilter(
            only: reader.list("only").map(Glob.init), except: reader.list("except").map(Glob.init))
        let linger = reader.duration("linger", in: Bounds.linger)
        let maximumRate = reader.rate("max_rate")
        let chunks = reader.integer(
            "chunks_in_flight", in: Bounds.chunksInFlight,
            default: kind?.value == .prometheus ? 1 : Limits.chunksInFlight)
        guard let kind else {
            reader.finish(unless: "sink", is: Self.later, accepting: Self.owners.flatMap(\.1))
            return nil
        }
        let target = target(kind.value)
        reader.finish(
            foreign: Self.foreign(to: kind.value),
            hints: [
                "token": "write the token to a file, and its path to token_file",
                "password": "write the password to a file, and its path to password_file",
            ])
        guard let name, let target else { return nil }
        return UploadConfiguration(
            name: name.value, target: target, required: required, linger: linger ?? Defaults.linger,
            maximumRate: maximumRate, chunksInFlight: chunks, filter: filter)
    }

    private static func foreign(to kind: UploadConfiguration.SinkKind) -> [(keys: [String], owner: String)] {
        owners.filter { $0.0 != kind }.map { (keys: $0.1, owner: "sink = \"\($0.0.rawValue)\"") }
    }

    private func target(_ kind: UploadConfiguration.SinkKind) -> UploadConfiguration.Target? {
        switch kind {
        case .http, .influx, .prometheus: http(kind).map { .http($0) }
        case .postgres: postgres()
        case .kafka: kafka()
        case .homeAssistant: homeAssistant()
        case .sparkplug: sparkplug()
        case .mqtt: mqtt().map { .mqtt($0) }
        case .file: file().map { .file($0) }
        }
    }

    func timeout() -> Duration { reader.duration("timeout", in: Bounds.timeout) ?? Defaults.timeout }

    func http(_ kind: UploadConfiguration.SinkKind) -> UploadConfiguration.HTTPTarget? {
        let example =
            switch kind {
            case .influx: "http://127.0.0.1:8086/write?db=site"
            case .prometheus: "http://127.0.0.1:9090/api/v1/write"
            default: "https://ingest.example/v1/readings"
            }
        let url = reader.required("url", example: "url = \"\(example)\"", Address.http)
        let precision = url?.value.url.split(whereSeparator: "?&".contains).first { $0.hasPrefix("precision=") }
        if kind == .influx, let precision, !precision.hasPrefix("precision=n") {
            reader.fault("url", "must not contain \(precision)", suggestion: "times are sent in nanoseconds")
        }
        let (username, passwordFile) = (reader.text("username")?.value, reader.file("password_file", isSecret: true))
        for (key, needed) in [("username", "password_file"), ("password_file", "username")]
        where reader.has(key) && !reader.has(needed) {
            reader.fault(key, "also needs `\(needed)`")
        }
        if username != nil, reader.has("token_file") { reader.fault("username", "cannot be used with `token_file`") }
        let headers = reader.value("headers", Self.headers)
        let tokenFile = reader.file("token_file", isSecret: true)
        var tls = TLSFiles()
        if let url, !url.value.isTLS {
            reader.rejectTLSKeys(scheme: "https://")
        } else {
            tls = reader.tlsFiles()
        }
        let proxy = proxy()
        let gzip = kind != .prometheus && reader.flag("gzip", default: false)
        let (confirm, timeout) = (kind == .http ? reader.text("confirm")?.value : nil, timeout())
        guard let url else { return nil }
        if tokenFile ?? passwordFile != nil, !url.value.isTLS, !Self.isLoopback(url.value.url) {
            reader.findings.note(
                at: url.position, "the \(tokenFile == nil ? "password" : "token") is sent unencrypted",
                suggestion: "use https://")
        }
        return UploadConfiguration.HTTPTarget(
            kind: kind, url: url.value.url, headers: headers?.value ?? [], tokenFile: tokenFile, username: username,
            passwordFile: passwordFile, tls: tls, proxy: proxy,
            gzip: gzip, confirm: confirm, timeout: timeout)
    }

    private func proxy() -> UploadConfiguration.Proxy? {
        let url = reader.value("proxy", Address.proxy)
        let username = reader.text("proxy_username")
        let passwordFile = reader.file("proxy_password_file", isSecret: true)
        for (key, needed) in [("proxy_username", "proxy"), ("proxy_password_file", "proxy_username")]
        where reader.has(key) && !reader.has(needed) {
            reader.findings.fault(at: reader.keyPosition(key), "`\(key)` also needs `\(needed)`")
        }
        guard let url else { return nil }
        return UploadConfiguration.Proxy(url: url.value, username: username?.value, passwordFile: passwordFile)
    }

    private static func isLoopback(_ url: String) -> Bool {
        guard let host = Address.parts(url).flatMap({ Address.split($0.authority) })?.host else { return false }
        return HostPort(host: host, port: 1).isLoopback
    }

    /// Headers that the sink sets itself.
    private static let reserved = [
        "content-type", "content-length", "content-encoding", "transfer-encoding", "host", "connection",
        "idempotency-key",
    ]

    private static func headers(_ item: TOMLItem) throws(InvalidValue) -> [UploadConfiguration.Header] {
        guard case .table(let table) = item.value else {
            throw InvalidValue(
                "must be a table, not \(item.description)", suggestion: "headers = { X-Site = \"north\" }")
        }
        guard table.entries.count <= Bounds.headers else {
            throw InvalidValue("may contain at most \(Bounds.headers) headers")
        }
        var headers: [UploadConfiguration.Header] = []
        for entry in table.entries {
            let isToken = entry.key.utf8.allSatisfy { byte in
                (48...57).contains(byte) || (97...122).contains(byte | 0x20) && byte >= 65
                    || "!#$%&'*+-.^_`|~".utf8.contains(byte)
            }
            guard isToken, !entry.key.isEmpty else {
                throw InvalidValue("contains \(quoted(entry.key)), which is not a header name")
            }
            guard !reserved.contains(entry.key.lowercased()) else {
                throw InvalidValue("must not contain \(entry.key)", suggestion: "the sink sets it itself")
            }
            guard case .string(let value) = entry.item.value, value.utf8.allSatisfy({ (0x20...0x7E).contains($0) })
            else {
                throw InvalidValue(
                    "must contain only texts of printable ASCII, not \(entry.item.description) for \(entry.key)")
            }
            headers.append(UploadConfiguration.Header(name: entry.key, value: value))
        }
        return headers
    }

    private func mqtt() -> UploadConfiguration.MQTTTarget? {
        let broker = reader.broker(among: brokers)
        let topic = reader.required("topic", example: "topic = \"site/north/{gateway}/readings\"") {
            (item) throws(InvalidValue) in
            let topic = try Read.text(item)
            guard !topic.contains("+"), !topic.contains("#"), topic.utf8.count <= 1024 else {
                throw InvalidValue("must be a topic without + and #, not \(quoted(topic))")
            }
            try Self.checkPlaceholders(topic)
            return topic
        }
        let needsSubscriber = reader.flag("require_subscriber", default: true)
        guard let broker, let topic else { return nil }
        return UploadConfiguration.MQTTTarget(broker: broker, topic: topic.value, needsSubscriber: needsSubscriber)
    }

    private static func checkPlaceholders(_ topic: String) throws(InvalidValue) {
        var rest = topic[...]
        for name in ["{gateway}", "{node}", "{log}"] {
            rest = rest.split(separator: name, omittingEmptySubsequences: false).joined()[...]
        }
        guard !rest.contains("{"), !rest.contains("}") else {
            throw InvalidValue(
                "contains an unknown name in braces: \(quoted(topic))", suggestion: "have: {gateway}, {node}, {log}")
        }
    }

    private func file() -> UploadConfiguration.FileTarget? {
        let path = reader.path("path")
        if !reader.has("path") { reader.reportMissing("path", example: "path = \"/var/lib/covey/readings.jsonl\"") }
        let rotateAt = reader.size("rotate_at", in: Bounds.rotateAt, default: Defaults.rotateAt)
        return path.map { UploadConfiguration.FileTarget(path: $0.value, rotateAt: rotateAt) }
    }
}
