package import Model

/// A set of times.
package struct TimeRanges: Sendable {
    /// Ascending, and none touches the next.
    private var ranges: [Range<UnixTime>] = []

    package init(_ unsorted: [Range<UnixTime>] = []) {
        for range in unsorted.sorted(by: { $0.lowerBound < $1.lowerBound }) where !range.isEmpty {
            if let last = ranges.last, range.lowerBound <= last.upperBound {
                ranges[ranges.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                ranges.append(range)
            }
        }
    }

    package func overlaps(_ times: ClosedRange<UnixTime>) -> Bool {
        var low = 0
        var high = ranges.count
        while low < high {
            let middle = (low + high) / 2
            if ranges[middle].upperBound <= times.lowerBound { low = middle + 1 } else { high = middle }
        }
        return low < ranges.count && ranges[low].lowerBound <= times.upperBound
    }

    package func contains(_ time: UnixTime) -> Bool { overlaps(time...time) }
}
