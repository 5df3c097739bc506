import Model

/// One configured device of a broker: its topics and its id.
package struct TopicRoute: Hashable, Sendable {
    package let filter: TopicFilter
    /// A fixed id, or a pattern with `{device}` that creates one device for each name in the messages.
    package let id: String
    package let naming: DeviceNaming
    /// `true` if no configuration names the topic. It has a will or answers, so it creates no device, and only an
    /// answer can give readings.
    package var isImplied: Bool = false
    private let pattern: DevicePattern?

    /// Throws if `id` contains a name that no message gives, or cannot be a valid device id.
    package init(filter: TopicFilter, id: String, naming: DeviceNaming = .level) throws(TopicFilterError) {
        self.filter = filter
        self.id = id
        self.naming = naming
        pattern = DevicePattern(id)
        if pattern?.hasSecondPlaceholder == true { throw TopicFilterError("id '\(id)' contains {device} twice") }
        if pattern != nil, !filter.hasCapture, naming == .level {
            throw TopicFilterError("id '\(id)' needs {device} in the topic, and '\(filter.text)' has none")
        }
        let example = pattern?.id(named: "x") ?? id
        if example.contains("{") || example.contains("}") {
            throw TopicFilterError("id '\(id)': only {device} is allowed in braces")
        }
        if DeviceID(validating: example) == nil {
            throw TopicFilterError(
                "id '\(id)' is not a valid device name: use 1 to \(Limits.deviceNameBytes) bytes without control characters"
            )
        }
    }

    var isWildcardDevice: Bool { pattern != nil }

    /// `true` if the topic alone does not identify the device.
    var needsPayload: Bool { pattern != nil && naming != .level }

    /// The device that sent a message, with `name` in place of `{device}`; `nil` if the result is not a valid device
    /// name.
    func device(name: Substring?) -> DeviceID? {
        guard let pattern else { return DeviceID(validating: id) }
        guard let name, !name.isEmpty else { return nil }
        return DeviceID(validating: pattern.id(named: name))
    }
}
