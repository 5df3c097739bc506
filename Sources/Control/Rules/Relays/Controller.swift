import Duties
import Model

/// Compares the current value of one control with its limits and its schedule.
struct Controller: Sendable {
    enum Verdict: Equatable {
        case withinSchedule
        case outsideSchedule
        /// The value of this time is beyond the limit that begins a run.
        case start(Duration)
        case betweenLimits(Duration)
        /// The value is beyond the limit that ends a run.
        case stop(Duration)
        /// The safe state applies, and that is a fault.
        case noInput(String)
        /// The same, but no fault so far.
        case awaitingInput(String)
        /// The safe state applies, as a schedule needs the time.
        case noTime
    }

    let rule: ControlRule
    private let since: Duration

    init(_ rule: ControlRule, after old: Controller?, now: Duration) {
        self.rule = rule
        since = old?.since ?? now
    }

    func verdict(_ values: CurrentValues, setpoints: [String: String], _ step: Step) -> Verdict {
        guard let schedule = rule.schedule else { return compare(values, setpoints, step) }
        if step.siteTime.isTrusted {
            return schedule.contains(step.wall) ? compare(values, setpoints, step) : .outsideSchedule
        }
        switch compare(values, setpoints, step) {
        case .noInput(let cause): return .noInput(cause)
        case .awaitingInput: return .noInput(Self.noTime)
        default: return .noTime
        }
    }

    static let noTime = "the clock is not set"
    static let noNetwork = "no peer and no sensor answers this board"

    /// The newest dated value of each board that has the series. A control prefers the hardware of its own board.
    func inputs(_ values: CurrentValues, _ step: Step) -> [Observation] {
        guard let name = rule.series else { return [] }
        let all = values[name].compactMap(\.current)
        let isOnBoard = step.rules.relays.contains { $0.device == rule.device && !$0.isShared }
        guard step.rules.isSite, isOnBoard, let own = SiteSeries(description: name, board: step.name),
            step.rules.exists(own)
        else { return all }
        return all.filter { $0.source.board == step.name }
    }

    private func compare(_ values: CurrentValues, _ setpoints: [String: String], _ step: Step) -> Verdict {
        guard let limits = rule.limits, let series = rule.series else { return .withinSchedule }
        var numbers: [Double] = []
        for limit in [limits.on, limits.off] {
            switch limit {
            case .number(let number): numbers.append(number)
            case .state(let key):
                guard let text = setpoints[key] else { return .noInput("its limit \(key) has no value") }
                guard let number = ControlRule.Limit.number(in: text) else {
                    return .noInput("its limit \(key) is not a number")
                }
                numbers.append(number)
            }
        }
        let sign: Double = limits.raisesValue ? 1 : -1
        guard sign * numbers[0] <= sign * numbers[1] else { return .noInput("its limits are the wrong way round") }
        let known = inputs(values, step)
        let fresh = known.filter { step.now - $0.time <= rule.maximumAge }
        guard let input = fresh.first else {
            let isEarly = known.isEmpty && step.now - since <= rule.maximumAge
            return isEarly
                ? .awaitingInput("\(series) has not been seen yet")
                : .noInput("\(series) is silent for \(rule.maximumAge.text)")
        }
        guard fresh.count == 1 else { return .noInput("several boards have \(series)") }
        if step.rules.relays.contains(where: { $0.device == rule.device && step.isBlind($0, to: input.source) }) {
            return .noInput(Self.noNetwork)
        }
        guard let value = input.number else { return .noInput("\(series) has no usable value") }
        if sign * value < sign * numbers[0] { return .start(input.time) }
        return sign * value > sign * numbers[1] ? .stop(input.time) : .betweenLimits(input.time)
    }
}

extension SiteSeries {
    /// `nil` unless the text is `DEVICE/METRIC`.
    fileprivate init?(description text: String, board: String) {
        guard let slash = text.lastIndex(of: "/"), let device = DeviceID(validating: String(text[..<slash])) else {
            return nil
        }
        self.init(Series(device: device, metric: String(text[slash...].dropFirst())), board: board)
    }
}
