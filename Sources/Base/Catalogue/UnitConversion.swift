/// Converts numbers between two units of one quantity.
package struct UnitConversion: Hashable, Sendable {
    package let factor: Double
    package let offset: Double

    package static let identity = UnitConversion(factor: 1, offset: 0)

    private init(factor: Double, offset: Double) {
        self.factor = factor
        self.offset = offset
    }

    /// `nil` if the units measure different things, or if one is unknown. No unit is compatible only with itself.
    package init?(from source: String?, to target: String?) {
        guard source != target else {
            self = .identity
            return
        }
        guard let source = source.flatMap(UnitTable.scale), let target = target.flatMap(UnitTable.scale),
            source.quantity == target.quantity
        else { return nil }
        self.init(factor: source.size / target.size, offset: (source.zero - target.zero) / target.size)
    }

    package func callAsFunction(_ number: Double) -> Double {
        guard self != .identity else { return number }
        // The factor of Fahrenheit is inexact, and 41 °F must be 5 °C.
        let size = max((number * factor).magnitude, offset.magnitude)
        return (number * factor + offset).rounded(digits: 14, of: size)
    }

    /// What a unit measures; `nil` if it is unknown.
    package static func quantity(of unit: String) -> String? { UnitTable.scale(of: unit)?.quantity }
}

extension Double {
    /// Rounds at the last of the first `digits` digits of `size`, to remove the noise of binary fractions.
    package func rounded(digits: Int, of size: Double) -> Double {
        let limit = (0..<digits - 1).reduce(1.0) { power, _ in power * 10 }
        guard (1e-7..<limit).contains(size) else { return self }
        var power = 1.0
        while size * power < limit { power *= 10 }
        return (self * power).rounded() / power + 0
    }
}
