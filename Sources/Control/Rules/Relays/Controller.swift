import Duties
import Model

/// One `[[control]]`.
package struct ControlRule: Hashable, Sendable {
    package enum Limit: Hashable, Sendable {
        case number(Double)
        /// `BUCKET/KEY`.
        case state(String)

        /// Reads the value of a key. People write setpoints by hand, also with a decimal comma.
        package static func number(in text: String) -> Double? {
            let words = text.split(whereSeparator: \.isWhitespace)
            guard words.count == 1, words[0].allSatisfy({ $0.isNumber || "+-.,".contains($0) }) else { return nil }
            // 1,000 may be a thousand.
            guard words[0].split(separator: ",").dropFirst().first?.count != 3 else { return nil }
            return Double(words[0].replacing(",", with: ".")).flatMap { $0.isFinite ? $0 : nil }
        }
    }

    package struct Limits: Hashable, Sendable {
        package let on: Limit
        package let off: Limit
        /// `true` for heating and filling: on below one limit, and off above the other.
        package let raisesValue: Bool

        package init(on: Limit, off: Limit, raisesValue: Bool) {
            self.on = on
            self.off = off
            self.raisesValue = raisesValue
        }
    }

    package let name: String
    package let device: String
    /// `DEVICE/METRIC`; `nil` if it has only a schedule.
    package var series: String?
    package var limits: Limits?
    package var schedule: Schedule?
    /// An older reading counts as silence.
    package var maximumAge = Duration.seconds(600)
    package var longestRun: Duration?
    /// The pause after the longest run.
    package var rest = Duration.zero
    /// `nil` for the safe state of the relay.
    package var safeLevel: Bool?

    package init(name: String, device: String) {
        self.name = name
        self.device = device
    }

    /// The keys of shared state that it reads, each as `BUCKET/KEY`.
    package var stateKeys: [String] {
        [limits?.on, limits?.off].compactMap { if case .state(let key) = $0 { key } else { nil } }
    }

    /// Marks the readings for it in messages.
    var id: DutyID { Duty("control \(name)", variant: series ?? "").id }
}

/// The input of one control, and what follows from it. Every gateway of a site has the input, so that any can take over.
struct Controller: Sendable {
    enum Verdict: Equatable {
        case on(reason: String)
        /// The value is beyond the limit that ends a run.
        case off
        case outsideSchedule
        /// The value is between the limits.
        case unchanged
        /// The safe state applies.
        case unable(String)
        /// The same, but no fault so far.
        case waiting(String)
    }

    /// Of boards with a series of one name.
    private static let inputLimit = 16

    let rule: ControlRule
    let id: DutyID
    private let since: Duration
    private(set) var inputs: [SiteReading]

    init(_ rule: ControlRule, after old: Controller?, now: Duration) {
        self.rule = rule
        id = rule.id
        since = old?.since ?? now
        inputs = old?.inputs ?? []
    }

    mutating func observe(_ reading: SiteReading) {
        guard let place = inputs.firstIndex(where: { $0.source.board == reading.source.board }) else {
            if inputs.count < Self.inputLimit { inputs.append(reading) }
            return
        }
        if inputs[place].time <= reading.time { inputs[place] = reading }
    }

    /// - Parameter board: This gateway's name, if the series is that of its own hardware.
    func verdict(board: String?, setpoints: [String: String], _ step: SiteRules.Step) -> Verdict {
        if let schedule = rule.schedule {
            guard step.isClockTrusted else { return .unable("the clock is not set") }
            guard schedule.contains(step.wall) else { return .outsideSchedule }
        }
        guard let limits = rule.limits, let series = rule.series else {
            return .on(reason: "within its schedule")
        }
        var numbers: [Double] = []
        for limit in [limits.on, limits.off] {
            switch limit {
            case .number(let number): numbers.append(number)
            case .state(let key):
                guard let number = setpoints[key].flatMap(ControlRule.Limit.number(in:)) else {
                    return .unable(
                        setpoints[key] == nil ? "its limit \(key) has no value" : "its limit \(key) is not a number")
                }
                numbers.append(number)
            }
        }
        let sign: Double = limits.raisesValue ? 1 : -1
        guard sign * numbers[0] <= sign * numbers[1] else { return .unable("its limits are the wrong way round") }
        let known = inputs.filter { board == nil || $0.source.board == board }
        let fresh = known.filter { step.now - $0.time <= rule.maximumAge }
        guard fresh.count == 1 else {
            if fresh.count > 1 { return .unable("several boards have \(series)") }
            let isEarly = known.isEmpty && step.now - since <= rule.maximumAge
            return isEarly
                ? .waiting("\(series) has not been seen yet")
                : .unable("\(series) is silent for \(rule.maximumAge.text)")
        }
        guard let value = fresh[0].value.asNumber else { return .unable("\(series) has no usable value") }
        if sign * value < sign * numbers[0] { return .on(reason: Self.running) }
        return sign * value > sign * numbers[1] ? .off : .unchanged
    }

    static let running = "until its limit is reached"
}
