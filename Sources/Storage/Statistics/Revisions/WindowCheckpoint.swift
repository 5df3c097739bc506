package import Model

/// How far the windows of an upload are computed, and from which readings.
///
/// An old or incomplete checkpoint costs only time, as windows are compared before they are stored. Its text is the end
/// in Unix milliseconds, and a word for each log: `1763700000000 4be1…:0-4096,5000-5120`.
package struct WindowCheckpoint: Hashable, Sendable {
    package let end: UnixTime
    package let readings: [LogID: OffsetRanges]

    /// That of a value in a bucket.
    private static let byteLimit = 4000

    package init(end: UnixTime, readings: [LogID: OffsetRanges]) {
        self.end = end
        self.readings = readings
    }

    package init?(text: String) {
        let words = text.split(separator: " ")
        guard let end = words.first.flatMap({ Int64($0) }), end.magnitude < 1 << 53 else { return nil }
        var readings: [LogID: OffsetRanges] = [:]
        for parts in words.dropFirst().map({ $0.split(whereSeparator: ":,".contains) }) {
            guard let log = parts.first.flatMap({ LogID(hex: $0) }) else { return nil }
            for range in parts.dropFirst() {
                let ends = range.split(separator: "-").compactMap { UInt64($0) }
                guard ends.count == 2, ends[0] < ends[1] else { return nil }
                readings[log, default: OffsetRanges()].insert(Offset(ends[0])..<Offset(ends[1]))
            }
        }
        self.init(end: UnixTime(end), readings: readings)
    }

    /// - Parameter lastTime: Returns the time of a log's last reading. The oldest logs are left out if space is short.
    package func text(lastTime: (LogID) -> UnixTime?) -> String {
        var text = "\(end.rawValue)"
        for (log, offsets) in readings.sorted(by: {
            (lastTime($0.key) ?? end, $0.key) > (lastTime($1.key) ?? end, $1.key)
        }) {
            let word = " \(log):" + offsets.ranges.map { "\($0.lowerBound)-\($0.upperBound)" }.joined(separator: ",")
            if text.utf8.count + word.utf8.count <= Self.byteLimit { text += word }
        }
        return text
    }
}
