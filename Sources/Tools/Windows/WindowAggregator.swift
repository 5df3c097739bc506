package import Console
package import Model

/// A value that is printed for each series and window.
package enum Aggregate: String, CaseIterable {
    case count, min, max, mean, first, last

    /// The default: the most useful values that fit a table of 80 columns.
    package static let usual: [Aggregate] = [.mean, .min, .max, .count]

    /// Parses `mean,count`.
    package static func list(_ text: String) throws(Failure) -> [Aggregate] {
        var list: [Aggregate] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let word = String(part.filter { $0 != " " })
            guard let aggregate = Aggregate(rawValue: word) else {
                let all = allCases.map(\.rawValue).joined(separator: ", ")
                throw Failure(.usage, "unknown aggregate \"\(cut(word, to: 40))\"; choose from \(all)")
            }
            guard !list.contains(aggregate) else { throw Failure(.usage, "\(aggregate) is given twice") }
            list.append(aggregate)
        }
        return list
    }
}

/// Aggregates the readings of one series in one window. Flags count as 1 and 0. Texts and non-finite numbers affect
/// only `count`, `first` and `last`.
package struct WindowAggregator {

    package init() {
    }
    package private(set) var count = 0
    private var first = JSONValue.null
    private var last = JSONValue.null
    private var numbers = 0
    private var least = Double.infinity
    private var greatest = -Double.infinity
    /// `true` while all of `numbers` were flags. `min` and `max` are then flags, too.
    private var areFlags = true
    // Compensated summation (Neumaier): the mean of a million readings of 0.1 is 0.1.
    private var sum = 0.0
    private var error = 0.0
    /// A running mean, for numbers so large that their sum overflows.
    private var running = 0.0

    package mutating func add(_ value: JSONValue) {
        if count == 0 { first = value }
        last = value
        count += 1
        switch value {
        case .number(let text):
            guard let number = Double(text), number.isFinite else { return }
            areFlags = false
            add(number)
        case .flag(let flag): add(flag ? 1 : 0)
        default: return
        }
    }

    private mutating func add(_ number: Double) {
        numbers += 1
        least = min(least, number)
        greatest = max(greatest, number)
        let next = sum + number
        error += sum.magnitude >= number.magnitude ? (sum - next) + number : (number - next) + sum
        sum = next
        running += number / Double(numbers) - running / Double(numbers)
    }

    /// `nil` if there is no such value. Texts have only `count`, `first` and `last`.
    package func value(_ aggregate: Aggregate) -> JSONValue? {
        switch aggregate {
        case .count: return .number(String(count))
        case .first: return first
        case .last: return last
        case .min: return numbers == 0 ? nil : flagOrNumber(least)
        case .max: return numbers == 0 ? nil : flagOrNumber(greatest)
        case .mean:
            guard numbers > 0 else { return nil }
            let mean = (sum + error) / Double(numbers)
            return Self.number(mean.isFinite ? Swift.min(Swift.max(mean, least), greatest) : running)
        }
    }

    private func flagOrNumber(_ number: Double) -> JSONValue { areFlags ? .flag(number == 1) : Self.number(number) }

    private static func number(_ number: Double) -> JSONValue {
        var json = JSONWriter()
        json.number(number)
        return .number(String(decoding: json.bytes, as: UTF8.self))
    }
}
