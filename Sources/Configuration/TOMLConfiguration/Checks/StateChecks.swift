import Catalogue
import Devices
import Drivers
import GPIOLines
import Model
import Rules
import Settings

/// Refuses the name of a state that a series cannot have. Where only its readings can show that, the rule is reported
/// as a fault once they do.
struct StateChecks {
    let findings: Findings
    let elements: Elements
    /// `true` if a sensor may be wired to another board, which declares its states.
    let hasPeers: Bool

    func run() {
        for alarm in elements.alarms {
            check(alarm.value.state, of: alarm.value.series.pattern, at: alarm.position)
            for comparison in alarm.value.when + alarm.value.unless { check(comparison, at: alarm.position) }
        }
        for control in elements.controls {
            check(control.value.limits?.state, of: control.value.series ?? "", at: control.position)
        }
        for device in elements.devices {
            for comparison in device.value.protections.comparisons { check(comparison, at: device.position) }
        }
    }

    private func check(_ comparison: Comparison, at position: TextPosition) {
        check(comparison.state, of: comparison.series, at: position)
    }

    private func check(_ name: String?, of series: String, at position: TextPosition) {
        guard let name else { return }
        let devices = elements.devices.map(\.value)
        let own = devices.first { series == $0.id || series.hasPrefix($0.id + "/") }
        if let own, let states = Self.statesOfLine(own) {
            guard states.level(of: name) == nil else { return }
            return findings.addError(
                at: position, "\(series) is \(states.ofFalse) or \(states.ofTrue), and never \(name)",
                suggestion: "name its states in [[device]] \(quoted(own.id)): rules.level.states = [LOW, HIGH]")
        }
        let declared = devices.flatMap(\.rules).compactMap(\.traits.states).flatMap(\.words)
        let known = StateNames.builtInWords.union(declared)
        guard !known.contains(name), elements.isComplete, own != nil || !hasPeers else { return }
        findings.addError(
            at: position, "no series has a state called \(quoted(name))",
            suggestion: Suggestion.nearest(to: name, among: known.sorted()).map { "did you mean \"\($0)\"?" }
                ?? "covey latest shows the present state, and `states` in a value rule gives other names")
    }

    /// Returns `nil` unless the device is the level of a GPIO line.
    private static func statesOfLine(_ device: DeviceConfiguration) -> StateNames? {
        guard device.gpio?.line.mode == .level else { return nil }
        let rule = device.rules.rule(for: "level")
        return StateNames(of: rule?.rename ?? "level", declared: rule?.traits.states)
    }
}
