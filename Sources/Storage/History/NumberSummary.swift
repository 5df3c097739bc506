package import Model

/// The least, the greatest and the mean of finite numbers. Flags count as 1 and 0.
package struct NumberSummary: Sendable {
    package private(set) var count = 0
    package private(set) var least = Double.infinity
    package private(set) var greatest = -Double.infinity
    /// `true` while all were flags. The least and the greatest are then flags, too.
    package private(set) var areFlags = true
    // Compensated summation (Neumaier): the mean of a million readings of 0.1 is 0.1.
    private var roughSum = 0.0
    private var error = 0.0
    /// For numbers so large that their sum overflows.
    private var scaledSum = 0.0

    private static var scale: Double { 0x1p-64 }

    package init() {}

    package init(count: Int, least: Double, greatest: Double, sum: Double, areFlags: Bool) {
        self.count = count
        self.least = least
        self.greatest = greatest
        self.areFlags = areFlags
        roughSum = sum
        scaledSum = sum * Self.scale
    }

    /// For numbers whose sum may overflow.
    package init(count: Int, least: Double, greatest: Double, mean: Double, areFlags: Bool) {
        self.init(count: count, least: least, greatest: greatest, sum: mean * Double(count), areFlags: areFlags)
        scaledSum = mean * Self.scale * Double(count)
    }

    package var sum: Double { roughSum + error }

    /// Ignores texts.
    @inline(__always)
    package mutating func add(_ value: Value) {
        switch value {
        case .number(let number):
            merge(NumberSummary(count: 1, least: number, greatest: number, sum: number, areFlags: false))
        case .flag(let flag):
            let number = flag ? 1.0 : 0.0
            merge(NumberSummary(count: 1, least: number, greatest: number, sum: number, areFlags: true))
        case .text: break
        }
    }

    @inline(__always)
    package mutating func merge(_ other: NumberSummary) {
        count += other.count
        least = Swift.min(least, other.least)
        greatest = Swift.max(greatest, other.greatest)
        areFlags = areFlags && other.areFlags
        let one = other.roughSum
        let next = roughSum + other.roughSum
        error += other.error + (roughSum.magnitude >= one.magnitude ? (roughSum - next) + one : (one - next) + roughSum)
        roughSum = next
        scaledSum += other.scaledSum
    }

    /// Each is `nil` without numbers.
    package var min: Value? { value(least) }
    package var max: Value? { value(greatest) }

    package var mean: Double? {
        guard count > 0 else { return nil }
        let mean = sum.isFinite ? sum / Double(count) : scaledSum / Double(count) / Self.scale
        return Swift.min(Swift.max(mean, least), greatest)
    }

    private func value(_ number: Double) -> Value? {
        count == 0 ? nil : areFlags ? .flag(number == 1) : .number(number)
    }
}
