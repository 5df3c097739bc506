package import Model
package import RingLog

/// A value that is reported for each series and window.
package enum Aggregate: String, CaseIterable, Sendable {
    case count, min, max, mean, first, last

    /// The default: the most useful values that fit a table of 80 columns.
    package static let usual: [Aggregate] = [.mean, .min, .max, .count]

    /// Parses `mean,count`.
    package static func list(_ text: String) throws(WindowError) -> [Aggregate] {
        var list: [Aggregate] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let word = String(part.filter { $0 != " " })
            guard let aggregate = Aggregate(rawValue: word) else {
                let all = allCases.map(\.rawValue).joined(separator: ", ")
                throw WindowError("unknown aggregate \"\(word.prefix(40))\"; choose from \(all)")
            }
            guard !list.contains(aggregate) else { throw WindowError("\(aggregate) is given twice") }
            list.append(aggregate)
        }
        return list
    }
}

/// The readings of one series in one window, which may be added in any order.
package struct WindowTally: Sendable {
    private(set) var count = 0
    package private(set) var numbers = NumberSummary()
    private var first: (place: QueryPlace, value: Value)?
    private var last: (place: QueryPlace, value: Value)?

    package init() {}

    /// - Parameter place: `nil` if the first and the last value are not needed.
    @inline(__always)
    package mutating func add(_ value: Value, at place: QueryPlace?) {
        count += 1
        numbers.add(value)
        if let place { note((place, value)) }
    }

    /// Adds readings that are all numbers or flags, and leaves the first and the last value as they are.
    mutating func add(_ summary: NumberSummary) {
        count += summary.count
        numbers.merge(summary)
    }

    mutating func merge(_ other: WindowTally) {
        count += other.count
        numbers.merge(other.numbers)
        if let first = other.first { note(first) }
        if let last = other.last { note(last) }
    }

    private mutating func note(_ end: (place: QueryPlace, value: Value)) {
        if first.map({ end.place < $0.place }) ?? true { first = end }
        if last.map({ $0.place < end.place }) ?? true { last = end }
    }

    /// `nil` if there is no such value. Texts have only `count`, `first` and `last`.
    package func value(_ aggregate: Aggregate) -> Value? {
        switch aggregate {
        case .count: .number(Double(count))
        case .first: first?.value
        case .last: last?.value
        case .min: numbers.min
        case .max: numbers.max
        case .mean: numbers.mean.map(Value.number)
        }
    }
}
