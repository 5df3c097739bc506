import Model
import TestKit

/// What each function of a ``LabSite`` has delivered during each event.
final class OutageTable {
    private typealias Sample = (value: Double, time: UnixTime)

    private enum Kind {
        /// Each message has the next number.
        case numbered
        /// At this interval, in milliseconds.
        case periodic(Int64)
        case growing
    }

    private let site: LabSite
    private var events: [(name: String, span: Range<UnixTime>)] = []

    init(_ site: LabSite) { self.site = site }

    private var functions: [(name: String, kind: Kind, samples: [Sample])] {
        func stored(_ device: String) -> [Sample] { site.receiver.numbers(of: device).map { ($0.value, $0.time) } }
        func printed(_ prefix: String, suffix: String = "") -> [Sample] {
            site.lines(with: prefix).filter { $0.text.hasSuffix(suffix) }.compactMap { line in
                Double(line.text.dropFirst(prefix.count).prefix { $0 != " " }).map { ($0, line.time) }
            }
        }
        return [
            ("MQTT", .numbered, stored("counter")), ("HTTP", .numbered, stored("station")),
            ("Modbus", .periodic(500), stored("meter")), ("energy", .growing, stored("derived")),
            ("heartbeat", .periodic(1000), site.lines(with: "phone heartbeat").map { (0, $0.time) }),
            ("Home Assistant", .growing, printed("sensor.plant_counter_value = ")),
            ("Sparkplug", .growing, printed("DDATA/plant/counter value ", suffix: "current")),
        ]
    }

    /// Waits until each function has delivered twice from now on.
    func waitForAllFunctions() async throws {
        let start = LabSite.now
        var missing: [String] = []
        try await until("\(missing) deliver", every: .milliseconds(250)) {
            missing = functions.filter { $0.samples.count { $0.time > start } < 2 }.map(\.name)
            return missing.isEmpty
        }
    }

    func record(_ name: String, _ event: () async throws -> Void) async throws {
        let start = LabSite.now
        try await event()
        events.append((name, start..<LabSite.now))
    }

    /// Markdown. A cell has the longest gap, and what was lost, was doubled or went back.
    var text: String {
        let functions = functions
        let head = ["event"] + functions.map(\.name) + ["notifications"]
        let rows = events.map { name, span in
            let told = site.lines(with: "phone ").filter { span.contains($0.time) && !$0.text.contains("heartbeat") }
            let notifications = told.map {
                "\($0.text.dropFirst(6)) at \(Self.seconds($0.time.rawValue - span.lowerBound.rawValue))"
            }
            return [name] + functions.map { Self.cell($0.kind, Self.samples($0.samples, in: span)) }
                + [notifications.joined(separator: ", ")]
        }
        let energy = functions[3].samples
        let error = zip(energy.prefix(1), energy.suffix(1)).map {
            $1.value - $0.value - Double($1.time.rawValue - $0.time.rawValue) / 1000
        }
        return ([head, head.map { _ in "---" }] + rows).map { "| " + $0.joined(separator: " | ") + " |\n" }.joined()
            + "The energy total is off by that of \(Self.seconds(Int64((error.first ?? 0) * 1000)))."
    }

    /// With the last one before, as a gap may begin with the event.
    private static func samples(_ all: [Sample], in span: Range<UnixTime>) -> [Sample] {
        all.filter { $0.time < span.lowerBound }.suffix(1) + all.filter { span.contains($0.time) }
    }

    private static func seconds(_ milliseconds: Int64) -> String { "\(Double(milliseconds / 100) / 10) s" }

    private static func cell(_ kind: Kind, _ samples: [Sample]) -> String {
        let pairs = Array(zip(samples, samples.dropFirst()))
        let gaps = pairs.map { $1.time.rawValue - $0.time.rawValue }
        let distinct = Set(samples.map(\.value))
        let counts: [(Int, String)] =
            switch kind {
            case .numbered:
                [
                    (Int((distinct.max() ?? 0) - (distinct.min() ?? 0)) + 1 - distinct.count, "lost"),
                    (samples.count - distinct.count, "doubled"),
                ]
            case .periodic(let interval): [(gaps.count { $0 < interval / 2 }, "doubled")]
            case .growing: [(pairs.count { $1.value < $0.value }, "back")]
            }
        return ([seconds(gaps.max() ?? 0)] + counts.filter { $0.0 > 0 }.map { "\($0) \($1)" }).joined(separator: ", ")
    }
}
