import Model
import Rules

/// Reads the sections of a ``MonitoringConfiguration``.
struct MonitoringReader {
    private let reader: TableReader

    private static let times = Duration.seconds(1)...Duration.seconds(31 * 86_400)

    init(_ section: String, _ table: TOMLTable, findings: Findings, folder: String) {
        reader = TableReader(
            table, title: RootReader.title(section, of: table, by: "name"), findings: findings, folder: folder)
    }

    private func name(_ example: String) -> String {
        reader.required("name", example: "name = \"\(example)\"", Names.plain)?.value ?? ""
    }

    func alarm(notifiers: [NotifierConfiguration]) -> AlarmRule {
        defer { reader.finish(hints: ["for": "did you mean `hold`?"]) }
        var rule = AlarmRule(
            name: name("frost"),
            series: reader.required("series", example: #"series = "soil-*/temperature""#, Read.text)?.value ?? "")
        rule.above = reader.number("above", in: Bounds.amount)
        rule.below = reader.number("below", in: Bounds.amount)
        rule.hysteresis = reader.number("hysteresis", in: 0...Bounds.amount.upperBound, default: 0)
        rule.hold = reader.duration("hold", in: .zero...Self.times.upperBound) ?? .zero
        rule.silence = reader.duration("silent", in: Self.times)
        rule.window = reader.duration("window", in: Self.times)
        rule.aggregate = reader.choice("aggregate", default: .mean)
        rule.command = reader.value("command", Self.command)?.value ?? []
        rule.clearCommand = reader.value("clear_command", Self.command)?.value ?? []
        if case .item(let item) = reader.find("notify"), case .array(let names) = item.value, names.isEmpty {
            rule.notify = []
        } else {
            // A monitor of heartbeats would take an alarm for a sign of health.
            rule.notify =
                reader.has("notify") ? reader.list("notify") : notifiers.filter { $0.heartbeat == nil }.map(\.name)
        }
        for name in rule.notify where !notifiers.contains(where: { $0.name == name }) {
            reader.fault("notify", "names no [[notify]] of this file: \(quoted(name))")
        }
        if !["above", "below", "silent"].contains(where: reader.has) {
            reader.findings.fault(at: reader.position, "\(reader.title) needs `above`, `below` or `silent`")
        }
        if reader.has("aggregate"), !reader.has("window") { reader.fault("aggregate", "also needs `window`") }
        if let above = rule.above, let below = rule.below, above - below < 2 * rule.hysteresis {
            reader.fault("above", "must exceed `below` by twice the hysteresis, or the alarm would never end")
        }
        return rule
    }

    func derived() -> DerivedSeries {
        defer { reader.finish() }
        for (key, example) in [("function", #""sum""#), ("series", #"["meter-1/power", "meter-2/power"]"#)]
        where !reader.has(key) {
            reader.reportMissing(key, example: "\(key) = \(example)")
        }
        var rule = DerivedSeries(
            name: name("total"), function: reader.choice("function", default: .sum), inputs: reader.list("series"))
        if rule.inputs.contains(where: { !$0.contains("/") || $0.contains("*") }) {
            reader.fault("series", "must name each input as DEVICE/METRIC, without patterns")
        }
        rule.interval = reader.duration("interval", in: Self.times) ?? rule.interval
        rule.maximumAge = reader.duration("max_age", in: Self.times) ?? rule.maximumAge
        return rule
    }

    func notifier(brokers: BrokerNames) -> NotifierConfiguration? {
        defer { reader.finish() }
        let (name, heartbeat) = (name("phone"), reader.duration("heartbeat", in: Self.times))
        let target: NotifierConfiguration.Target?
        if reader.has("topic") {
            let topic = reader.value("topic", DeviceReader.plainTopic)?.value ?? ""
            target = reader.broker(among: brokers).map { .mqtt(broker: $0, topic: topic) }
        } else if case .item(let item) = reader.find("url"), case .string(let url) = item.value, url.hasPrefix("smtp") {
            target = .mail(mail(url))
        } else {
            target = UploadReader(reader, brokers: brokers).http(.http).map { .webhook($0) }
        }
        return target.map { NotifierConfiguration(name: name, target: $0, heartbeat: heartbeat) }
    }

    private func mail(_ url: String) -> NotifierConfiguration.Mail {
        let parts = Address.parts(url)
        if !["smtp", "smtps"].contains(parts?.scheme) || parts.flatMap({ Address.split($0.authority) }) == nil
            || parts?.path != ""
        {
            reader.fault("url", "must be smtp://HOST[:PORT] or smtps://HOST[:PORT]")
        }
        func address(_ item: TOMLItem) throws(InvalidValue) -> String {
            let text = try Read.text(item)
            guard text.split(separator: "@").count == 2, text.allSatisfy({ $0.isASCII && !" <>,".contains($0) }) else {
                throw InvalidValue("must be an address such as \"name@example.org\", not \(quoted(text))")
            }
            return text
        }
        if !reader.has("to") { reader.reportMissing("to", example: #"to = "name@example.org""#) }
        if reader.has("username") != reader.has("password_file") {
            reader.fault("username", "and `password_file` belong together")
        }
        let to = reader.list("to", address)
        return NotifierConfiguration.Mail(
            url: url, from: reader.value("from", address)?.value ?? to.first ?? "", to: to,
            username: reader.text("username")?.value,
            passwordFile: reader.file("password_file", isSecret: true), caFile: reader.file("ca_file"))
    }

    private static func command(_ item: TOMLItem) throws(InvalidValue) -> [String] {
        guard case .array(let items) = item.value, (2...3).contains(items.count) else {
            throw InvalidValue(
                "must be an array of device, verb and perhaps an argument", suggestion: #"for example ["heater", "on"]"#
            )
        }
        return try items.map(Read.text)
    }
}
