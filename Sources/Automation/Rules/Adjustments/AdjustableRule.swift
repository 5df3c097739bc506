/// What the configuration lets people change of a rule.
package struct Leeway: Hashable, Sendable {
    package var isLocked = false
    /// The range within which people may set each limit. A rule that switches a device is not adjustable without it.
    package var range: ClosedRange<Double>?
    /// The range for the scheduled time of the fullest day. The schedule of a control is not adjustable without it.
    package var daily: ClosedRange<Duration>?
}

/// An alarm or a control.
package protocol AdjustableRule: Sendable {
    /// The name of its section in the configuration.
    static var kind: String { get }

    var name: String { get }
    var leeway: Leeway { get }
    var switchesDevice: Bool { get }
    var schedule: Schedule? { get set }
    /// The limits of the rule by their keys in the configuration, except those that are read from a bucket.
    var numbers: [String: Double] { get set }
    /// The reason why the limits contradict each other; `nil` if they do not.
    var limitFault: String? { get }
}

extension AdjustableRule {
    /// `alarm/frost`
    package var key: String { "\(Self.kind)/\(name)" }

    package var hasAdjustableLimits: Bool {
        !leeway.isLocked && !numbers.isEmpty && (leeway.range != nil || !switchesDevice)
    }

    package var hasAdjustableSchedule: Bool {
        !leeway.isLocked && schedule != nil && (leeway.daily != nil || !switchesDevice)
    }
}

extension AlarmRule: AdjustableRule {
    package static let kind = "alarm"

    package var numbers: [String: Double] {
        get {
            guard state == nil else { return [:] }
            var numbers: [String: Double] = [:]
            if aboveKey == nil { numbers["above"] = above }
            if belowKey == nil { numbers["below"] = below }
            return numbers
        }
        set {
            above = newValue["above"] ?? above
            below = newValue["below"] ?? below
        }
    }

    package var limitFault: String? {
        if aggregate == .known, numbers.values.contains(where: { $0 > 1 }) { return "a share is at most 1" }
        guard let above, let below, above - below < 2 * hysteresis else { return nil }
        return "the upper limit must exceed the lower one"
            + (hysteresis > 0 ? " by \(Self.text(of: 2 * hysteresis)), or the alarm would never end" : "")
    }
}

extension ControlRule: AdjustableRule {
    package static let kind = "control"

    package var switchesDevice: Bool { true }

    package var numbers: [String: Double] {
        get {
            guard let limits, limits.state == nil else { return [:] }
            return [limits.onKey: limits.on.number, limits.offKey: limits.off.number].compactMapValues(\.self)
        }
        set {
            guard let old = limits, old.state == nil else { return }
            limits = Limits(
                on: newValue[old.onKey].map(Threshold.number) ?? old.on,
                off: newValue[old.offKey].map(Threshold.number) ?? old.off, raisesValue: old.raisesValue)
        }
    }

    /// The configuration may have equal limits. A slip on a phone must not make a relay chatter.
    package var limitFault: String? {
        guard let limits, let on = limits.on.number, let off = limits.off.number,
            on == off || (on < off) != limits.raisesValue
        else { return nil }
        return "\(limits.onKey) must be \(limits.raisesValue ? "lower" : "higher") than \(limits.offKey)"
    }
}
