import ConnectorKit
import HTTPClient
import Model
import Settings
import Uploads

struct HTTPUpload: SinkConnector {
    static let name = "http"
    static let summary = "Posts each batch as JSON, with an `Idempotency-Key`."
    static let example = "url = \"\(exampleURL)\""
    private static let exampleURL = "https://ingest.example/v1/readings"

    let settings: HTTPSinkConfiguration

    init?(_ table: TableReader) {
        guard let settings = HTTPSinkConfiguration(table, example: Self.exampleURL) else { return nil }
        self.settings = settings
    }

    var place: String { settings.url }

    func makeSink(_ context: SinkContext) throws -> any Sink { try context.httpSink(settings, format: JSONFormat()) }
}
