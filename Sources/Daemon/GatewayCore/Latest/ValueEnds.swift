import Environment
import GossipState
package import Model
import RingLog

/// When each value, or all values of a device, have last ended at one gateway.
struct ValueEnds: Sendable {
    private struct Key: Hashable {
        let device: DeviceID
        let metric: String?
    }

    private var stamps: [Key: Timestamp] = [:]

    /// Returns `false` if it has this end already, or a later one.
    @discardableResult
    mutating func insert(_ end: ValueEnd) -> Bool {
        let key = Key(device: end.device, metric: end.metric)
        if let known = stamps[key], known == end.timestamp || end.timestamp.isEarlier(than: known) { return false }
        stamps[key] = end.timestamp
        return true
    }

    var all: [ValueEnd] { stamps.map { ValueEnd(of: $0.key.device, metric: $0.key.metric, at: $0.value) } }

    mutating func remove(_ devices: Set<DeviceID>) { stamps = stamps.filter { !devices.contains($0.key.device) } }

    /// The ends that concern the reading, and are later.
    func ends(after reading: Reading, clock: ClockTable) -> [ValueEnd] {
        guard !stamps.isEmpty else { return [] }
        let device = reading.series.device
        return [reading.series.metric, nil].compactMap { metric in
            stamps[Key(device: device, metric: metric)].map { ValueEnd(of: device, metric: metric, at: $0) }
        }.filter { reading.precedes($0.timestamp, clock) }
    }
}

extension Reading {
    fileprivate func precedes(_ end: Timestamp, _ clock: ClockTable) -> Bool {
        guard end.boot != timestamp.boot else { return timestamp.uptime < end.uptime }
        return clock.time(of: timestamp).time < clock.time(of: end).time
    }
}

extension GatewayCore {
    /// Ends of series that have never had a value are ignored, so the tables bound their number.
    mutating func endValues(_ new: [ValueEnd], now: MonotonicInstant) {
        for end in latest.known(of: new) + copiedLatest.known(of: new) where ends.insert(end) { publish(end, now: now) }
    }

    /// The gossiped state begins anew when the gateway joins again.
    mutating func publishEndsAgain(now: MonotonicInstant) {
        for end in ends.all.sorted(by: { $0.encoded.lexicographicallyPrecedes($1.encoded) }) { publish(end, now: now) }
    }

    private mutating func publish(_ end: ValueEnd, now: MonotonicInstant) {
        guard cluster != nil else { return }
        // Names may be longer than keys.
        var key: [UInt8] = []
        key.append(fixed: "\(end.device)\n\(end.metric ?? "")".stableHash)
        publish(end.encoded, as: StateName(ClusterSpace.ends, key), now: now)
    }

    /// Adds the ends that an earlier process has saved. They concern only the readings from before this one.
    package mutating func recall(ends saved: [ValueEnd]) {
        for end in saved { earlierEnds.insert(end) }
    }

    /// Returns the ends that no reading has followed: first those of `saved`, and then the present ones.
    package func lastingEnds(including saved: [ValueEnd]) -> [ValueEnd] {
        let all = saved + ends.all
        var readings: [DeviceID: [Reading]] = Dictionary(all.map { ($0.device, []) }) { first, _ in first }
        for stored in latest.all + copiedLatest.all { readings[stored.reading.series.device]?.append(stored.reading) }
        return all.filter { end in
            let concerned = (readings[end.device] ?? []).filter { end.concerns($0.series.metric) }
            return !concerned.isEmpty && concerned.allSatisfy { $0.precedes(end.timestamp, ring.clock) }
        }
    }

    /// The last ends that other gateways have got.
    package var endsOfPeers: [(node: NodeID, end: ValueEnd)] {
        (cluster?.gossip.ownEntries(ClusterSpace.ends) ?? []).compactMap { entry in
            guard entry.node != cluster?.node, let end = try? ValueEnd(encoded: entry.value) else { return nil }
            return (entry.node, end)
        }
    }
}

// Device and metric as texts (an empty metric means all), boot id, uptime, wall offset and trust. Further bytes are
// ignored.
extension ValueEnd {
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(text: device.rawValue)
        bytes.append(text: metric ?? "")
        bytes.append(boot: timestamp.boot)
        bytes.append(signed: timestamp.uptime.rawValue)
        bytes.append(signed: timestamp.wallOffset.rawValue)
        bytes.append(flag: timestamp.isTrusted)
        return bytes
    }

    package init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        let name = try reader.text(limit: GossipLimits.valueBytes, "device")
        let metric = try reader.text(limit: Limits.metricNameBytes, "metric")
        let boot = try reader.boot()
        let uptime = try reader.signed()
        let wallOffset = try reader.signed()
        // Their sum must not overflow.
        guard let device = DeviceID(validating: name), max(uptime.magnitude, wallOffset.magnitude) < 1 << 60 else {
            throw FormatError.invalid("end of a value")
        }
        let timestamp = Timestamp(
            boot: boot, uptime: Microseconds(uptime), wallOffset: Microseconds(wallOffset), isTrusted: try reader.flag()
        )
        self.init(of: device, metric: metric.isEmpty ? nil : metric, at: timestamp)
    }
}
