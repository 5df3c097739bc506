import Model

/// When each device with an `expected_interval` has last sent a value, whether or not that was stored.
struct DeviceActivity: Sendable {
    private struct Record: Sendable {
        var here: Duration?
        var anywhere: Duration
    }

    private var records: [SiteSeries: Record] = [:]

    /// The signs that a peer needs to have the same records, in a fixed order.
    var forPeers: [Observation] {
        records.sorted { $0.key.description < $1.key.description }.map { device, record in
            var sign = Observation.sign(of: device, at: record.anywhere)
            if record.here == nil { sign.origin = .peer }
            return sign
        }
    }

    /// - Parameter countsPeers: `false` leaves out the values that only other gateways have read.
    func time(of source: SiteSeries, countsPeers: Bool) -> Duration? {
        guard !records.isEmpty, let record = records[source.wholeDevice] else { return nil }
        return countsPeers ? record.anywhere : record.here
    }

    mutating func observe(_ sign: Observation) {
        // The names of devices that are long gone must not keep new ones out.
        if records.count >= Limits.series { records = [:] }
        let device = sign.source.wholeDevice
        var record = records[device] ?? Record(anywhere: sign.time)
        record.anywhere = max(record.anywhere, sign.time)
        if sign.origin != .peer { record.here = max(record.here ?? sign.time, sign.time) }
        records[device] = record
    }
}

extension Observation {
    /// The form in which peers get a sign of life.
    static func sign(of source: SiteSeries, at time: Duration) -> Observation {
        let series = Series(device: source.series.device, metric: "online")
        return Observation(source: SiteSeries(series, board: source.board), value: .flag(true), time: time)
    }
}
