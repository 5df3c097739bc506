import Synchronization

/// The name, the help text and the buckets that several histograms have in common. They differ in their labels.
package struct HistogramFamily: Sendable {
    let name: String
    let help: String
    /// The upper bounds of the buckets, ascending.
    let bounds: [Double]

    package init(_ name: String, _ help: String, bounds: [Double]) {
        precondition(zip(bounds, bounds.dropFirst()).allSatisfy { $0 < $1 }, "buckets that do not ascend: \(bounds)")
        self.name = name
        self.help = help
        self.bounds = bounds
    }

    /// One for each bound, and those for `+Inf`, the sum and the count.
    fileprivate var lines: Int { bounds.count + 3 }
}

/// Counts measurements by bucket. A histogram that does not fit into the limit of lines is dropped, and counted.
package final class Histograms: Sendable {
    private struct Key: Hashable {
        let name: String
        let labels: [String]
    }

    private struct Histogram {
        let family: HistogramFamily
        let labels: LabelText
        /// Not cumulative. The last bucket is for values above all bounds.
        var counts: [UInt64]
        var sum = 0.0
    }

    private struct State {
        var histograms: [Key: Histogram] = [:]
        var lines = 0
        var dropped: Set<Key> = []
    }

    private let lineLimit: Int
    private let state = Mutex(State())

    package init(lineLimit: Int = PrometheusLimits.lines) { self.lineLimit = lineLimit }

    /// Adds a value to the histogram with these labels. With `nil`, it only makes the histogram appear on the page.
    /// Infinite values and NaN are ignored, as they would spoil the sum for ever.
    package func record(_ value: Double?, in family: HistogramFamily, _ labels: PrometheusText.Labels = []) {
        let key = Key(name: family.name, labels: labels.map(\.value))
        state.withLock { state in
            if state.histograms[key] == nil {
                guard state.lines + family.lines <= lineLimit else {
                    if state.dropped.count < PrometheusLimits.lines { state.dropped.insert(key) }
                    return
                }
                state.lines += family.lines
                state.histograms[key] = Histogram(
                    family: family, labels: LabelText(labels),
                    counts: Array(repeating: 0, count: family.bounds.count + 1))
            }
            guard let value, value.isFinite else { return }
            state.histograms[key]?.counts[family.bounds.firstIndex { value <= $0 } ?? family.bounds.count] += 1
            state.histograms[key]?.sum += value
        }
    }

    /// Adds all histograms to the page, sorted by their labels, and the number of dropped ones.
    package func write(into text: inout PrometheusText) {
        let (histograms, dropped) = state.withLock { (Array($0.histograms.values), $0.dropped.count) }
        for histogram in histograms.sorted(by: { $0.labels < $1.labels }) {
            let family = histogram.family
            func add(_ suffix: String, _ labels: LabelText, _ value: String) {
                text.add(family.name, .histogram, family.help, labels, suffix: suffix, value)
            }
            var total: UInt64 = 0
            for (bound, count) in zip(family.bounds + [.infinity], histogram.counts) {
                total += count
                add("_bucket", histogram.labels.bucket(upTo: PrometheusText.text(of: bound)), String(total))
            }
            add("_sum", histogram.labels, PrometheusText.text(of: histogram.sum))
            add("_count", histogram.labels, String(total))
        }
        text.gauge("covey_metrics_dropped_series", "Histograms that were not kept, for want of room.", dropped)
    }
}
