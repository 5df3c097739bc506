/// A device id with one `{device}`, which stands for the name that a message gives.
package struct DevicePattern: Hashable, Sendable {
    package static let placeholder: String = "{device}"

    package let prefix: String
    /// It has any further placeholder, which a valid pattern lacks.
    package let suffix: String

    /// Returns `nil` for an id without the placeholder.
    package init?(_ id: String) {
        // The search builds a table first, and most ids have no brace.
        guard id.utf8.contains(UInt8(ascii: "{")), let place = id.firstRange(of: Self.placeholder) else { return nil }
        prefix = String(id[..<place.lowerBound])
        suffix = String(id[place.upperBound...])
    }

    package var hasSecondPlaceholder: Bool { suffix.contains(Self.placeholder) }

    /// Returns the id of the device with this name.
    package func id(named name: some StringProtocol) -> String { prefix + name + suffix }

    package func matches(_ id: String) -> Bool { id.hasPrefix(prefix) && id.hasSuffix(suffix) }
}
