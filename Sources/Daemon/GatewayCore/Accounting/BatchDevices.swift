import LogFormat
package import Model

/// The device of each reading in a batch. The ledger needs them to count by stream.
package struct BatchDevices: Hashable, Sendable {
    package let log: LogID
    package let range: Range<Offset>
    private var devices: [DeviceID] = []
    /// For each reading of the range, an index into `devices`.
    private var places: [UInt16] = []
    /// The digest of the readings, as in a receipt.
    let digest: UInt64
    /// Identifies the reading if a sink refuses a batch of one.
    let first: Reading

    /// Returns `nil` for no readings, and for more than 65,536.
    ///
    /// - Parameter readings: Consecutive readings of one log.
    package init?(_ readings: [StoredReading]) {
        guard let first = readings.first, readings.count <= 1 << 16 else { return nil }
        log = first.log
        self.first = first.reading
        range = first.offset..<first.offset.advanced(by: readings.count)
        places.reserveCapacity(readings.count)
        digest = readings.reduce(into: RunDigest()) { $0.add($1) }.rawValue
        var known = [DeviceID: UInt16](minimumCapacity: min(readings.count, Limits.devices))
        for stored in readings {
            let device = stored.reading.series.device
            if let last = places.last, devices[Int(last)] == device {
                places.append(last)
                continue
            }
            let next = UInt16(devices.count)
            let place = known[device] ?? next
            if place == next {
                known[device] = next
                devices.append(device)
            }
            places.append(place)
        }
    }

    /// The number of readings of each device in `part`, which must be within the range.
    func counts(in part: Range<Offset>) -> [(device: DeviceID, count: UInt64)] {
        var counts = [UInt64](repeating: 0, count: devices.count)
        let start = range.lowerBound.distance(to: part.lowerBound)
        for place in places[start..<start + part.lowerBound.distance(to: part.upperBound)] { counts[Int(place)] += 1 }
        return zip(devices, counts).filter { $0.1 > 0 }.map { (device: $0.0, count: $0.1) }
    }
}
