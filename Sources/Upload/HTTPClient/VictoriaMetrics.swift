/// How VictoriaMetrics tells its retention: `/metrics` lists its flags. Relays and the parts of a cluster have no such
/// flag. Pure.
package enum VictoriaMetrics {
    /// No server can be set to keep less, so it need not be asked about readings within these times.
    static let leastRetention = Retention(past: day, future: day * 2)

    /// For a server that does not tell.
    static let assumedRetention = Retention(
        past: day * 31, source: "VictoriaMetrics' default retention (set `retention`)")

    private static let day = Duration.seconds(86_400)
    private static let units: [Substring: Double] = [
        "": 31 * 86_400, "M": 31 * 86_400, "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 7 * 86_400, "y": 365 * 86_400,
    ]
    /// The longer ones first.
    private static let writePaths = [
        "/prometheus/api/v1/write", "/influx/api/v2/write", "/api/v1/write", "/api/v2/write", "/influx/write", "/write",
    ]

    static func hasSent(_ response: HTTPResponse) -> Bool { response.headers["X-Server-Hostname"] != nil }

    /// `nil` if the URL is not one that it takes readings at.
    package static func metricsURL(beside url: String) -> String? {
        let target = url.prefix { $0 != "?" }
        return writePaths.first(where: target.hasSuffix).map { target.dropLast($0.count) + "/metrics" }
    }

    package static func retention(inMetrics text: String) -> Retention? {
        duration(ofFlag: "retentionPeriod", in: text).map {
            Retention(past: $0, future: duration(ofFlag: "futureRetention", in: text) ?? leastRetention.future)
        }
    }

    /// A value is a number of months, or a sum such as `1w3d`.
    private static func duration(ofFlag name: String, in text: String) -> Duration? {
        guard let start = text.utf8.firstRange(of: "flag{name=\"\(name)\", value=\"".utf8) else { return nil }
        var rest = text[start.upperBound...].prefix { $0 != "\"" }
        var seconds = 0.0
        while !rest.isEmpty {
            let digits = rest.prefix { !$0.isLetter }
            let unit = rest.dropFirst(digits.count).prefix(while: \.isLetter)
            guard let number = Double(digits), let factor = units[unit] ?? units[unit.lowercased()[...]] else {
                return nil
            }
            seconds += number * factor
            rest = rest.dropFirst(digits.count + unit.count)
        }
        return (1...1e10).contains(seconds) ? .seconds(seconds) : nil
    }
}
