import Model

/// The type of a series since the gateway's start. Many payloads are plain text, whose type is a guess. A series must
/// not change its type with each guess: databases refuse that, and alarms see nothing.
///
/// | series | value | result |
/// |---|---|---|
/// | numbers or flags | a text | it goes to `METRIC.text`, or is dropped if it is a word such as `unavailable` |
/// | numbers | a flag | 0 or 1 if the series has had no other numbers; otherwise it goes to `METRIC.flag` |
/// | flags | 0 or 1 | a flag |
/// | flags from words | another word | the series has texts: `off` was one of several modes |
/// | texts | a flag that was sent as a word; digits that were sent as text, if two texts have differed | that text |
/// | otherwise | another type | the series takes that type: its first value was a word such as `starting` |
enum SeriesType: Sendable {
    case unknown
    case numbers(areBinary: Bool)
    case flags(areWords: Bool)
    /// With the hash of the only text so far.
    case texts(only: UInt64?)

    enum Mismatch {
        case noValue
        /// It belongs to the series whose name has this suffix.
        case sibling(String)
    }

    static let absenceWords: Set<String> = [
        "unknown", "unavailable", "none", "null", "nan", "n/a", "na", "-", "--", "---", "undefined",
    ]

    var isNumbers: Bool { if case .numbers = self { true } else { false } }

    /// `nil` if the series can have the value. It can have every number.
    func refusal(of value: Value) -> Mismatch? {
        switch (self, value) {
        case (.numbers, .text(let text)), (.flags, .text(let text)):
            if Self.absenceWords.contains(text.lowercased()) { return .noValue }
            return if case .flags(areWords: true) = self { nil } else { .sibling(".text") }
        case (.numbers(areBinary: false), .flag): return .sibling(".flag")
        default: return nil
        }
    }

    /// Converts a value that ``refusal(of:)`` has passed. Returns `true` if the series has another type from now on.
    mutating func admit(_ measurement: inout Measurement) -> Bool {
        switch (self, measurement.value) {
        case (.numbers(areBinary: false), .number), (.flags, .flag), (.texts(nil), .text): break
        case (.numbers, .number(let number)): self = .numbers(areBinary: number == 0 || number == 1)
        case (.numbers, .flag(let flag)): measurement.value = .number(flag ? 1 : 0)
        case (.flags, .number(let number)) where number == 0 || number == 1: measurement.value = .flag(number == 1)
        case (_, .text(let text)) where Self.absenceWords.contains(text.lowercased()): break
        case (.texts(let only), .text(let text)): if only != text.stableHash { self = .texts(only: nil) }
        case (.texts(let only), let value):
            let isFlag = if case .flag = value { true } else { false }
            guard let spelling = measurement.spelling, isFlag || only == nil && spelling.allSatisfy(\.isNumber) else {
                return adopt(measurement)
            }
            measurement.value = .text(spelling)
        default: return adopt(measurement)
        }
        return false
    }

    private mutating func adopt(_ measurement: Measurement) -> Bool {
        let isFirst = if case .unknown = self { true } else { false }
        self =
            switch measurement.value {
            case .number(let number): .numbers(areBinary: number == 0 || number == 1)
            case .flag: .flags(areWords: measurement.spelling != nil)
            case .text(let text): .texts(only: isFirst ? text.stableHash : nil)
            }
        return !isFirst
    }
}
