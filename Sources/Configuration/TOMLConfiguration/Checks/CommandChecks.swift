import ConnectorKit
import Drivers
import Model
import Outputs
import Rules
import Settings

/// Checks of devices that accept commands, which need other sections.
struct CommandChecks {
    let findings: Findings
    let configuration: GatewayConfiguration

    func run(_ all: [Located<DeviceConfiguration>]) {
        let devices = all.filter(\.value.acceptsCommands)
        if devices.count > commandDeviceLimit {
            return findings.addError(
                at: devices[commandDeviceLimit].position,
                "at most \(commandDeviceLimit) devices may accept commands")
        }
        var seen: Set<String> = []
        for device in devices {
            let id = device.value.id
            if id.contains("{device}") {
                findings.addError(
                    at: device.position, "`commands` needs one device, not the pattern \(quoted(id))",
                    suggestion: "write a [[device]] for each relay")
            } else if !seen.insert(id).inserted {
                findings.addError(
                    at: device.position, "device \(quoted(id)) has `commands` twice",
                    suggestion: "give each relay its own id")
            }
            for other in device.value.protections.interlock { checkInterlock(device, other) }
        }
    }

    /// A site file may name the relay of one board, and the bucket of another file.
    func run(controls: [Located<ControlRule>]) {
        let relays = configuration.relays
        for control in controls {
            let own = relays.filter { control.value.devices.contains($0.device) }
            for device in control.value.devices
            where !own.contains(where: { $0.device == device }) && findings.attachments == nil
                && configuration.site == nil
            {
                findings.addError(
                    at: control.position, "`device` names \(quoted(device)), which is not a relay of this gateway",
                    suggestion: relays.isEmpty
                        ? "give its [[device]] mode = \"output\", or `commands`"
                        : "available: " + relays.map(\.device).joined(separator: ", "))
            }
            for device in configuration.relayElements where control.value.devices.contains(device.id) {
                check(control, against: device)
            }
            let source = configuration.monitoring.derived.first { "derived/\($0.name)" == control.value.series }
            if let source, source.function.toleratesGaps,
                max(source.maximumAge, source.interval) > control.value.maximumAge
            {
                findings.note(
                    at: control.position,
                    "`max_age` is shorter than `max_age` or `interval` of [[derived]] \(quoted(source.name))",
                    suggestion: "shorten those: the control notices dead probes only when the derived series does")
            }
            if let shared = own.first(where: \.isShared), let local = own.first(where: { !$0.isShared }) {
                reportSplit(shared: shared.device, local: local.device, "take turns", at: control.position)
            }
            for key in control.value.stateKeys
            where !configuration.buckets.contains(where: { key.hasPrefix($0.name + "/") }) {
                findings.note(
                    at: control.position, "the limit \(quoted(key)) names no [[state]] of this gateway",
                    suggestion: "add that bucket")
            }
        }
    }

    /// A control that is satisfied wants its relay off, and rules that disagree give the safe state.
    private func checkConflicts(of alarm: Located<AlarmRule>) {
        let rule = alarm.value
        guard let device = rule.command.first, rule.command == [device, "on"],
            configuration.relayElements.first(where: { $0.id == device })?.source.safeRelayLevel != true
        else { return }
        checkMaximumAge(of: alarm, switching: device)
        let rival = configuration.monitoring.controls.first {
            $0.devices.contains(device) && $0.mayBeSatisfied(during: rule)
        }
        guard let rival else { return }
        findings.note(
            at: alarm.position,
            "alarm \(quoted(rule.name)) cannot switch \(quoted(device)) on while control \(quoted(rival.name)) is satisfied",
            suggestion: "let the control read the value that matters, such as a [[derived]] `min` of all probes")
    }

    /// A control that has lost its sensor yields to an alarm for as long as that takes the last value for current.
    private func checkMaximumAge(of alarm: Located<AlarmRule>, switching device: String) {
        let rule = alarm.value
        let stricter = configuration.monitoring.controls.first { control in
            control.devices.contains(device) && control.maximumAge < rule.maximumAge
                && control.series.map(rule.series.matches) == true
        }
        guard let stricter else { return }
        findings.note(
            at: alarm.position,
            "if \(quoted(stricter.series ?? "")) fails, alarm \(quoted(rule.name)) keeps \(quoted(device)) on for "
                + "\(rule.maximumAge.text), although control \(quoted(stricter.name)) gives up after "
                + stricter.maximumAge.text,
            suggestion: "give the alarm max_age = \"\(stricter.maximumAge.text)\"")
    }

    func run(alarms: [Located<AlarmRule>]) {
        alarms.forEach(checkConflicts)
        // In a cluster, the device may be another gateway's.
        guard findings.attachments == nil, configuration.cluster == nil else { return }
        let devices = configuration.devices.filter(\.acceptsCommands).map(\.id)
        for alarm in alarms {
            let named = Set([alarm.value.command.first, alarm.value.clearCommand.first].compactMap(\.self))
            for device in named.subtracting(devices).sorted() {
                findings.note(
                    at: alarm.position,
                    "alarm \(quoted(alarm.value.name)) has a command for \(quoted(device)), but no such device accepts commands",
                    suggestion: Suggestion.nearest(to: device, among: devices).map { "did you mean \(quoted($0))?" }
                        ?? "give its [[device]] mode = \"output\", or `commands`")
            }
        }
    }

    private func check(_ control: Located<ControlRule>, against relay: DeviceConfiguration) {
        let protections = relay.protections
        if control.value.safeLevel == true, !protections.comparisons.isEmpty {
            findings.addError(
                at: control.position,
                "safe = \"on\" cannot be combined with `requires` or `proof` of \(quoted(relay.id))")
        }
        guard let longest = control.value.longestRun else { return }
        if protections.minimumOn > longest {
            findings.note(
                at: control.position, "`max_on` is shorter than `min_on` of \(quoted(relay.id)), which takes priority")
        }
        if !protections.proof.isEmpty, protections.proofTime >= longest {
            findings.note(
                at: control.position, "`max_on` ends each run before the proof of \(quoted(relay.id)) can fail")
        }
    }

    private func checkInterlock(_ device: Located<DeviceConfiguration>, _ name: String) {
        let id = device.value.id
        let others = configuration.relayElements.filter { $0.id != id }
        guard let other = others.first(where: { $0.id == name }) else {
            return findings.addError(
                at: device.position, "`interlock` names \(quoted(name)), which is not another relay of this file",
                suggestion: others.isEmpty ? nil : "available: " + others.map(\.id).sorted().joined(separator: ", "))
        }
        if device.value.source.safeRelayLevel == true || other.source.safeRelayLevel == true {
            findings.addError(
                at: device.position, "\(quoted(id)) and \(quoted(name)) are interlocked, so both need safe = \"off\"")
        } else if configuration.isShared(device.value), !configuration.isShared(other) {
            reportSplit(shared: id, local: name, "are interlocked", at: device.position)
        } else if configuration.isShared(other), !configuration.isShared(device.value) {
            reportSplit(shared: name, local: id, "are interlocked", at: device.position)
        }
    }

    private func reportSplit(shared: String, local: String, _ relation: String, at position: TextPosition) {
        findings.addError(
            at: position,
            "\(quoted(shared)) and \(quoted(local)) \(relation), so one gateway must switch both, but other gateways may switch the first",
            suggestion: "write both to covey.toml of one gateway, with exclusive = true for \(quoted(shared))")
    }
}
