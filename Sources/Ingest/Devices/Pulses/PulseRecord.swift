import Model

/// The pulses of one meter at one moment, and how its later readings are made from pulses. Pure.
///
/// Invariant: a record is saved before the first reading of its ``Dial``. The newest reading therefore gives the exact
/// pulses of the last commit, and counting needs no writes besides those of the ring.
struct PulseRecord: Sendable {
    /// The series of the total, whose values are the pulses times `scale`, plus `offset`.
    struct Dial: Hashable, Sendable {
        let series: Series
        let scale: Double
        let offset: Double
    }

    let dial: Dial
    /// It is `nil` once the meter has left the configuration.
    var line: String?
    /// It is `nil` if only the readings can tell, or the meter has never been read.
    var pulses: UInt64?
    let madeAt: Timestamp
    /// The position of the series' newest durable reading at that time. Unlike stamps, it needs no clock.
    let newest: (log: LogID, offset: Offset)?

    /// Adopts the pulses of the series' newest reading, if that is later than this record.
    mutating func advance(to stored: StoredReading) {
        if let newest, stored.log == newest.log, stored.offset <= newest.offset { return }
        guard !stored.reading.timestamp.isEarlier(than: madeAt), let total = stored.reading.value.asNumber
        else {
            return
        }
        pulses = Self.pulses(from: (total - dial.offset) / dial.scale) ?? pulses
    }

    /// Returns `nil` for a number that cannot be a count.
    static func pulses(from number: Double) -> UInt64? {
        number < 0x1p53 ? UInt64(exactly: number.rounded()) : nil
    }
}

extension PulseRecord.Dial {
    /// Measures what the meter's rule does, so that a conversion to another unit is included.
    init(of meter: PulseMeter) {
        var rule = meter.rules.rule(for: PulseMeter.metric) ?? ValueRule(PulseMeter.metric)
        rule.minimum = nil
        rule.maximum = nil
        func total(of pulses: Double) -> Measurement {
            var measurement = Measurement(metric: PulseMeter.metric, value: .number(pulses))
            _ = try? rule.convert(&measurement)
            return measurement
        }
        let many = 1e12
        let zero = total(of: 0)
        series = Series(device: meter.device, metric: zero.metric, unit: zero.unit)
        offset = zero.value.asNumber ?? 0
        scale = ((total(of: many).value.asNumber ?? many) - offset) / many
    }
}

// MARK: Encoding

extension PulseRecord {
    func write(to json: inout JSONWriter) {
        json.member("device", dial.series.device.rawValue)
        json.member("metric", dial.series.metric)
        json.member("unit", dial.series.unit)
        json.member("scale", number: dial.scale)
        json.member("offset", number: dial.offset)
        json.member("line", line)
        json.member("pulses", pulses)
        json.member("boot", madeAt.boot.description)
        json.member("uptime", madeAt.uptime.rawValue)
        json.member("wall_offset", madeAt.wallOffset.rawValue)
        json.member("trusted", madeAt.isTrusted)
        json.member("newest_log", newest?.log.description)
        json.member("newest_offset", newest?.offset.rawValue)
    }

    init?(_ json: JSONValue) {
        guard let device = DeviceID(validating: json.text("device")),
            let scale = json["scale"]?.double, let offset = json["offset"]?.double,
            let high = UInt64(json.text("boot").prefix(16), radix: 16),
            let low = UInt64(json.text("boot").dropFirst(16), radix: 16),
            let uptime = json["uptime"]?.integer, let wallOffset = json["wall_offset"]?.integer
        else { return nil }
        let series = Series(device: device, metric: json.text("metric"), unit: json["unit"]?.string)
        dial = Dial(series: series, scale: scale, offset: offset)
        line = json["line"]?.string
        pulses = json["pulses"]?.double.flatMap(Self.pulses)
        madeAt = Timestamp(
            boot: BootID(high: high, low: low), uptime: Microseconds(uptime), wallOffset: Microseconds(wallOffset),
            isTrusted: json["trusted"] == .flag(true))
        newest = LogID(hex: json.text("newest_log")).map {
            ($0, Offset(UInt64(clamping: json["newest_offset"]?.integer ?? 0)))
        }
    }
}
