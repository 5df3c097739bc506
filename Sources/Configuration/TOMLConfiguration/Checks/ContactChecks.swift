import Devices
import Drivers
import GPIOLines
import Model
import Rules
import Settings

/// Warns about rules that cannot work with the level of a GPIO line. The status does that for other booleans, as only
/// their readings show their type.
struct ContactChecks {
    let findings: Findings

    func run(_ elements: Elements) {
        for device in elements.devices.map(\.value) {
            guard let line = device.gpio?.line, line.mode == .level,
                let id = DeviceID(validating: device.id)
            else { continue }
            let rule = device.rules.rule(for: "level")
            let series = Series(device: id, metric: rule?.rename ?? "level")
            if rule?.map.isEmpty ?? true { checkLimits(on: series, elements) }
            if device.isGPIOInput, line.edge == .both { checkSilence(of: series, elements.alarms) }
        }
    }

    private func checkLimits(on series: Series, _ elements: Elements) {
        for control in elements.controls where control.value.series == series.description {
            guard let fault = control.value.uncrossableLimit(withBoolean: series) else { continue }
            findings.note(at: control.position, fault.text, suggestion: fault.remedy)
        }
        // A pattern may be meant for other series.
        let names = [series.description, series.device.rawValue]
        for alarm in elements.alarms where names.contains(alarm.value.series.pattern) {
            guard let fault = alarm.value.uncrossableLimit(withBoolean: series) else { continue }
            findings.note(at: alarm.position, fault.text, suggestion: fault.remedy)
        }
    }

    private func checkSilence(of series: Series, _ alarms: [Located<AlarmRule>]) {
        for alarm in alarms where alarm.value.matches(series) {
            guard let silence = alarm.value.silence else { continue }
            findings.note(
                at: alarm.position,
                "alarm \(alarm.value.name) begins whenever the contact \(series) rests for \(silence.text)",
                suggestion: "remove `silent`, unless the contact must change that often")
        }
    }
}
