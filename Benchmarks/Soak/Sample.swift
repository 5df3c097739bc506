import APIDocuments
import BenchmarkKit
import TestKit

/// Measurements of one minute of a soak.
struct Sample {
    let residentMiB: Double
    let privateMiB: Double
    /// In percent of one core.
    let cpu: Double
    /// Durable readings per second.
    let rate: Double
    /// Seconds from publishing to durability; `nil` if no probe arrived.
    let latency: Spread?
    let pending: Int
    let isBalanced: Bool

    var text: String {
        let latency = latency.map { "\($0.median.text(2)) s, p99 \($0.quantile(0.99).text(2)) s" } ?? "no probe arrived"
        return
            "RSS \(residentMiB.text(1)) MiB (\(privateMiB.text(1)) private), CPU \(cpu.text(2)) %, "
            + "\(rate.text()) readings/s, durable after p50 \(latency), \(pending) pending, "
            + (isBalanced ? "balanced" : "NOT BALANCED")
    }
}

/// Makes samples, each for the time since the previous one.
struct Meter {
    private var usage: Usage
    private var stored: Int
    private var at: Double

    init(usage: Usage, status: StatusDocument, at moment: Double) {
        self.usage = usage
        stored = status.ledger.stored
        at = moment
    }

    mutating func sample(usage now: Usage, status: StatusDocument, latencies: [Double], at moment: Double) -> Sample {
        defer {
            usage = now
            stored = status.ledger.stored
            at = moment
        }
        return Sample(
            residentMiB: Double(now.residentKiB) / 1024, privateMiB: Double(now.privateKiB) / 1024,
            cpu: (now.cpu - usage.cpu) / (moment - at) * 100,
            rate: Double(status.ledger.stored - stored) / (moment - at),
            latency: latencies.isEmpty ? nil : Spread(latencies),
            pending: status.ledger.pending, isBalanced: status.isBalanced)
    }
}

extension StatusDocument {
    /// `true` if both equations hold.
    var isBalanced: Bool { ledger.isBalanced && ledger.balances }
}
