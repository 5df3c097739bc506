/// The limits of `time_above` and `time_below`.
package struct ValueLimits: Hashable, Sendable {
    package var above: Double?
    package var below: Double?

    package init(above: Double? = nil, below: Double? = nil) {
        self.above = above
        self.below = below
    }
}

/// For how long values have held. Times are milliseconds.
struct TimeTally: Sendable {
    var known = 0.0
    /// The integral of the values.
    var area = 0.0
    /// The time above zero.
    var on = 0.0
    /// These two depend on a query, and are not stored.
    var above = 0.0
    var below = 0.0
    var direction = Direction()

    @inline(__always)
    mutating func hold(_ value: Double, for time: Double, _ recipe: Recipe, _ limits: ValueLimits) {
        known += time
        area += value * time
        if value > 0 { on += time }
        if let limit = limits.above, value > limit { above += time }
        if let limit = limits.below, value < limit { below += time }
        if recipe.keepsDirection { direction.add(Direction(degrees: value), weight: time) }
    }

    @inline(__always)
    mutating func add(_ other: TimeTally, share: Double = 1) {
        known += other.known * share
        area += other.area * share
        on += other.on * share
        above += other.above * share
        below += other.below * share
        direction.add(other.direction, weight: share)
    }
}

/// A sum of vectors. Pure modules have no C library, so it has its own sine.
struct Direction: Sendable {
    var north = 0.0
    var east = 0.0

    init() {}

    init(degrees: Double) {
        north = Self.sine(degrees + 90)
        east = Self.sine(degrees)
    }

    @inline(__always)
    mutating func add(_ other: Direction, weight: Double) {
        north += other.north * weight
        east += other.east * weight
    }

    /// From 0 up to 360; `nil` if the vectors cancel each other.
    ///
    /// - Parameter weight: The sum of their lengths.
    func degrees(weight: Double) -> Double? {
        guard north.magnitude + east.magnitude > weight * 1e-6 else { return nil }
        var low = east >= 0 ? 0.0 : 180.0
        var step = 90.0
        while step > 1e-9 {
            let trial = Direction(degrees: low + step)
            if east * trial.north >= north * trial.east { low += step }
            step /= 2
        }
        return ((low * 1e6).rounded() / 1e6).truncatingRemainder(dividingBy: 360)
    }

    private static func sine(_ degrees: Double) -> Double {
        let angle = degrees.remainder(dividingBy: 360) * .pi / 180
        var term = angle
        var sum = angle
        for power in stride(from: 3.0, through: 27, by: 2) {
            term *= -angle * angle / (power * (power - 1))
            sum += term
        }
        return sum
    }
}
