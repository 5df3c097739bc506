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
    }

    private var inputs: [String: Input] = [:]

    /// Continues from a reading of the ring, as a meter may fall while the gateway is off.
    mutating func recall(_ reading: Observation, as name: String) {
        guard inputs[name] == nil, let value: Double = reading.number else { return }
        inputs[name] = Input(value: value, unit: reading.series.unit)
    }

    mutating func keep(only names: [String]) { inputs = inputs.filter { names.contains($0.key) } }

    /// Returns the numbers with the earlier value of each counter that has fallen; `nil` if none has.
    ///
    /// - Parameter present: A number for each of the names.
    mutating func numbersBeforeFalls(in present: [Observation], named names: [String], isCounter: (String) -> Bool)
        -> [Double]?
    {
        var numbers: [Double] = present.compactMap(\.number)
        var hasFallen: Bool = false
        for (place, name) in names.enumerated() {
            var next: Input = Input(value: numbers[place], unit: present[place].series.unit)
            if let last: Input = inputs[name], let conversion = UnitConversion(from: last.unit, to: next.unit) {
                let step: Double = next.value - conversion(last.value)
                next.lastRise = step > 0 ? step : last.lastRise
                if -step > last.lastRise, isCounter(name) {
                    numbers[place] = conversion(last.value)
                    hasFallen = true
                }
            }
            inputs[name] = next
        }
        return hasFallen ? numbers : nil
    }
}
