import History
import Model

/// Aggregates the readings of one series in one window where no gateway does that: for the ring of a stopped gateway, and for an
/// older one. Flags count as 1 and 0. Texts and non-finite numbers affect only `count`, `first` and `last`.
struct WindowAggregator {
    private var count = 0
    private var first = JSONValue.null
    private var last = JSONValue.null
    private var numbers = NumberSummary()

    mutating func add(_ value: JSONValue) {
        if count == 0 { first = value }
        last = value
        count += 1
        if case .flag(let flag) = value { numbers.add(.flag(flag)) }
        if let number = value.double, number.isFinite { numbers.add(.number(number)) }
    }

    /// `nil` if there is no such value. Texts have only `count`, `first` and `last`.
    func value(_ aggregate: Aggregate) -> JSONValue? {
        switch aggregate {
        case .count: .number(String(count))
        case .first: first
        case .last: last
        case .min: numbers.min.flatMap { JSONValue($0.plainText) }
        case .max: numbers.max.flatMap { JSONValue($0.plainText) }
        case .mean: numbers.mean.flatMap { JSONValue(Value.number($0).plainText) }
        }
    }
}
