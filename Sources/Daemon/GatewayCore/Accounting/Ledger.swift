package import Model

/// The counts of one stream (the feed of one device) since the ring was made. Cumulative. A message that was not
/// decoded counts as one reading.
package struct StreamCounts: Hashable, Sendable {
    package var received: UInt64 = 0
    package var stored: UInt64 = 0
    package var duplicate: UInt64 = 0
    package var rejected = ReasonCounts()
    package var dropped = ReasonCounts()

    package init() {}

    /// The right-hand side of the first equation without `waiting`.
    package var settled: UInt64 { stored + duplicate + rejected.total + dropped.total }

    package mutating func add(_ other: StreamCounts) {
        received += other.received
        stored += other.stored
        duplicate += other.duplicate
        rejected.add(other.rejected)
        dropped.add(other.dropped)
    }
}

/// The first equation of the accounting: `received = waiting + stored + duplicate + rejected + dropped`, per stream and
/// per gateway.
///
/// `waiting` is counted separately, as readings enter and leave the intake. The equation is therefore a check, not a
/// definition.
package struct Ledger: Sendable {
    private struct Stream {
        var counts = StreamCounts()
        /// Accepted, and neither stored nor dropped yet.
        var waiting: UInt64 = 0
        /// The position in its newest record.
        var recordedAt: LedgerPosition?

        mutating func accept(_ count: UInt64) {
            counts.received += count
            waiting += count
        }

        mutating func store(_ count: UInt64) {
            precondition(waiting >= count, "\(count) readings stored, \(waiting) were waiting")
            waiting -= count
            counts.stored += count
        }

        mutating func drop(_ count: UInt64, _ reason: String) {
            waiting -= count
            counts.dropped.add(count, for: reason)
        }
    }

    private var streams: [DeviceID: Stream] = [:]
    /// Streams whose counts changed without a stored reading. Only their records can restore these counts.
    private var changed: Set<DeviceID> = []
    /// Streams with stored readings that are in no record. A start can count these readings again.
    private var grown: Set<DeviceID> = []
    /// The counts include the durable readings up to here.
    var position: LedgerPosition?
    /// The position of the durable records, until it is in a record of its own.
    private var recordedPosition: LedgerPosition?

    package init() {}

    /// The stream of messages that belong to no device.
    package static let unrouted = DeviceID("(unrouted)")
    /// The stream of readings whose device is not known any more.
    package static let unattributed = DeviceID("(unattributed)")

    /// Beyond this number, the streams that have rested longest are added to ``unattributed``. Each stream has a record
    /// in every segment of the ring, and one more for each sink.
    package static let streamLimit: Int = Limits.devices + Limits.devices / 4

    package var devices: [DeviceID] { streams.keys.sorted() }
    package var streamCount: Int { streams.count }
    package func contains(_ device: DeviceID) -> Bool { streams[device] != nil }
    package subscript(device: DeviceID) -> StreamCounts { streams[device]?.counts ?? StreamCounts() }
    package func waiting(_ device: DeviceID) -> UInt64 { streams[device]?.waiting ?? 0 }
    func stored(_ device: DeviceID) -> UInt64 { streams[device]?.counts.stored ?? 0 }

    package var total: StreamCounts {
        streams.values.reduce(into: StreamCounts()) { $0.add($1.counts) }
    }

    package var totalWaiting: UInt64 { streams.values.reduce(0) { $0 + $1.waiting } }

    /// `true` if the first equation holds for every stream.
    package var isBalanced: Bool {
        streams.values.allSatisfy { $0.counts.received == $0.waiting + $0.counts.settled }
    }

    // MARK: Counting

    /// Adds what a device counted of messages that gave no reading.
    package mutating func count(_ delta: StreamCounts, for device: DeviceID) {
        streams[device, default: Stream()].counts.add(delta)
        changed.insert(device)
    }

    /// Readings of `device` have arrived and wait for the disk.
    package mutating func accept(_ count: Int, from device: DeviceID) {
        streams[device, default: Stream()].accept(UInt64(count))
    }

    /// Readings of `device` are durable.
    package mutating func store(_ count: Int, from device: DeviceID) {
        streams[device, default: Stream()].store(UInt64(count))
        grown.insert(device)
    }

    /// Readings of `device` that waited cannot be stored.
    package mutating func withdraw(_ count: Int, from device: DeviceID, dropped reason: String) {
        let waiting = waiting(device)
        precondition(waiting >= UInt64(count), "\(device): \(count) readings withdrawn, \(waiting) were waiting")
        streams[device]?.drop(UInt64(count), reason)
        changed.insert(device)
    }

    // MARK: Records

    /// `true` if the counts of any stream differ from its record.
    package var hasChanged: Bool { !changed.isEmpty || !grown.isEmpty }

    /// The records to store with the next block, in the order of the devices.
    ///
    /// - Parameter all: `false` leaves out streams whose counts a start can restore from the readings.
    mutating func drainStreamRecords(all: Bool) -> [(device: DeviceID, record: [UInt8])] {
        let devices = (all ? changed.union(grown) : changed).sorted()
        if all { grown.removeAll(keepingCapacity: true) } else { grown.subtract(changed) }
        changed.removeAll(keepingCapacity: true)
        for device in devices { streams[device]?.recordedAt = position }
        return devices.map { ($0, StreamRecord(counts: self[$0], position: position).bytes) }
    }

    /// The record of the position up to which all streams' records are durable; `nil` if it is stored already.
    mutating func drainPositionRecord() -> [UInt8]? {
        defer { recordedPosition = nil }
        return recordedPosition?.record
    }

    /// All streams' records are durable, with the readings up to that position.
    mutating func recorded(upTo position: LedgerPosition) { recordedPosition = position }

    /// Restores the counts of a stream from its record.
    package mutating func restore(_ counts: StreamCounts, for device: DeviceID) {
        streams[device, default: Stream()].counts = counts
    }

    /// Restores a stream from its record.
    mutating func restore(_ record: StreamRecord, for device: DeviceID) {
        streams[device] = Stream(counts: record.counts, recordedAt: record.position)
    }

    /// The streams of devices whose records have all their counts, in no particular order.
    var restingStreams: [(device: DeviceID, recordedAt: LedgerPosition?)] {
        streams.compactMap { device, stream in
            let isResting = stream.waiting == 0 && !changed.contains(device) && !grown.contains(device)
            let isOfDevice = device != Self.unattributed && device != Self.unrouted
            return isResting && isOfDevice ? (device, stream.recordedAt) : nil
        }
    }

    /// Adds the counts of one of the ``restingStreams`` to ``unattributed``, and removes it.
    mutating func dissolve(_ device: DeviceID) {
        guard let stream = streams.removeValue(forKey: device) else { return }
        count(stream.counts, for: Self.unattributed)
    }

    /// Adds readings of `device` that an earlier process stored after it had last stored the stream's record.
    package mutating func recover(_ count: Int, from device: DeviceID) {
        accept(count, from: device)
        streams[device]?.store(UInt64(count))
        grown.insert(device)
    }
}
