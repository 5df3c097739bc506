/// A device may have several `[[device]]` elements, each with its own topics and decoder. Settings of the whole device
/// belong to the first one.
extension DeviceReader {
    private static let limits = ["commit_window", "max_rate", "expected_interval", "priority"]

    /// `true` if two elements with the same id describe one device, which is allowed for MQTT. Reports settings of the
    /// whole device in the second one.
    static func areOneDevice(_ first: TOMLTable, _ other: TOMLTable, _ findings: Findings) -> Bool {
        func isMQTT(_ table: TOMLTable) -> Bool {
            if case .string("mqtt") = table["driver"]?.item.value { true } else { false }
        }
        guard isMQTT(first), isMQTT(other) else { return false }
        for entry in other.entries where limits.contains(entry.key) {
            findings.fault(
                at: entry.keyPosition,
                "`\(entry.key)` applies to the whole device, which already has a [[device]]",
                suggestion: "move it there, to line \(first.position.line)")
        }
        return true
    }

    /// Copies the limits of a device's first element to the others.
    static func sharingLimits(_ devices: [Located<DeviceConfiguration>?]) -> [Located<DeviceConfiguration>?] {
        var first: [String: DeviceConfiguration] = [:]
        return devices.map { device in
            guard let device else { return nil }
            guard let known = first[device.value.id] else {
                first[device.value.id] = device.value
                return device
            }
            var value = device.value
            value.commitWindow = known.commitWindow
            value.maximumRate = known.maximumRate
            value.expectedInterval = known.expectedInterval
            value.priority = known.priority
            return Located(value: value, position: device.position)
        }
    }
}
