import Model
import Uploads

/// The body that a receiver expects, and what its refusals mean.
package enum HTTPFormat: Hashable, Sendable {
    case batch
    case influx
    case prometheus

    var headers: HTTPHeaders {
        switch self {
        case .batch: ["Content-Type": "application/json"]
        case .influx: ["Content-Type": "text/plain; charset=utf-8"]
        case .prometheus:
            [
                "Content-Type": "application/x-protobuf", "Content-Encoding": "snappy",
                "X-Prometheus-Remote-Write-Version": "0.1.0",
            ]
        }
    }

    /// `nil` if the format has no place for any of the readings.
    func body(of batch: NativeBatch) -> [UInt8]? {
        switch self {
        case .batch: batch.json
        case .influx: LineProtocol.encode(batch)
        case .prometheus:
            batch.items.isEmpty || batch.items.contains { $0.value.asNumber != nil } ? RemoteWrite.encode(batch) : nil
        }
    }

    /// A more precise outcome for a refusal with this body; `nil` if there is none.
    func outcome(ofRefusal body: [UInt8], _ batch: NativeBatch) -> SendOutcome? {
        guard self != .batch else { return nil }
        let text = String(decoding: body.prefix(4096), as: UTF8.self)
        // With the setting, Prometheus calls readings beyond its window "too old", and those are given up.
        if self == .prometheus, text.hasPrefix("out of order sample") || text == "out of bounds\n" {
            let reason = "Prometheus refuses late readings: set storage.tsdb.out_of_order_time_window in prometheus.yml"
            return .unavailable(reason: reason, retryAfter: nil)
        }
        guard batch.count == 1 else { return nil }
        // The words of InfluxDB 1 and 2, and of InfluxDB 3.
        let mark =
            text.firstRange(of: "already exists as type ") ?? text.firstRange(of: "expected iox::column_type::field::")
        guard let mark else { return .refused(reason: "\(batch.items[0].series): \(excerpt(body))") }
        let stored = text[mark.upperBound...].prefix(while: \.isLetter)
        return .refused(
            reason: batch.items[0].typeConflict(with: stored, remedy: "use `rename` or `map` in its `rules`"))
    }
}
