package import Model

/// A configured device that counts the pulses of a line.
package struct PulseMeter: Sendable {
    /// The metric of its samples.
    package static let metric: String = "count"

    package let device: DeviceID
    let line: String
    let rules: [ValueRule]

    package init(device: DeviceID, line: String, rules: [ValueRule]) {
        self.device = device
        self.line = line
        self.rules = rules
    }
}

/// The pulses that each meter has counted, whatever its rule makes of them. Pure.
///
/// | a configured meter has | it continues with |
/// |---|---|
/// | the id of a record | that record's pulses |
/// | the line and the unit of a meter that the same edit has removed | that meter's pulses |
/// | stored readings, as after an upgrade | the pulses that give its last total with its present rule |
package struct PulseTable: Sendable {
    /// So many removed meters can return with their pulses. Further ones return with their totals.
    private static let removedLimit: Int = 64

    /// The configured meters come first, and then the removed ones, the newest first.
    private var records: [PulseRecord]

    /// - Parameter stored: The newest durable reading of each series.
    package init(saved: [UInt8] = [], stored: [StoredReading] = []) {
        records = JSONValue(saved)?.elements.compactMap { PulseRecord($0) } ?? []
        for place in records.indices {
            let series = records[place].dial.series
            if let newest = stored.last(where: { $0.reading.series == series }) {
                records[place].advance(to: newest)
            }
        }
    }

    package var isEmpty: Bool { records.isEmpty }

    package var encoded: [UInt8] {
        var json = JSONWriter()
        json.array { json in
            for record in records { json.object { record.write(to: &$0) } }
        }
        return json.bytes
    }

    /// Returns `nil` for a meter that has never been read.
    package func pulses(of device: DeviceID) -> UInt64? { place(of: device).flatMap { records[$0].pulses } }

    package mutating func note(_ sample: Sample, of device: DeviceID) {
        guard let place = place(of: device) else { return }
        records[place].pulses = sample.value.asNumber.flatMap(PulseRecord.pulses)
    }

    /// Returns `true` if the meter's readings so far were made in another way.
    package func isEdited(_ meter: PulseMeter) -> Bool {
        place(of: meter.device).map { records[$0].dial != PulseRecord.Dial(of: meter) } ?? false
    }

    /// Makes a new record for each meter.
    ///
    /// - Parameter stored: The newest durable reading of each series, the oldest first.
    /// - Returns: The meters that must store no reading until the table is saved.
    package mutating func configure(_ meters: [PulseMeter], stored: [StoredReading], at now: Timestamp) -> [DeviceID] {
        var removed = records.filter { !meters.map(\.device).contains($0.dial.series.device) }
        var configured: [PulseRecord] = []
        var edited: [DeviceID] = []
        for meter in meters {
            let dial = PulseRecord.Dial(of: meter)
            var earlier = place(of: meter.device).map { records[$0] }
            if earlier == nil,
                let renamed = removed.firstIndex(where: {
                    $0.line == meter.line && $0.dial.series.unit == dial.series.unit
                })
            {
                earlier = removed.remove(at: renamed)
            }
            if let earlier, earlier.dial != dial { edited.append(meter.device) }
            let newest = stored.last { $0.reading.series == dial.series }
            configured.append(
                PulseRecord(
                    dial: dial, line: meter.line, pulses: earlier?.pulses ?? Self.pulses(of: meter, among: stored),
                    madeAt: now, newest: newest.map { ($0.log, $0.offset) }))
        }
        for place in removed.indices { removed[place].line = nil }
        records = configured + removed.prefix(Self.removedLimit)
        return edited
    }

    private func place(of device: DeviceID) -> Int? { records.firstIndex { $0.dial.series.device == device } }

    private static func pulses(of meter: PulseMeter, among stored: [StoredReading]) -> UInt64? {
        let own = stored.map(\.reading).filter { $0.series.device == meter.device }
        return meter.rules.lastSample(of: PulseMeter.metric, among: own)?.value.asNumber.flatMap(PulseRecord.pulses)
    }
}
