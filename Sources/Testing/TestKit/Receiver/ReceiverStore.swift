package import Model
import Synchronization

/// A reading as it was received.
package struct ReceivedReading: Hashable, Sendable {
    package let gateway: String
    /// 32 hexadecimal digits.
    package let node: String
    /// 16 hexadecimal digits.
    package let log: String
    package let offset: UInt64
    package let device: String
    package let metric: String
    package let unit: String?
    package let time: UnixTime
    package let value: Value
    package let quality: String

    /// Node, log and offset. Readings with the same key are duplicates.
    package var key: String { "\(node)/\(log)/\(offset)" }
}

/// The counts of a receiver.
package struct ReceiverSnapshot: Hashable, Sendable {
    package var requests = 0
    /// Batches that were stored.
    package var batches = 0
    /// Distinct readings.
    package var readings = 0
    /// The same, by device.
    package var byDevice: [String: Int] = [:]
    /// Readings that arrived again.
    package var duplicates = 0
    /// Requests with `Content-Encoding: gzip`.
    package var compressed = 0
    /// Descriptions of the first ``ReceiverStore/faultsKept`` violations of the contract.
    package var faults: [String] = []
    /// Headers of the latest request, names in lower case.
    package var headers: [String: String] = [:]
    /// Readings including duplicates, by log and then by the sending gateway, according to the header `X-Brought-By`.
    package var readingsBySender: [String: [String: Int]] = [:]
}

/// The receiver's memory. Duplicates are removed by reading, as the contract requires of every receiver.
final class ReceiverStore: Sendable {
    /// The first violation shows the cause, and a few more show how frequent it is.
    static let faultsKept = 20

    private struct State {
        var mode = ReceiverMode.accept
        var latency: Int64 = 0
        var snapshot = ReceiverSnapshot()
        var readings: [ReceivedReading] = []
        var places: [String: Int] = [:]
    }

    private let state = Mutex(State())
    private let taker: HTTPReceiver.BatchHandler?

    init(taker: HTTPReceiver.BatchHandler? = nil) {
        self.taker = taker
    }

    var mode: ReceiverMode {
        get { state.withLock { $0.mode } }
        set { state.withLock { $0.mode = newValue } }
    }

    var latency: Int64 {
        get { state.withLock { $0.latency } }
        set { state.withLock { $0.latency = newValue } }
    }

    func snapshot() -> ReceiverSnapshot { state.withLock { $0.snapshot } }
    func readings() -> [ReceivedReading] { state.withLock { $0.readings } }

    func began(headers: [String: String]) {
        state.withLock { state in
            state.snapshot.requests += 1
            state.snapshot.headers = headers
            if headers["content-encoding"] == "gzip" { state.snapshot.compressed += 1 }
        }
    }

    func fault(_ text: String) {
        state.withLock { Self.note(text, &$0) }
    }

    /// `headers` are those of the batch's request.
    func store(_ batch: [ReceivedReading], headers: [String: String]) {
        state.withLock { state in
            state.snapshot.batches += 1
            if let log = batch.first?.log {
                state.snapshot.readingsBySender[log, default: [:]][headers["x-brought-by"] ?? "", default: 0] +=
                    batch.count
            }
            if let taker {
                let new = taker(batch, headers)
                state.snapshot.readings += new
                state.snapshot.duplicates += batch.count - new
                return
            }
            for reading in batch {
                guard let place = state.places[reading.key] else {
                    state.places[reading.key] = state.readings.count
                    state.readings.append(reading)
                    state.snapshot.byDevice[reading.device, default: 0] += 1
                    continue
                }
                state.snapshot.duplicates += 1
                if state.readings[place] != reading {
                    Self.note("\(reading.key) came again with other content", &state)
                }
            }
            state.snapshot.readings = state.readings.count
        }
    }

    private static func note(_ text: String, _ state: inout State) {
        if state.snapshot.faults.count < faultsKept { state.snapshot.faults.append(text) }
    }
}
