import Catalogue
import Model

/// Notices when a counter among the inputs of a sum or a difference falls. The step of the result is not consumption
/// then, although it may be a rise.
struct InputFalls: Sendable {
    private struct Input: Sendable {
        var value: Double
        var unit: String?
        /// A smaller fall is jitter.
        var lastRise: Double = 0
        /// The total as it would be without the last fall, until the next changes show whether that was a misreading.
        var dip: (peak: Double, changesLeft: Int)?

        /// Returns `nil` for an incompatible unit.
        func converted(to unit: String?) -> Input? {
            UnitConversion(from: self.unit, to: unit).map { conversion in
                Input(
                    value: conversion(value), unit: unit, lastRise: conversion(lastRise),
                    dip: dip.map { (conversion($0.peak), $0.changesLeft) })
            }
        }

        /// Returns the value that its use alone would have led to.
        mutating func advance(to next: Double, isCounter: () -> Bool) -> Double {
            let last = exchange(&value, with: next)
            guard next != last else { return next }
            if let (peak, changesLeft) = dip.take() {
                if next >= peak { return last + next - peak }
                if changesLeft > 1 { dip = (peak + next - last, changesLeft - 1) }
            }
            if next > last { lastRise = next - last }
            guard last - next > lastRise, isCounter() else { return next }
            // After a reset, the new value is use.
            let use = next < last / 2 && next <= 4 * lastRise ? max(next, 0) : 0
            dip = (last + use, InputFalls.longestDip)
            return last + use
        }
    }

    /// A fall is real if the input has not returned within so many changes.
    private static let longestDip: Int = 3

    private var inputs: [String: Input] = [:]

    /// Continues from a reading of the ring, as a meter may fall while the gateway is off.
    mutating func recall(_ reading: Observation, as name: String) {
        guard inputs[name] == nil, let value = reading.number else { return }
        inputs[name] = Input(value: value, unit: reading.series.unit)
    }

    mutating func keep(only names: [String]) { inputs = inputs.filter { names.contains($0.key) } }

    /// Returns the numbers as they would be if each counter had moved only by its use; `nil` if all have.
    ///
    /// - Parameter present: A number for each of the names.
    mutating func numbersBeforeFalls(in present: [Observation], named names: [String], isCounter: (String) -> Bool)
        -> [Double]?
    {
        let shown = present.compactMap(\.number)
        var numbers = shown
        for (place, name) in names.enumerated() {
            let unit = present[place].series.unit
            var input = inputs[name]?.converted(to: unit) ?? Input(value: shown[place], unit: unit)
            numbers[place] = input.advance(to: shown[place]) { isCounter(name) }
            inputs[name] = input
        }
        return numbers == shown ? nil : numbers
    }
}
