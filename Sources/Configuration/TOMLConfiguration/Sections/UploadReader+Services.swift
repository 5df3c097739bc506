import Model

/// The keys of the sinks `postgres`, `kafka`, `homeassistant` and `sparkplug`.
extension UploadReader {
    func postgres() -> UploadConfiguration.Target? {
        let url = reader.required("url", example: #"url = "postgresql://covey@127.0.0.1/site""#) {
            (item) throws(InvalidValue) in
            let url = try Read.text(item)
            // Not quoted, as it may contain a password.
            guard let (scheme, authority, path) = Address.parts(url), scheme == "postgresql" || scheme == "postgres"
            else {
                throw InvalidValue("must be postgresql://USER@HOST[:PORT]/DATABASE")
            }
            if authority.contains("@") && authority.prefix(while: { $0 != "@" }).contains(":")
                || path.contains("password=")
            {
                throw InvalidValue("must not contain a password", suggestion: "use `password_file`")
            }
            return url
        }
        let table = reader.value("table") { (item) throws(InvalidValue) in
            let name = try Read.text(item)
            let parts = name.split(separator: ".", omittingEmptySubsequences: false)
            guard parts.count <= 2, parts.allSatisfy({ Self.isName($0, of: "_", limit: 63) }) else {
                throw InvalidValue("must be NAME or SCHEMA.NAME of letters, digits and _, not \(quoted(name))")
            }
            return name
        }
        let (passwordFile, timeout) = (reader.file("password_file", isSecret: true), timeout())
        return url.map {
            .postgres(
                .init(url: $0.value, table: table?.value ?? "readings", passwordFile: passwordFile, timeout: timeout))
        }
    }

    func kafka() -> UploadConfiguration.Target {
        if !reader.has("servers") { reader.reportMissing("servers", example: #"servers = ["10.0.0.5:9092"]"#) }
        let topic = reader.text("topic")?.value ?? "readings"
        if !Self.isName(topic[...], of: "._-", limit: 249) {
            reader.fault("topic", "must be up to 249 letters, digits, '.', '_' and '-'")
        }
        return .kafka(
            .init(
                servers: reader.list("servers") { (item) throws(InvalidValue) in try Read.hostPort(item).description },
                topic: topic, properties: reader.value("properties", Self.properties)?.value ?? [:],
                passwordFile: reader.file("password_file", isSecret: true), timeout: timeout()))
    }

    func homeAssistant() -> UploadConfiguration.Target? {
        let prefix = reader.value("discovery_prefix", DeviceReader.plainTopic)?.value ?? "homeassistant"
        return reader.broker(among: brokers).map { .homeAssistant(broker: $0, prefix: prefix) }
    }

    func sparkplug() -> UploadConfiguration.Target? {
        func level(_ item: TOMLItem) throws(InvalidValue) -> String {
            let name = try Read.text(item)
            guard !name.contains(where: "+#/".contains) else { throw InvalidValue("must not contain '+', '#' and '/'") }
            return name
        }
        let (group, host) = (reader.value("group", level)?.value ?? "covey", reader.value("primary_host", level)?.value)
        let needsSubscriber = reader.flag("require_subscriber", default: true)
        return reader.broker(among: brokers).map {
            .sparkplug(.init(broker: $0, group: group, primaryHost: host, needsSubscriber: needsSubscriber))
        }
    }

    private static func isName(_ name: Substring, of marks: String, limit: Int) -> Bool {
        (1...limit).contains(name.count)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || marks.contains($0)) }
    }

    private static func properties(_ item: TOMLItem) throws(InvalidValue) -> [String: String] {
        let example = #"properties = { "security.protocol" = "ssl" }"#
        guard case .table(let table) = item.value, table.entries.count <= Bounds.listed else {
            throw InvalidValue("must be a table of up to \(Bounds.listed) texts", suggestion: example)
        }
        var properties: [String: String] = [:]
        for entry in table.entries {
            guard case .string(let text) = entry.item.value else {
                throw InvalidValue("must have its names and values in quotes", suggestion: example)
            }
            guard entry.key != "sasl.password" else {
                throw InvalidValue("must not contain a password", suggestion: "use `password_file`")
            }
            properties[entry.key] = text
        }
        return properties
    }
}
