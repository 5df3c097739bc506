import Catalogue
package import Model

/// A rule that reads a device.
package struct Dependent: Hashable, Sendable {
    /// Such as `control heating` or `control heating, through derived/air`.
    package let text: String
    package let switchesRelay: Bool

    package init(_ text: String, switchesRelay: Bool) {
        self.text = text
        self.switchesRelay = switchesRelay
    }
}

extension RuleSet {
    /// The rules that would lack an input or their relay without the device. Alarms that only notify are left out, as
    /// they end with it.
    ///
    /// - Parameter known: The series that the device has had.
    package func dependents(on device: DeviceID, series known: [Series]) -> [Dependent] {
        let isOfDevice = { (name: String) in name.hasPrefix(device.rawValue + "/") }
        var found = readers(of: isOfDevice, relay: device.rawValue) { $0.watches(device, series: known) }
        var affected: [Series] = []
        // A derived series may be the input of another.
        while let next = derived.map(\.rule).first(where: { rule in
            !affected.contains { $0.metric == rule.name }
                && rule.inputs.contains { input in isOfDevice(input) || affected.contains { $0.description == input } }
        }) {
            let series = Series(device: .derived, metric: next.name)
            affected.append(series)
            found.append(Dependent("derived \(next.name)", switchesRelay: false))
            found += readers(of: { $0 == series.description }, relay: nil) { $0.matches(series) }.map {
                Dependent("\($0.text), through \(series)", switchesRelay: $0.switchesRelay)
            }
        }
        return found
    }

    /// The names of the alarms that only notify, and so stop watching the device when it is retired.
    ///
    /// - Parameter known: The series that the device has had.
    package func alarms(endingWith device: DeviceID, series known: [Series]) -> [String] {
        alarms.map(\.rule).filter { !$0.switchesDevice && $0.watches(device, series: known) }.map(\.name)
    }

    /// Returns a test for the devices that a rule names, or of whose series a rule reads one.
    package var watchTest: (DeviceID, _ series: [Series]) -> Bool {
        let inputs = inputs
        return { device, series in
            let prefix = device.rawValue + "/"
            if inputs.contains(where: { $0.hasPrefix(prefix) }) { return true }
            return alarms.map(\.rule).contains { rule in
                // A leak sensor may have sent only the state of its battery so far.
                let isNamed: Bool = (rule.series.pattern + "/").hasPrefix(prefix) && !rule.retirements.contains(device)
                return isNamed || series.contains(where: rule.matches)
            }
        }
    }

    package var alarmRules: [AlarmRule] { alarms.map(\.rule) }

    /// One rule that reads each of ``inputs``, such as `control heating`.
    package var readersOfInputs: [String: String] {
        var readers: [String: String] = [:]
        for alarm in alarmRules {
            for comparison in alarm.when + alarm.unless { readers[comparison.series] = "alarm \(alarm.name)" }
        }
        for (_, rule) in derived {
            for input in rule.inputs { readers[input] = "derived \(rule.name)" }
        }
        for relay in relays {
            for comparison in relay.protections.comparisons { readers[comparison.series] = "relay \(relay.device)" }
        }
        for control in controls {
            if let series = control.series { readers[series] = "control \(control.name)" }
        }
        return readers
    }

    /// The names of the series that controls, derived series and comparisons read.
    var inputs: [String] { controls.compactMap(\.series) + derived.flatMap(\.rule.inputs) + comparisons.map(\.series) }

    /// The series of a device that energy totals read; empty once the device is retired.
    func energyInputs(of device: String) -> [(series: String, rule: DerivedSeries)] {
        guard let id = DeviceID(validating: device), !catalogue.retirements.contains(id) else { return [] }
        return derived.map(\.rule).filter { $0.function == .energy }.flatMap { rule in
            rule.inputs.filter { $0.hasPrefix(device + "/") }.map { ($0, rule) }
        }
    }

    private func readers(of isInput: (String) -> Bool, relay: String?, watches: (AlarmRule) -> Bool) -> [Dependent] {
        let controls = controls.filter { $0.series.map(isInput) == true || relay.map($0.devices.contains) == true }
        let protected = relays.filter { other in
            other.device != relay
                && (other.protections.comparisons.contains { isInput($0.series) }
                    || relay.map(other.protections.interlock.contains) == true)
        }
        let alarms = alarms.map(\.rule).filter { rule in
            let targets = [rule.command.first, rule.clearCommand.first].compactMap(\.self)
            return (rule.when + rule.unless).contains { isInput($0.series) }
                || rule.switchesDevice && (watches(rule) || relay.map(targets.contains) == true)
        }
        return controls.map { Dependent("control \($0.name)", switchesRelay: true) }
            + protected.map { Dependent("the protection of \($0.device)", switchesRelay: true) }
            + alarms.map { Dependent("alarm \($0.name)", switchesRelay: $0.switchesDevice) }
    }
}

extension AlarmRule {
    fileprivate func watches(_ device: DeviceID, series known: [Series]) -> Bool {
        known.isEmpty ? mayMatch(device) : known.contains(where: matches)
    }
}
