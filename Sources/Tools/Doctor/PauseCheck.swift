import ConnectorKit
import APIClient
import Devices
import GatewaySetup
import Glibc
import Model
import Rules
import TOMLConfiguration

/// Reads the pauses of the sensors that rules watch from the running gateway, and gives the ``PauseAdvice``.
struct PauseCheck {
    private struct StoredSeries {
        let series: Series
        /// `true` for a boolean, and for a number that is declared as sent on change.
        let isHeld: Bool
        let reportInterval: Duration?
    }

    private typealias Point = (time: Int64, value: JSONValue?)

    /// A week has the nights and the weekend.
    private static let span: Duration = .seconds(7 * 86_400)
    private static let readingLimit: Int = 4000
    /// The check ends before `covey doctor` would report it as hung, also on a large site.
    private static let timeLimit: Duration = .seconds(7)
    private static let answerLimit: Duration = .seconds(3)
    /// So many unusual pauses of a sensor are compared with the times in which the gateway has run.
    private static let checkedPauses: Int = 8

    private let configuration: GatewayConfiguration
    private let client: DaemonClient
    private let deadline: ContinuousClock.Instant = .now + timeLimit
    private var stored: [StoredSeries] = []
    private var known: [Series: PauseAdvice.Sensor?] = [:]

    /// There is no check unless a gateway runs.
    static func checks(of configuration: GatewayConfiguration, _ gateway: RunningGateway) -> [Check] {
        guard case .running = gateway, configuration.hasOwnRules else { return [] }
        return [
            Check("rules") {
                var check = PauseCheck(configuration)
                return check.run()
            }
        ]
    }

    private init(_ configuration: GatewayConfiguration) {
        self.configuration = configuration
        client = DaemonClient(path: configuration.api.socket, timeout: Self.answerLimit)
    }

    private mutating func run() -> [Finding] {
        var findings: [Finding] = []
        do {
            stored = try client.json("/v1/catalogue").elements.compactMap(Self.storedSeries)
            try checkRelays(&findings)
            for alarm in configuration.monitoring.alarms {
                guard let silence = alarm.silence else { continue }
                let advice = try advice(for: "alarm \(alarm.name)", where: alarm.matches)
                if let finding = advice.finding(silence: silence) { findings.append(finding) }
            }
        } catch {
            findings.append(Finding("rules", .warning, "not all rules were compared with the pauses of their sensors"))
        }
        return findings
    }

    private mutating func checkRelays(_ findings: inout [Finding]) throws {
        var needs: [(rule: String, series: [String], declaredAge: Duration?, effect: String)] = []
        for control in configuration.monitoring.controls {
            guard let series = control.series else { continue }
            let effect = "given \(control.devices.joined(separator: " and ")) the safe state"
            needs.append(("control \(control.name)", [series], control.declaredAge, effect))
        }
        for relay in configuration.relays {
            let series = relay.protections.requirements.map(\.series)
            needs.append(("relay \(relay.device)", series, relay.protections.declaredAge, "stopped it"))
        }
        for derived in configuration.monitoring.derived {
            needs.append(("derived \(derived.name)", derived.inputs, derived.declaredAge, "left that input out"))
        }
        for need in needs {
            // Without the key, each series has its own limit.
            findings += try stored.filter { need.series.contains($0.series.description) }.compactMap { entry in
                try advice(for: need.rule) { $0 == entry.series }.finding(
                    maximumAge: need.declaredAge ?? RuleTiming.maximumAge(forReportsEvery: entry.reportInterval),
                    effect: need.effect)
            }.prefix(1)
        }
    }

    private static func storedSeries(_ entry: JSONValue) -> StoredSeries? {
        guard let device = entry["device"]?.string.flatMap({ DeviceID(validating: $0) }), device != .derived,
            let metric = entry["metric"]?.string
        else { return nil }
        let isHeld = ["held", "state"].contains(entry["kind"]?.string)
        return StoredSeries(
            series: Series(device: device, metric: metric), isHeld: isHeld,
            reportInterval: entry["report_interval_s"]?.integer.map { .seconds($0) })
    }

    private mutating func advice(for rule: String, where isWatched: (Series) -> Bool) throws -> PauseAdvice {
        var sensors: [PauseAdvice.Sensor] = []
        for entry in stored where isWatched(entry.series) {
            let sensor = try known[entry.series] ?? sensor(of: entry)
            known[entry.series] = sensor
            if let sensor { sensors.append(sensor) }
        }
        return PauseAdvice(for: rule, sensors: sensors)
    }

    /// Returns `nil` if the stored readings show no usual pause.
    private func sensor(of entry: StoredSeries) throws -> PauseAdvice.Sensor? {
        let name = entry.series.description
        let elements = configuration.elements(of: entry.series.device.rawValue)
        // A line is read all the time, and a relay's state is Covey's own. Another board's devices are unknown here.
        let isUnknown = elements.isEmpty && entry.isHeld
        guard !isUnknown, entry.series.metric != "switched", elements.allSatisfy({ $0.gpio == nil }) else { return nil }
        // The stored readings say nothing about the sensor if a `deadband` or `min_interval` drops some.
        let hidesPauses =
            entry.isHeld
            ? elements.flatMap(\.rules).contains { $0.deadband != nil || $0.minimumInterval != nil }
            : elements.contains { $0.rules.dropsReadings(ofStored: entry.series.metric) }
        guard !hidesPauses else { return nil }
        return try usualPause(of: entry.isHeld ? "\(entry.series.device)/*" : name, isOneSeries: !entry.isHeld).map {
            PauseAdvice.Sensor(name, usualSilence: $0)
        }
    }

    /// - Parameter isOneSeries: `false` for the messages of a whole device. Their longest pauses count in any case.
    private func usualPause(of glob: String, isOneSeries: Bool) throws -> Duration? {
        let since = (Int64(time(nil)) - Self.span.components.seconds) * 1000
        let points = try points(of: [glob], [("since", "\(since)"), ("limit", "\(Self.readingLimit)")])
        let pairs = zip(points, points.dropFirst()).filter { $1.time > $0.time }
        var gaps = pairs.map { $0.time..<$1.time }.sorted { $0.count > $1.count }
        let median = gaps.isEmpty ? 0 : gaps[gaps.count / 2].count
        let downtimes = try gaps.prefix(Self.checkedPauses).filter {
            try $0.count > median * 2 && !hasReadings(within: $0)
        }
        gaps.removeAll(where: downtimes.contains)
        return PauseAdvice.usualPause(
            among: gaps.map { .milliseconds($0.count) },
            repeatsValues: !isOneSeries || pairs.contains { $0.value == $1.value }
        )
    }

    /// `true` if any series has a reading in the middle of the gap, so that a gateway has listened.
    private func hasReadings(within gap: Range<Int64>) throws -> Bool {
        let margin = Int64(gap.count / 4)
        let range: [(String, String)] = [
            ("since", "\(gap.lowerBound + margin)"), ("until", "\(gap.upperBound - margin)"),
        ]
        return try !points(of: [], range + [("limit", "1")]).isEmpty
    }

    /// Returns the readings of a query, the oldest first.
    private func points(of globs: [String], _ parameters: [(name: String, value: String)]) throws -> [Point] {
        guard .now < deadline else { throw CancellationError() }
        var points: [Point] = []
        try client.lines(target("/v1/query", globs: globs, parameters)) {
        } line: { line in
            guard let json = JSONValue(Array(line)), let time = json["t"]?.integer,
                json["quality"]?.string != "clock-unsynced"
            else { return }
            points.append((time, json["value"]))
        }
        return points
    }
}
