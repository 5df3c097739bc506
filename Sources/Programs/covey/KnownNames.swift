import APIDocuments
import Console
import APIClient
import Model
import Settings
import TOMLConfiguration

/// All known devices and series. They distinguish a mistyped pattern from one without readings.
struct KnownNames {
    private(set) var devices: Set<String>
    private(set) var series: Set<Series>

    /// Names listed in a message when none is similar to the pattern.
    private static let listed = 5

    init(devices: some Sequence<String> = [], series: some Sequence<Series> = []) {
        self.series = Set(series)
        self.devices = Set(devices).union(self.series.map(\.device.rawValue))
    }

    /// Loads the names from the daemon.
    init(_ client: DaemonClient) throws {
        let readings = try client.json("/v1/latest").elements
        let devices = try client.devices()
        let retired = try client.document("/v1/retired", as: [RetirementDocument].self)
        let titles = try client.document("/v1/catalogue", as: [MeaningDocument].self)
        self.init(
            devices: devices.map(\.id) + retired.map(\.device),
            series: readings.compactMap(ReadingRow.init).compactMap(\.series)
                + titles.compactMap { entry in
                    entry.deviceName.map { Series(device: DeviceID($0), metric: entry.metric) }
                })
    }

    /// Returns one sentence for each pattern that matches neither a series nor a device. A pattern for a device without
    /// readings is valid. Returns nothing if no device is known.
    func messagesForUnmatched(about patterns: [String]) -> [String] {
        guard !devices.isEmpty else { return [] }
        return patterns.filter { !isKnown(Glob($0)) }.map { "nothing matches \"\(cut($0, to: 60))\"; \(help($0))" }
    }

    private func isKnown(_ glob: Glob) -> Bool {
        series.contains { glob.matches($0) } || devices.contains { glob.matches($0) }
    }

    private func help(_ pattern: String) -> String {
        let halves = pattern.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let isPattern = pattern.contains { $0 == "*" || $0 == "?" }
        let all = halves.count == 2 ? Set(series.map(\.description)) : devices
        if !isPattern, let near = Suggestion.nearest(to: pattern, among: all.sorted()) {
            return "did you mean \(near)?"
        }
        if halves.count == 2, devices.contains(halves[0]) {
            let metrics = Set(series.filter { $0.device.rawValue == halves[0] }.map(\.metric)).sorted()
            if metrics.isEmpty { return "\(halves[0]) has sent nothing yet" }
            return "metrics of \(halves[0]): \(Self.list(metrics))"
        }
        return "known devices: \(Self.list(devices.sorted()))"
    }

    /// Quotes a name that a shell would not read as one word.
    private static func inShell(_ name: String) -> String {
        let isWord = name.unicodeScalars.allSatisfy { scalar in
            scalar.properties.isAlphabetic || ("0"..."9").contains(scalar) || "-._/:@%+".unicodeScalars.contains(scalar)
        }
        return isWord ? name : Escaped.shell(name)
    }

    private static func list(_ names: [String]) -> String {
        names.prefix(listed).map(inShell).joined(separator: ", ")
            + (names.count > listed ? " and \(names.count - listed) more: covey devices" : "")
    }
}
