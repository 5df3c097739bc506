package import TestKit

extension MosquittoBroker {
    /// Options for a broker that never limits a client's rate, so that only the client is measured.
    package static let unlimited: [String] = ["max_inflight_messages 2000", "max_queued_messages 0"]
}
