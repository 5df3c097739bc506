/// The values of a counter in the order of time, as far as a ``CounterFilter`` needs them.
///
/// The filter judges only *breaks*, where a value falls or rises by more than a tenth, and looks at three values on
/// each side. So the middle of a long rise is left out: 11, 12, 13 … 98, 99 becomes 11, 12, 13, 97, 98, 99.
package struct Levels: Sendable {
    package struct Level: Sendable {
        package var value: Double
        /// `true` if the counter has risen to it in steps that are left out.
        package var isGradual: Bool

        package init(value: Double, isGradual: Bool = false) {
            self.value = value
            self.isGradual = isGradual
        }
    }

    private static let kept = 3

    package private(set) var all: [Level] = []
    /// The number of levels since the last break.
    private var run = 0

    package init() {}

    static func isBreak(from value: Double, to next: Double) -> Bool { next < value || next > 1.1 * value }

    package mutating func reserveCapacity(_ count: Int) { if count > 0 { all.reserveCapacity(count) } }

    /// No counter is negative.
    package mutating func append(_ level: Level) {
        guard level.value >= 0, level.value != all.last?.value else { return }
        let continues = all.last.map { level.isGradual || !Self.isBreak(from: $0.value, to: level.value) } ?? false
        run = continues ? run + 1 : 1
        all.append(level)
        guard run > 2 * Self.kept else { return }
        all.remove(at: all.count - Self.kept - 1)
        all[all.count - Self.kept].isGradual = true
        run -= 1
    }

    package mutating func append(contentsOf other: Levels) { for level in other.all { append(level) } }

    package mutating func convert(_ conversion: (Double) -> Double) {
        for index in all.indices { all[index].value = conversion(all[index].value) }
    }
}
