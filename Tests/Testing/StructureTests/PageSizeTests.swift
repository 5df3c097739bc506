import Testing

/// Each fix tends to add a sentence to the manual. Rewrite what it outdates, and raise a limit only for a new subject.
@Suite struct PageSizeTests {
    /// The most words of each page that is not generated.
    private static let limits: [String: Int] = [
        "Guides/Alarms": 2100,
        "Guides/History": 1600,
        "Guides/HomeAssistant": 800,
        "Guides/MQTT": 2500,
        "Guides/Modbus": 1400,
        "Guides/OtherProtocols": 1500,
        "Guides/Relays": 2600,
        "Guides/Setup": 600,
        "Guides/SharedState": 900,
        "Guides/Uploads": 1700,
        "Guides/WebUI": 1500,
        "Guides/WiredSensors": 2100,
        "Internals/Architecture": 1900,
        "Internals/Brokers": 1700,
        "Internals/Cluster": 1700,
        "Internals/Connectors": 2000,
        "Internals/Site": 1300,
        "Internals/Storage": 1100,
        "Internals/Testing": 2600,
        "Operation/Checklist": 400,
        "Operation/HighAvailability": 1500,
        "Operation/Maintenance": 2000,
        "Operation/Monitoring": 900,
        "Operation/SDCards": 1300,
        "Operation/Security": 1700,
        "Operation/Time": 400,
        "Operation/Troubleshooting": 2000,
        "Operation/Upgrading": 1200,
        "README": 800,
        "Reference/API": 2300,
        "Reference/Alarms": 2800,
        "Reference/Benchmarks": 6300,
        "Reference/CommandLine": 2300,
        "Reference/Guarantees": 4000,
        "Reference/History": 2800,
        "Reference/Inputs": 5500,
        "Reference/Metrics": 1500,
        "Reference/Relays": 3400,
        "Reference/Uploads": 4400,
        "Start/Concepts": 1400,
        "Start/Devices": 800,
        "Start/FirstGateway": 900,
        "Start/Installation": 1200,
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
