package import Model
package import Uploads

/// The completed readings of each stream at one sink, for the second equation of the accounting. These counts come from
/// the readings, and those of the upload machine from ranges of offsets, so that each checks the other.
package struct SinkAccount: Sendable {
    /// By stream. `stored` and `pending` are always zero here.
    package private(set) var streams: [DeviceID: UploadCounts] = [:]
    /// Completed readings whose stream is not known.
    package private(set) var unattributed = UploadCounts()
    /// The devices of the readings in chunks that are under way.
    private var known: [BatchDevices] = []
    /// Streams that have completed readings since ``drainGrown(beyond:)``.
    private var grown: Set<DeviceID> = []
    /// `false` until the start has restored the account.
    private(set) var isOpen = false
    var checkpoint = AccountCheckpoint()

    package init() {}

    /// Begins with the counts that the start found. The rest of `total` is of unknown streams.
    mutating func open(_ found: [DeviceID: UploadCounts], total: UploadCounts) {
        streams = found
        unattributed = UploadCounts()
        let attributed = sum(of: found)
        for result in total.results { unattributed.add(total[result] - attributed[result], result) }
        isOpen = true
    }

    /// The readings of a send have been read, and its chunk is under way.
    mutating func addSend(_ devices: BatchDevices) {
        known.removeAll { $0.log == devices.log && $0.range == devices.range }
        known.append(devices)
    }

    mutating func forget(where isGone: (LogID, Range<Offset>) -> Bool) {
        known.removeAll { isGone($0.log, $0.range) }
    }

    /// Counts readings that the upload machine has completed. Returns the ranges whose streams are not known.
    mutating func record(_ settled: CompletedRange) -> [Range<Offset>] {
        var rest = [settled.range]
        for devices in known.reversed() where devices.log == settled.log && devices.range.overlaps(settled.range) {
            var left: [Range<Offset>] = []
            for piece in rest {
                let part = piece.clamped(to: devices.range)
                guard !part.isEmpty else {
                    left.append(piece)
                    continue
                }
                for (device, count) in devices.counts(in: part) { add(count, settled.result, to: device) }
                if piece.lowerBound < part.lowerBound { left.append(piece.lowerBound..<part.lowerBound) }
                if part.upperBound < piece.upperBound { left.append(part.upperBound..<piece.upperBound) }
            }
            rest = left
        }
        let count = settled.range.lowerBound.distance(to: settled.range.upperBound)
        checkpoint.settled += count
        for piece in rest { unattributed.add(UInt64(piece.lowerBound.distance(to: piece.upperBound)), settled.result) }
        return rest
    }

    /// Takes back `count` completed readings of these devices, which are pending again. If more readings were restored
    /// than that, it is not known whose they are: devices with readings of this result come first, in their order.
    mutating func reopen(_ count: UInt64, _ result: UploadResult, of devices: [DeviceID: Int]) {
        var rest = count
        for device in devices.keys.sorted() where rest > 0 {
            let taken = streams[device]?.subtract(min(rest, UInt64(devices[device] ?? 0)), result) ?? 0
            if taken > 0 { checkpoint.changed.insert(device) }
            rest -= taken
        }
        rest -= unattributed.subtract(rest, result)
        for device in streams.keys.sorted() where rest > 0 {
            let taken = streams[device]?.subtract(rest, result) ?? 0
            if taken > 0 { checkpoint.changed.insert(device) }
            rest -= taken
        }
        // The records on the disk count too much, so they are stored again at once.
        checkpoint.takenAt = nil
    }

    /// `count` of the unattributed readings belong to this stream.
    mutating func attribute(_ count: UInt64, _ result: UploadResult, to device: DeviceID) {
        add(unattributed.subtract(count, result), result, to: device)
    }

    private mutating func add(_ count: UInt64, _ result: UploadResult, to device: DeviceID) {
        guard count > 0 else { return }
        streams[device, default: UploadCounts()].add(count, result)
        checkpoint.changed.insert(device)
        grown.insert(device)
    }

    /// Adds the counts of a stream to those of ``Ledger/unattributed``, and removes it.
    mutating func dissolve(_ device: DeviceID) {
        guard let counts = streams.removeValue(forKey: device) else { return }
        streams[Ledger.unattributed, default: UploadCounts()].add(counts)
        grown.remove(device)
        checkpoint.changed.remove(device)
        checkpoint.changed.insert(Ledger.unattributed)
        // No record has these counts until the next checkpoint, so that is due at once.
        checkpoint.takenAt = nil
    }

    /// Returns the streams that have completed readings since the last call, and more than the ledger has stored. They
    /// are ascending.
    mutating func drainGrown(beyond ledger: Ledger) -> [DeviceID] {
        defer { grown.removeAll(keepingCapacity: true) }
        return grown.filter { streams[$0]?.completed ?? 0 > ledger.stored($0) }.sorted()
    }

    /// Adds completed readings whose stream is not known.
    mutating func addUnattributed(_ count: UInt64, _ result: UploadResult) { unattributed.add(count, result) }

    private func sum(of streams: [DeviceID: UploadCounts]) -> UploadCounts {
        streams.keys.sorted().reduce(into: UploadCounts()) { sum, device in streams[device].map { sum.add($0) } }
    }

    /// The sum of all streams, unknown ones included.
    var total: UploadCounts {
        var total = sum(of: streams)
        total.add(unattributed)
        return total
    }
}
