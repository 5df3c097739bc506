import Testing

@testable import TOMLConfiguration

@Suite("Estimates of an upload's traffic")
struct TrafficEstimateTests {
    private func estimates(_ url: String, _ keys: String = "") throws -> [String] {
        try loaded("[[upload]]\nname = 'cloud'\nsink = 'http'\nurl = '\(url)'\n\(keys)").trafficEstimates
    }

    @Test(arguments: ["http://127.0.0.1:8086/w", "http://localhost/w", "http://[::1]:80/w", "http://127.0.1.1/w"])
    func aReceiverOnThisBoardHasNone(url: String) throws { #expect(try estimates(url) == []) }

    @Test(arguments: ["https://localhost.example/w", "https://ingest.example/from/127.0.0.1"])
    func anyOtherReceiverHasOne(url: String) throws {
        let lines = try estimates(url, "metered = true\nformat = 'columns'")
        #expect(lines.count == 1)
        #expect(lines.first?.contains("25 MB a month at 100 readings/min,") == true, "\(lines)")
    }
}
