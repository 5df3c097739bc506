/// The alarms and controls of a configuration with the adjustments that pass its checks.
package struct AdjustedRules: Sendable {
    package struct Entry: Sendable {
        /// `alarm/frost`
        package let key: String
        package let adjustment: Adjustment
        /// The reason why the adjustment is ignored; `nil` if it is in force.
        package let fault: String?
        /// `true` if the adjustment concerns this gateway. Otherwise another gateway may have its rule.
        package let isOwn: Bool
        package let text: String
    }

    package private(set) var alarms: [AlarmRule]
    package private(set) var controls: [ControlRule]
    /// All adjustments, in the order of their keys.
    package private(set) var entries: [Entry] = []

    /// - Parameter adjustments: By the ``AdjustableRule/key`` of their rules.
    package init(alarms: [AlarmRule], controls: [ControlRule], notifiers: [String], adjustments: [String: Adjustment]) {
        self.alarms = alarms
        self.controls = controls
        for (key, stored) in adjustments.sorted(by: { $0.key < $1.key }) {
            let control = controls.firstIndex { $0.key == key }
            let alarm = alarms.firstIndex { $0.key == key }
            let rule: (any AdjustableRule)? = if let control { controls[control] } else { alarm.map { alarms[$0] } }
            let rest = if let rule { stored.withoutEdited(in: rule) } else { stored }
            guard let adjustment = rest else { continue }
            var fault: String?
            do {
                if let control {
                    self.controls[control] = try adjustment.applied(to: controls[control])
                } else if let alarm {
                    self.alarms[alarm] = try adjustment.applied(to: alarms[alarm])
                } else {
                    let name = String(key.trimmingPrefix(AlarmRule.kind + "/"))
                    self.alarms.append(try adjustment.alarm(named: name, notifiers: notifiers))
                }
            } catch { fault = error.text }
            let text =
                "\(key.replacing("/", with: " ", maxReplacements: 1)): \(adjustment.text(beside: rule))"
                + (fault.map { ". It is ignored, as \($0)" } ?? "")
            entries.append(
                Entry(
                    key: key, adjustment: adjustment, fault: fault, isOwn: rule != nil || adjustment.newAlarm != nil,
                    text: text))
        }
    }
}
