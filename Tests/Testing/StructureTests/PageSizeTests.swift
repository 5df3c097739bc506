import Testing

/// Each fix tends to add a sentence to the manual. Rewrite what it outdates, and raise a limit only for a new subject.
@Suite struct PageSizeTests {
    /// The most words of each page that is not generated.
    private static let limits: [String: Int] = [
        "Guides/Alarms": 1500,
        "Guides/History": 1100,
        "Guides/HomeAssistant": 600,
        "Guides/MQTT": 1650,
        "Guides/Modbus": 1000,
        "Guides/OtherProtocols": 1100,
        "Guides/Relays": 1800,
        "Guides/Setup": 400,
        "Guides/SharedState": 600,
        "Guides/Uploads": 1200,
        "Guides/WebUI": 1000,
        "Guides/WiredSensors": 1600,
        "Internals/Architecture": 1900,
        "Internals/Brokers": 1900,
        "Internals/Cluster": 1700,
        "Internals/Connectors": 2000,
        "Internals/Site": 1300,
        "Internals/Storage": 1100,
        "Internals/Testing": 2600,
        "Operation/Checklist": 400,
        "Operation/HighAvailability": 1100,
        "Operation/Maintenance": 1500,
        "Operation/Monitoring": 700,
        "Operation/SDCards": 1000,
        "Operation/Security": 1400,
        "Operation/Time": 400,
        "Operation/Troubleshooting": 1600,
        "Operation/Upgrading": 500,
        "README": 700,
        "Reference/API": 2300,
        "Reference/Alarms": 2000,
        "Reference/Benchmarks": 6400,
        "Reference/CommandLine": 2300,
        "Reference/Guarantees": 3000,
        "Reference/History": 2800,
        "Reference/Inputs": 5700,
        "Reference/Metrics": 1500,
        "Reference/Relays": 2300,
        "Reference/Uploads": 4700,
        "Start/Concepts": 900,
        "Start/Devices": 700,
        "Start/FirstGateway": 700,
        "Start/Installation": 800,
    ]

    @Test func `no page has more words than its limit`() throws {
        var pages: Set<String> = []
        for path in try Checkout.paths(in: "Documentation", withSuffix: ".md") {
            let lines = try Checkout.lines(of: path).map(\.text)
            if lines.contains(where: { $0.hasPrefix("<!-- Made by") }) { continue }
            let page = String(path.dropFirst("Documentation/".count).dropLast(".md".count))
            pages.insert(page)
            let words = lines.reduce(0) { $0 + $1.split(separator: " ").count }
            #expect(words <= Self.limits[page, default: 0], "\(path) has grown")
        }
        #expect(pages == Set(Self.limits.keys))
    }
}
