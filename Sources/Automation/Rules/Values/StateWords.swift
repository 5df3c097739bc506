import Catalogue
package import Model

// Rules compare numbers. For a rule that names a state, a value is 1 in that state and 0 in the other. Otherwise texts
// such as `ON` and `closed` are 1 and 0 for a rule whose limits lie between these two. For other rules they are no
// value: a probe that says `offline` does not have 0 °C.

/// How a rule turns a value into the number that it compares.
enum Scale {
    case limits([Double])
    case state(String)

    /// The limit of a rule that names a state.
    static let betweenStates: Double = 0.5

    /// Returns `nil` if the rule cannot use the value.
    func number(of value: Value, states: @autoclosure () -> StateNames) -> Double? {
        switch self {
        case .limits(let limits): value.number(comparedWith: limits)
        case .state(let name): states().isInState(name, value).map { $0 ? 1 : 0 }
        }
    }
}

extension Value {
    /// The number that a rule with these limits compares; `nil` if it cannot use the value.
    package func number(comparedWith limits: @autoclosure () -> [Double]) -> Double? {
        guard case .text(let text) = self else { return asNumber }
        guard limits().allSatisfy((0...1).contains) else { return nil }
        return Value.state(ofLowercased: text.lowercased()).map { $0 ? 1 : 0 }
    }
}

extension AlarmRule {
    /// The number that this alarm compares, or adds to its window; `nil` if it cannot use the value.
    func number(of value: Value, states: @autoclosure () -> StateNames) -> Double? {
        guard let state else { return number(of: value) }
        return Scale.state(state).number(of: value, states: states())
    }

    /// The same for an alarm with limits, as each alarm with a window is.
    package func number(of value: Value) -> Double? {
        switch aggregate {
        case .timeOn, .starts: value.number(comparedWith: [])
        case .timeAbove, .timeBelow: value.number(comparedWith: [threshold])
        case .increase, .known: value.asNumber
        case .mean, .min, .max, .change, .average:
            value.asNumber ?? (separatesStates ? value.number(comparedWith: [above, below].compactMap(\.self)) : nil)
        }
    }

    /// Returns the word by which messages describe a value; `nil` if they give its number.
    func word(for value: Value, states: StateNames) -> String? {
        if case .number = value, state == nil { return nil }
        return window == nil ? states.word(for: value) : nil
    }

    /// `true` if the limits lie between the states 0 and 1. That is not so for `below = 0`, a frost alarm that no word
    /// may end.
    private var separatesStates: Bool { isViolated(by: 0, isActive: false) != isViolated(by: 1, isActive: false) }
}

extension Comparison {
    /// Returns `true` unless the value is a text that this condition cannot compare.
    package func accepts(_ value: Value) -> Bool {
        value.number(comparedWith: [threshold.value(in: [:])].compactMap(\.self)) != nil
    }

    func scale(limit: Double) -> Scale { state.map(Scale.state) ?? .limits([limit]) }
}

extension CurrentValues {
    func states(of source: SiteSeries) -> StateNames {
        StateNames(of: source.series.metric, declared: traits(source).states)
    }
}
