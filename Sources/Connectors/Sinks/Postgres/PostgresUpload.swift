import ConnectorKit
import Model
import Settings
import Uploads

struct PostgresUpload: SinkConnector {
    static let name = "postgres"
    static let summary = "Writes a row for each reading to PostgreSQL or TimescaleDB. Needs the package libpq5."
    static let example = #"url = "postgresql://covey@127.0.0.1/site""#

    let url: String
    let tableName: String
    let passwordFile: String?
    let timeout: Duration

    init?(_ table: TableReader) {
        let url = table.required(
            "url", ValueType.text.checked("`postgresql://USER@HOST[:PORT]/DATABASE`", Self.checkURL),
            example: #""postgresql://covey@127.0.0.1/site""#, "A connection URI of libpq, without a password.")
        tableName = table.value(
            "table", ValueType.text.checked("`NAME` or `SCHEMA.NAME`", Self.checkTable), default: "readings",
            "It is created if it is missing.")
        passwordFile = table.optional("password_file", .secretFile, "The password of the user.")
        timeout = table.timeout()
        guard let url else { return nil }
        self.url = url
    }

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

    var place: String { "\(tableName) of \(url)" }

    func makeSink(_ context: SinkContext) throws -> any Sink {
        try PostgresSink(url: url, table: tableName, passwordFile: passwordFile, timeout: context.limited(timeout))
    }
}
