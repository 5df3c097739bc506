import LogFormat
import Model

/// Readings in the ring's buffer that are not durable yet, in the order of their offsets.
struct PendingReadings: Sendable {
    /// Room for so many readings is kept for the next commit. More is released after a burst.
    private static let usualCapacity = 8192

    private var entries: [(offset: Offset, reading: Reading)] = []
    /// The number of the first entries that ``announce(in:)`` has returned.
    private(set) var announced = 0

    var count: Int { entries.count }
    var isEmpty: Bool { entries.isEmpty }
    var first: Offset? { entries.first?.offset }
    /// Behind the last one.
    var end: Offset? { entries.last?.offset.advanced(by: 1) }

    mutating func append(_ readings: [Reading], from first: Offset) {
        for (place, reading) in readings.enumerated() { entries.append((first.advanced(by: place), reading)) }
    }

    /// Removes and returns the readings below `end`, which have become durable in `log`.
    mutating func removeDurable(upTo end: Offset, in log: LogID) -> [StoredReading] {
        let count = entries.firstIndex { $0.offset >= end } ?? entries.count
        guard count > 0 else { return [] }
        let durable = entries[..<count].map { StoredReading(log: log, offset: $0.offset, reading: $0.reading) }
        announced = max(0, announced - count)
        if count == entries.count {
            entries.removeAll(keepingCapacity: entries.capacity <= Self.usualCapacity)
        } else {
            entries.removeFirst(count)
        }
        return durable
    }

    /// Returns the readings that it has not returned before.
    mutating func announce(in log: LogID) -> [StoredReading] {
        entries[exchange(&announced, with: entries.count)...].map {
            StoredReading(log: log, offset: $0.offset, reading: $0.reading)
        }
    }

    /// How many readings below `end` each device has.
    func counts(upTo end: Offset) -> [DeviceID: UInt64] {
        var counts: [DeviceID: UInt64] = [:]
        for entry in entries.prefix(while: { $0.offset < end }) {
            counts[entry.reading.series.device, default: 0] += 1
        }
        return counts
    }
}
