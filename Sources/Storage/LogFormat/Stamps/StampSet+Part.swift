package import Model

extension StampSet {
    /// The numbers of one stream. Nearly all are one range, which needs no allocation.
    package struct Part: Hashable, Sendable {
        /// Empty unless there is exactly one.
        private var only: Range<Offset> = .zero..<Offset.zero
        /// `nil` unless there are at least two.
        private var several: OffsetRanges?
        /// The latest of its messages.
        package private(set) var hour: UInt32 = 0

        init() {}

        init(numbers: OffsetRanges, hour: UInt32) {
            self.hour = hour
            assign(numbers)
        }

        package var numbers: OffsetRanges { several ?? OffsetRanges(only) }

        var rangeCount: Int { several?.ranges.count ?? (only.isEmpty ? 0 : 1) }

        /// - Parameter index: Below ``rangeCount``. The ranges are ascending.
        func range(at index: Int) -> Range<Offset> { several?.ranges[index] ?? only }

        func contains(_ number: Offset) -> Bool { several?.contains(number) ?? only.contains(number) }

        /// Returns by how many its ranges have grown.
        @discardableResult
        mutating func insert(_ range: Range<Offset>, hour: UInt32) -> Int {
            self.hour = max(self.hour, hour)
            let before = rangeCount
            if range.isEmpty { return 0 }
            if before == 0 {
                only = range
            } else if before == 1, range.lowerBound <= only.upperBound, only.lowerBound <= range.upperBound {
                only = min(only.lowerBound, range.lowerBound)..<max(only.upperBound, range.upperBound)
            } else {
                var all = several.take() ?? OffsetRanges(only)
                all.insert(range)
                assign(all)
            }
            return rangeCount - before
        }

        mutating func formUnion(_ other: Part) {
            hour = max(hour, other.hour)
            for index in 0..<other.rangeCount { insert(other.range(at: index), hour: 0) }
        }

        /// Returns `nil` if no number is left.
        func subtracting(_ other: Part) -> Part? {
            guard several == nil, other.several == nil, other.only.lowerBound <= only.lowerBound else {
                let rest = numbers.subtracting(other.numbers)
                return rest.isEmpty ? nil : Part(numbers: rest, hour: hour)
            }
            guard !only.isEmpty, other.only.upperBound < only.upperBound else { return nil }
            var rest = self
            rest.only = max(only.lowerBound, other.only.upperBound)..<only.upperBound
            return rest
        }

        private mutating func assign(_ numbers: OffsetRanges) {
            several = numbers.ranges.count > 1 ? numbers : nil
            only = numbers.ranges.count == 1 ? numbers.ranges[0] : .zero..<Offset.zero
        }
    }
}
