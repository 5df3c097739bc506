import PrometheusMetrics
import TestKit
import Testing

@Suite("The page of metrics")
struct PageTests {
    private let wait = HistogramFamily("wait_seconds", "How long\nit took \\ waits.", bounds: [0.1, 1])

    private func page(_ histograms: Histograms) -> [UInt8] {
        var text = PrometheusText()
        histograms.write(into: &text)
        return text.bytes
    }

    @Test("Histograms are written in the right format, sorted by their labels")
    func golden() throws {
        let histograms = Histograms()
        for value in [0.05, 0.1, 0.7, 3, 0, .nan, .infinity] { histograms.record(value, in: wait, [("to", "b")]) }
        histograms.record(nil, in: wait, [("to", "a")])
        let bytes = page(histograms)
        #expect(
            String(decoding: bytes, as: UTF8.self) == #"""
                # HELP covey_metrics_dropped_series Histograms that were not kept, for want of room.
                # TYPE covey_metrics_dropped_series gauge
                covey_metrics_dropped_series 0
                # HELP wait_seconds How long\nit took \\ waits.
                # TYPE wait_seconds histogram
                wait_seconds_bucket{to="a",le="0.1"} 0
                wait_seconds_bucket{to="a",le="1"} 0
                wait_seconds_bucket{to="a",le="+Inf"} 0
                wait_seconds_sum{to="a"} 0
                wait_seconds_count{to="a"} 0
                wait_seconds_bucket{to="b",le="0.1"} 3
                wait_seconds_bucket{to="b",le="1"} 4
                wait_seconds_bucket{to="b",le="+Inf"} 5
                wait_seconds_sum{to="b"} 3.85
                wait_seconds_count{to="b"} 5

                """#)
        _ = try PrometheusPage(bytes)
    }

    @Test("Label values read back unchanged, and names become valid")
    func escaping() throws {
        var page = PrometheusText()
        let nasty = ["", "\"", "\\", "\n", "\\n", "a\"b\\c\nd", "Küche ☀", "{}=,", "\r\u{0}\u{1F}", " # TYPE x y"]
        for (index, text) in nasty.enumerated() {
            page.gauge("c\(index) \(text)", "", 1, [("__v\(text)", text), ("1\(text)x", "y")])
        }
        let families = try PrometheusPage(page.bytes).families
        #expect(families.count == nasty.count)
        for (index, text) in nasty.enumerated() {
            let sample = families.first { $0.name.hasPrefix("c\(index)_") }?.samples.first
            #expect(sample?.labels.values.sorted() == [text, "y"].sorted(), "\(text.debugDescription)")
        }
    }

    @Test("A label value that is too long is cut between two characters")
    func cutsLabels() throws {
        var page = PrometheusText()
        page.gauge("c", "", 1, [("v", String(repeating: "ä", count: 100_000))])
        let value = try PrometheusPage(page.bytes)["c"]?.samples.first?.labels["v"]
        #expect(value == String(repeating: "ä", count: 126) + "…")
    }

    @Test("Histograms beyond the limit are dropped and counted once, and the others keep working")
    func limits() throws {
        let histograms = Histograms(lineLimit: 12)
        for topic in Array(0..<100) + Array(0..<100) { histograms.record(1, in: wait, [("topic", String(topic))]) }
        let page = try PrometheusPage(page(histograms))
        #expect(page["wait_seconds"]?.samples.count == 10)
        #expect(page["wait_seconds"]?.samples.last?.value == 2)
        #expect(page["covey_metrics_dropped_series"]?.samples.first?.value == 98)
    }

    @Test(
        "Written values read back exactly",
        arguments: [0, -0.0, 1, 1e15, 1e300, Double.leastNonzeroMagnitude, 0.1, -2.5, .infinity, -.infinity])
    func values(value: Double) throws {
        var text = PrometheusText()
        text.gauge("v", "A value.", value)
        #expect(try PrometheusPage(text.bytes)["v"]?.samples.first?.value == value)
    }

    @Test(
        "The strict reader refuses pages in a wrong format",
        arguments: [
            "", "x 1\n", "# TYPE x counter\nx 1\n", "# TYPE x gauge\n", "# TYPE x gauge\nx 1",
            "# TYPE x gauge\nx 1\nx 2\n", "# TYPE x gauge\ny 1\n", "# TYPE x gauge\nx{a=\"\\q\"} 1\n",
            "# TYPE x gauge\nx{a=\"1\",a=\"2\"} 1\n", "# TYPE x gauge\nx{__a=\"1\"} 1\n", "# TYPE x gauge\nx one\n",
            "# TYPE x gauge\nx inf\n", "# TYPE x gauge\nx 1\n# TYPE y gauge\ny 1\n# TYPE x gauge\nx 2\n",
            "# TYPE x histogram\nx_bucket{le=\"1\"} 1\nx_sum 1\nx_count 1\n",
            "# TYPE x histogram\nx_bucket{le=\"1\"} 2\nx_bucket{le=\"+Inf\"} 1\nx_sum 1\nx_count 1\n",
            "# TYPE x histogram\nx_bucket{le=\"+Inf\"} 1\nx_sum 1\nx_count 2\n", "# TYPE x gauge\n\nx 1\n",
        ])
    func strict(text: String) {
        #expect(throws: (any Error).self) { try PrometheusPage(Array(text.utf8)) }
    }
}
