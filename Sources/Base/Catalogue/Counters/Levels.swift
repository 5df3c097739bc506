package import Model

/// The values of a counter in the order of time, as far as a ``CounterFilter`` needs them.
///
/// Of a long rise or fall, it keeps three values at each end, and the largest step between them if that stands out.
/// So 11, 12, 13 … 98, 99 becomes 11, 12, 13, 97, 98, 99.
package struct Levels: Sendable {
    /// Raw values are part of the format.
    package enum Origin: Int64, Sendable {
        case live
        /// It may be older than the values before it.
        case stale
        /// An input of a derived series has fallen or returned, so the step to this value is not consumption.
        case fallOfInput

        package init(of quality: Quality, from device: DeviceID) {
            switch quality {
            case .stale: self = .stale
            case .edgesMissed where device == .derived: self = .fallOfInput
            default: self = .live
            }
        }
    }

    package struct Level: Sendable {
        package var value: Double
        /// `true` if the counter has reached it in steps that are left out.
        package var isGradual: Bool
        package var origin: Origin

        package init(value: Double, isGradual: Bool = false, origin: Origin = .live) {
            self.origin = origin
            self.value = value
            self.isGradual = isGradual
        }
    }

    private static let kept = 3
    /// A step stands out if it is so many times as large as one of the first two.
    private static let prominence = 4.0

    /// The hours of a stored block share one array.
    package private(set) var all: ArraySlice<Level>

    package init(_ all: ArraySlice<Level> = ArraySlice()) { self.all = all }

    package mutating func append(_ level: Level) {
        guard level.value != all.last?.value else {
            if level.origin == .live, all.last?.origin == .stale { all[all.endIndex - 1].origin = .live }
            return
        }
        all.append(level)
        guard all.count > 2 * Self.kept else { return }
        let isRising = step(to: all.endIndex - 1) > 0
        var start = all.endIndex - 1
        while start > all.startIndex, (step(to: start) > 0) == isRising, all[start].origin != .fallOfInput {
            start -= 1
        }
        guard all.endIndex - start > 2 * Self.kept else { return }
        let middle = start + Self.kept..<all.endIndex - Self.kept
        var largest = Self.prominence * min(step(to: start + 1).magnitude, step(to: start + 2).magnitude)
        var prominent: Int?
        for index in middle.lowerBound...middle.upperBound
        where !all[index].isGradual && step(to: index).magnitude > largest {
            largest = step(to: index).magnitude
            prominent = index
        }
        for index in middle.reversed() where index != prominent && index + 1 != prominent {
            all.remove(at: index)
            all[index].isGradual = true
        }
    }

    private func step(to index: Int) -> Double { all[index].value - all[index - 1].value }

    /// `true` if the steps that are left out before a level can all have been like a kept step beside them. In
    /// hours that version 0.2 has stored, they may hide a leap.
    package func isEven(before index: Int, readings: Int) -> Bool {
        guard index > all.startIndex + 1, index + 1 < all.endIndex else { return false }
        let beside = max(step(to: index - 1).magnitude, step(to: index + 1).magnitude)
        return step(to: index).magnitude <= Self.prominence * Double(readings) * beside
    }

    package mutating func append(contentsOf other: Levels) { for level in other.all { append(level) } }

    package mutating func convert(_ conversion: (Double) -> Double) {
        for index in all.indices { all[index].value = conversion(all[index].value) }
    }
}
