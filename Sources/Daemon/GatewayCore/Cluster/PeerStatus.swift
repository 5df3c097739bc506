import GossipState
import LogFormat
package import Model
import Replication

// What a gateway publishes of itself for people, as entries of the gossiped state.

/// The condition of a gateway, as it publishes it itself.
package struct PeerHealth: Hashable, Sendable {
    /// Its disk is writable.
    package var isDurable = true
    /// Readings of its own logs that a required sink lacks.
    package var pending: UInt64 = 0
    /// Readings on its disk, copies included.
    package var held: UInt64 = 0
    /// Readings that some required sink lacks and that too few gateways hold, by the reports that have arrived.
    package var underReplicated: UInt64 = 0

    package init() {}

    /// | field | form |
    /// |---|---|
    /// | flags | one byte; bit 0: durable |
    /// | pending, held, under-replicated | varint each |
    /// | more | ignored: fields of later versions |
    var bytes: [UInt8] {
        var bytes: [UInt8] = [isDurable ? 1 : 0]
        for count in [pending, held, underReplicated] { bytes.append(varint: count) }
        return bytes
    }

    init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard let flags = try? reader.byte(), let pending = try? reader.varint(), let held = try? reader.varint(),
            let underReplicated = try? reader.varint()
        else { return nil }
        isDurable = flags & 1 != 0
        self.pending = pending
        self.held = held
        self.underReplicated = underReplicated
    }
}

extension Cluster {
    /// The condition of a peer, as it published it last.
    package func health(of node: NodeID) -> PeerHealth? {
        gossip.own(node, StateName(ClusterSpace.health, [0])).flatMap { PeerHealth($0) }
    }
}

/// The newest value of a series, as published to peers.
package struct PeerValue: Hashable, Sendable {
    package let series: Series
    package let time: UnixTime
    package let value: Value
    package let quality: Quality

    /// | field | form |
    /// |---|---|
    /// | device, metric | text each |
    /// | unit | 0, or 1 and text |
    /// | time | signed varint, milliseconds of Unix time |
    /// | quality | one byte |
    /// | value | 0 and 8 bytes of a number, 1 and a byte, or 2 and text |
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(text: series.device.rawValue)
        bytes.append(text: series.metric)
        bytes.append(series.unit == nil ? 0 : 1)
        if let unit = series.unit { bytes.append(text: unit) }
        bytes.append(signed: time.rawValue)
        bytes.append(quality.rawValue)
        switch value {
        case .number(let number):
            bytes.append(0)
            bytes.append(fixed: number.bitPattern)
        case .flag(let flag): bytes.append(contentsOf: [1, flag ? 1 : 0])
        case .text(let text):
            bytes.append(2)
            bytes.append(text: text)
        }
        return bytes
    }

    init(_ stored: StoredReading, at time: UnixTime) {
        series = stored.reading.series
        self.time = time
        value = stored.reading.value
        quality = stored.reading.quality
    }

    init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard let read = try? Self.read(&reader) else { return nil }
        self = read
    }

    private init(series: Series, time: UnixTime, value: Value, quality: Quality) {
        self.series = series
        self.time = time
        self.value = value
        self.quality = quality
    }

    private static func read(_ reader: inout ByteReader) throws(FormatError) -> PeerValue {
        let device = try reader.text(limit: Limits.deviceNameBytes, "device")
        let metric = try reader.text(limit: Limits.metricNameBytes, "metric")
        let unit = try reader.byte() == 0 ? nil : try reader.text(limit: Limits.unitBytes, "unit")
        let time = UnixTime(try reader.signed())
        guard let quality = Quality(rawValue: try reader.byte()) else { throw .invalid("quality") }
        let value: Value
        switch try reader.byte() {
        case 0: value = .number(Double(bitPattern: try reader.fixed(UInt64.self)))
        case 1: value = .flag(try reader.byte() != 0)
        case 2: value = .text(try reader.text(limit: Limits.textValueBytes, "text"))
        default: throw .invalid("value")
        }
        let series = Series(device: DeviceID(device), metric: metric, unit: unit)
        return PeerValue(series: series, time: time, value: value, quality: quality)
    }
}
