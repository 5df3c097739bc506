import Model

/// Computes the header `Idempotency-Key`.
///
/// | last answer | next key of the same batch |
/// |---|---|
/// | none, or a fault of the receiver | the same, so that a receiver does not store the batch twice |
/// | a refusal | a new one, as a receiver that stores answers by key would repeat the refusal |
///
/// After a restart, the first key is used again.
struct IdempotencyKeys {
    /// Number of refusals for each batch that was not accepted since.
    private var refusals: [String: Int] = [:]
    /// The same batches, oldest first.
    private var order: [String] = []

    /// Limit for stored batches. Refused batches are rare. If one is removed, its key is repeated.
    static let maxBatches = 1024

    func key(of batch: NativeBatch) -> String {
        let key = batch.idempotencyKey
        return refusals[key].map { "\(key)/\($0)" } ?? key
    }

    mutating func record(_ batch: NativeBatch, isRefused: Bool) {
        let key = batch.idempotencyKey
        guard isRefused else {
            if refusals.removeValue(forKey: key) != nil { order.removeAll { $0 == key } }
            return
        }
        if refusals[key] == nil { order.append(key) }
        refusals[key, default: 0] += 1
        if order.count > Self.maxBatches { refusals[order.removeFirst()] = nil }
    }
}
