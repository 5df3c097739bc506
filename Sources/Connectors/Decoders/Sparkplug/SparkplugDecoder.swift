package import Devices
import Model

/// `spBv1.0/GROUP/KIND/NODE[/DEVICE]` of a birth, data or death.
struct SparkplugTopic {
    enum Kind: Substring {
        case birth = "BIRTH"
        case data = "DATA"
        case death = "DEATH"
    }

    let kind: Kind
    /// `GROUP/NODE[/DEVICE]`
    let name: String
    /// The topic for commands to its node.
    let node: String
    let isNode: Bool

    /// `nil` for commands and the states of hosts.
    init?(_ topic: String) {
        let levels = TopicFilter.split(topic)
        guard (4...5).contains(levels.count), let kind = Kind(rawValue: levels[2].dropFirst()) else { return nil }
        self.kind = kind
        name = ([levels[1]] + levels[3...]).joined(separator: "/")
        node = [levels[0], levels[1], "NCMD", levels[3]].joined(separator: "/")
        isNode = levels.count == 4
    }
}

/// `sparkplug`: the metrics of a node or device, with the names, types and units of its birth. Births and deaths also
/// give the flag `online`. ``SparkplugHost`` knows the births.
struct SparkplugDecoder: Decoder {
    private var byName: [String: SparkplugPayload.Metric] = [:]
    private var byAlias: [UInt64: String] = [:]
    /// Why the birth that it decodes is not kept.
    private let fault: Rejection?

    init(birth: [SparkplugPayload.Metric] = [], fault: Rejection? = nil) {
        self.fault = fault
        for var metric in birth {
            guard let name = metric.name else { continue }
            metric.content = .null
            byName[name] = metric
            if let alias = metric.alias { byAlias[alias] = name }
        }
    }

    var count: Int { max(byName.count, byAlias.count) }

    func definition(of metric: SparkplugPayload.Metric) -> SparkplugPayload.Metric? {
        (metric.name ?? metric.alias.flatMap { byAlias[$0] }).flatMap { byName[$0] }
    }

    func decode(_ message: Message) -> Decoded {
        guard let topic = SparkplugTopic(message.topic) else { return Decoded() }
        return Decoded { () throws(Rejection) in
            let payload = try SparkplugPayload(message.payload)
            var decoded = Decoded(rejections: fault.map { [$0] } ?? [])
            decoded.sentOnChange = .all
            for metric in payload.metrics where topic.kind != .death {
                if case .null = metric.content, let name = metric.name ?? definition(of: metric)?.name {
                    decoded.addAbsent(name)
                }
                decoded.add { () throws(Rejection) in try measurement(metric, sent: payload.time) }
                try decoded.checkSize()
            }
            // A message may have several changes of one metric.
            let counts = Dictionary(decoded.measurements.map { ($0.metric, 1) }, uniquingKeysWith: +)
            for index in decoded.measurements.indices where counts[decoded.measurements[index].metric] != 1 {
                decoded.measurements[index].timing = .atDeviceTime
            }
            if topic.kind != .data, payload["online"] == nil {
                decoded.add { Measurement(metric: "online", value: .flag(topic.kind == .birth)) }
            }
            return decoded
        }
    }

    private func measurement(_ metric: SparkplugPayload.Metric, sent: UnixTime?) throws(Rejection) -> Measurement? {
        let known = definition(of: metric)
        guard let name = metric.name ?? known?.name else {
            throw Rejection(.noBirth, "no birth names the alias \(metric.alias.map(String.init) ?? "of a template")")
        }
        if name == SparkplugPayload.session || name.hasPrefix("Node Control/") || name.hasPrefix("Device Control/") {
            return nil
        }
        let value: Value
        switch metric.content {
        case .null: return nil
        case .value(let plain): value = plain
        case .unsupported: throw Rejection(.wrongType, "\(excerpt(name.utf8)): bytes and tables are not readings")
        case .integer(let bits):
            guard let type = metric.type ?? known?.type else {
                throw Rejection(.noBirth, "no birth gives the type of \(excerpt(name.utf8))")
            }
            // Types 1 to 4 are signed, with 8 to 64 bits.
            let unused = (1...4).contains(type) ? 64 - (4 << Int(type)) : nil
            let whole = unused.map { Int128(Int64(bitPattern: bits << $0) >> $0) } ?? Int128(bits)
            value = Double(exactly: whole).map(Value.number) ?? .text(String(whole))
        }
        var measurement = Measurement(
            metric: name, unit: metric.unit ?? known?.unit, value: value, deviceTime: metric.time ?? sent,
            timing: metric.isHistorical ? .atDeviceTime : .current)
        measurement.quality = metric.quality
        return measurement
    }
}

extension DecoderKind {
    package static let sparkplug = DecoderKind(
        "sparkplug", topicUse: .metrics, topics: { _ in ["spBv1.0/#"] },
        sender: { SparkplugTopic($0.topic).map { Sender($0.name) } },
        question: { wanted in
            // An entry for one node has its names in the topic.
            let levels = wanted.levels + ["#", "#", "#"]
            let names = wanted.name.contains("/") ? TopicFilter.split(wanted.name).map(String.init) : []
            let (group, node) = names.isEmpty ? (levels[1], levels[3]) : (names[0], names[1])
            return SparkplugHost.rebirthRequest(at: "\(levels[0])/\(group)/NCMD/\(node)", time: wanted.time)
        },
        make: { _ in SparkplugDecoder() })
}
