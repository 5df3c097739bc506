import ConnectorKit
import HTTPClient
import Model
import Settings
import Uploads

struct PrometheusUpload: SinkConnector {
    static let name = "prometheus"
    static let summary = "Sends numbers and flags by remote write, to Prometheus or VictoriaMetrics."
    static let example = "url = \"\(exampleURL)\""
    private static let exampleURL = "http://127.0.0.1:9090/api/v1/write"
    static let defaults = UploadDefaults(isOrdered: true)

    let settings: HTTPSinkConfiguration

    init?(_ table: TableReader) {
        guard
            let settings = HTTPSinkConfiguration(table, example: Self.exampleURL, mayCompress: false, mayConfirm: false)
        else { return nil }
        self.settings = settings
    }

    var place: String { settings.url }

    func makeSink(_ context: SinkContext) throws -> any Sink {
        try context.httpSink(settings, format: RemoteWriteFormat())
    }
}

private struct RemoteWriteFormat: HTTPFormat {
    var headers: KeyValuePairs<String, String> {
        [
            "Content-Type": "application/x-protobuf", "Content-Encoding": "snappy",
            "X-Prometheus-Remote-Write-Version": "0.1.0",
        ]
    }

    func body(of batch: NativeBatch) -> [UInt8]? {
        batch.items.isEmpty || batch.items.contains { $0.value.asNumber != nil } ? RemoteWrite.encode(batch) : nil
    }

    func outcome(ofRefusal text: String, _ batch: NativeBatch) -> SendOutcome? {
        // With the setting, Prometheus calls readings beyond its window "too old", and those are given up.
        guard text.hasPrefix("out of order sample") || text == "out of bounds\n" else {
            return refusalOfOneReading(text, batch)
        }
        let reason = "Prometheus refuses late readings: set storage.tsdb.out_of_order_time_window in prometheus.yml"
        return .unavailable(reason: reason, retryAfter: nil)
    }
}
