import ConnectorKit
import Model
import Settings
import Uploads

struct PostgresUpload: SinkConnector {
    static let name = "postgres"
    static let isAllowedInSite = true
    static let summary = "Writes a row for each reading to PostgreSQL or TimescaleDB. Needs the package libpq5."
    static let example = #"url = "postgresql://covey@127.0.0.1/site""#

    static let defaults = UploadDefaults(chunksPerRequest: 10)

    let url: String

    let tableName: String
    let passwordFile: String?
    let caFile: String?
    let timeout: RequestTimeout

    init?(_ table: TableReader) {
        let url = table.required(
            "url", ValueType.url.checked("`postgresql://USER@HOST[:PORT]/DATABASE`", Self.checkURL),
            example: #""postgresql://covey@127.0.0.1/site""#, inSite: true,
            field: FormField(.url, "Database", suggestions: ["postgresql://USER@HOST/DATABASE"]),
            "A libpq connection URI without a password. Outside the local network, the default `sslmode` is `verify-full`."
        )
        tableName = table.value(
            "table", ValueType.identifier.checked("`NAME` or `SCHEMA.NAME`", Self.checkTable), default: "readings",
            inSite: true, field: FormField(.text, "Table"),
            "The table for the readings. It is created if it does not exist.")
        passwordFile = table.optional(
            "password_file", .secretFile, inSite: true, field: FormField(.secret, "Password"),
            "The password of the database user.")
        caFile = table.optional(
            "ca_file", .certificateFile, unset: "the system's CAs", inSite: true,
            "The CA certificates used to verify the server. It makes `verify-full` the default everywhere.")
        timeout = table.timeout()
        guard let url else { return nil }
        self.url = url
        for parameter in url.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
            let parts = parameter.split(separator: "=", maxSplits: 1).map(String.init)
            // `system` stands for the authorities of the system.
            guard parts.count == 2, let isSecret = Self.fileParameters[parts[0]], parts[1] != "system" else { continue }
            table.declareInput(parts[1], in: "url", isSecret: isSecret)
        }
    }

    /// Parameters of libpq that name a file, with `true` for secret ones.
    private static let fileParameters = [
        "sslrootcert": false, "sslcert": false, "sslcrl": false, "sslkey": true, "passfile": true,
    ]

    /// The messages do not quote the URL, as it may contain a password.
    private static func checkURL(_ url: String) throws {
        guard let (scheme, authority, path) = Address.parts(url), scheme == "postgresql" || scheme == "postgres" else {
            throw InvalidValue("must be postgresql://USER@HOST[:PORT]/DATABASE")
        }
        if authority.contains("@") && authority.prefix(while: { $0 != "@" }).contains(":") || path.contains("password=")
        {
            throw InvalidValue("must not contain a password", suggestion: "use `password_file`")
        }
    }

    private static func checkTable(_ name: String) throws {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, parts.allSatisfy({ Names.isName($0, of: "_", limit: 63) }) else {
            throw InvalidValue("must be NAME or SCHEMA.NAME of letters, digits and _, not \(quoted(name))")
        }
    }

    /// Parameters of libpq that name no file, service or program.
    private static let siteParameters = ["sslmode", "connect_timeout", "application_name", "target_session_attrs"]

    /// libpq reads files that its URI names, takes a host that is a path for a Unix socket, and looks for a password
    /// itself.
    var siteFault: (key: String, message: String)? {
        guard let (_, authority, path) = Address.parts(url) else { return nil }
        let server = authority.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false).last ?? ""
        // libpq ends the user at the first `@` before a slash, also behind a question mark.
        // It also splits by bytes, where Swift may join a separator with the character before it.
        guard url.utf8.allSatisfy({ $0 < 0x80 }), Address.split(String(server)) != nil,
            path.isEmpty || path.hasPrefix("/")
        else {
            return ("url", "must be postgresql://USER@HOST[:PORT]/DATABASE in a site file")
        }
        let query = path.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false).dropFirst().first ?? ""
        for parameter in query.split(separator: "&")
        where !Self.siteParameters.contains(String(parameter.prefix { $0 != "=" })) {
            return (
                "url", "may have only these parameters in a site file: " + Self.siteParameters.joined(separator: ", ")
            )
        }
        return passwordFile == nil ? ("url", "needs `password_file` in a site file") : nil
    }

    var cost: TrafficCost? { TrafficCost(perRequest: 650, plain: 145, keepAlive: .seconds(60), probeBytes: 104) }
    var place: String { "\(tableName) of \(url)" }

    func makeSink(_ context: SinkContext) throws -> any Sink {
        try PostgresSink(
            url: url, table: tableName, passwordFile: passwordFile, caFile: caFile, timeout: context.limited(timeout),
            meter: context.meter)
    }
}
